using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Backups;

/// <summary>Writes a backup into a file.</summary>
internal sealed class FileSink(IWalFile file) : IBackupSink
{
    /// <summary>One sync of everything at the end would stall the logs on the same disk.</summary>
    private const int SyncEveryBytes = 8 << 20;

    private long _end;
    private long _mark;
    private long _unsynced;
    private bool _isClosed;

    public void Write(ReadOnlySpan<byte> bytes)
    {
        file.Write(_end, bytes);
        _end += bytes.Length;
        _unsynced += bytes.Length;
        if (_unsynced < SyncEveryBytes)
            return;
        file.SyncData();
        _unsynced = 0;
    }

    public void Mark() => _mark = _end;

    public void Rewind() => file.SetLength(_end = _mark);

    public void Finish() => file.Sync();

    public void Dispose()
    {
        if (!_isClosed)
            file.Dispose();
        _isClosed = true;
    }
}
