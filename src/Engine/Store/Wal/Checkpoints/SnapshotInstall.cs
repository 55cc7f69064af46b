using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>
/// Writes another replica's checkpoint block by block, and replaces the whole log with it. <see cref="Commit"/> makes
/// it take effect. Without it, nothing remains, also after a crash. Not thread-safe, but appends may run while blocks
/// are written.
/// </summary>
internal sealed class SnapshotInstall : IDisposable
{
    private readonly WriteAheadLog _log;
    private bool _finished;

    internal SnapshotInstall(WriteAheadLog log, IWalFileSystem fileSystem, CheckpointHeader header, Timestamp timestamp)
    {
        _log = log;
        Header = header;
        Timestamp = timestamp;
        File = new(
            fileSystem,
            SnapshotSwitch.CheckpointIn(log.Directory) + WalFileNames.TemporarySuffix,
            header,
            CheckpointFileWriter.SyncStepBytes
        );
    }

    /// <summary>No record up to <see cref="Lsn"/> has a larger timestamp.</summary>
    public Timestamp Timestamp { get; }

    /// <summary>The number of blocks written so far, which is the number of the next one.</summary>
    public long BlockCount => File.Blocks;

    internal CheckpointHeader Header { get; }

    internal CheckpointFileWriter File { get; }

    /// <summary>
    /// Appends a block as <see cref="CheckpointReader.ReadBlock"/> returned it, of 1 to
    /// <see cref="CheckpointWriter.MaxBlockBytes"/> bytes.
    /// </summary>
    /// <exception cref="DiskFullException">
    /// The disk is full. The snapshot is abandoned, and the log continues.
    /// </exception>
    /// <exception cref="WalBrokenException">Another write error.</exception>
    public void WriteBlock(ReadOnlySpan<byte> block)
    {
        CheckpointFileWriter.CheckBlock(block);
        ObjectDisposedException.ThrowIf(_finished, this);
        try
        {
            File.WriteBlock(block);
        }
        catch (Exception exception)
        {
            Close();
            throw _log.InstallFailed(exception);
        }
    }

    /// <summary>
    /// Durably replaces the log. It then is empty, continues after <see cref="Lsn"/>, and has this one checkpoint. All
    /// previous records are deleted, including those after <see cref="Lsn"/>. No append may run at the same time.
    /// </summary>
    /// <exception cref="DiskFullException">
    /// The disk is full. The snapshot is abandoned, and the log continues.
    /// </exception>
    /// <exception cref="WalBrokenException">
    /// The log is broken. After a restart it has either the old state or the new one.
    /// </exception>
    /// <exception cref="InvalidOperationException">
    /// Another caller is changing the log. Nothing has happened, and the call may be repeated.
    /// </exception>
    public void Commit()
    {
        ObjectDisposedException.ThrowIf(_finished, this);
        _log.CommitInstall(this);
    }

    /// <summary>Abandons the snapshot unless it was committed.</summary>
    public void Dispose()
    {
        if (_finished)
            return;
        Close();
        _log.AbandonInstall();
    }

    /// <summary>Closes the writer. From now on the log is responsible for the files.</summary>
    internal void Close()
    {
        _finished = true;
        File.Dispose();
    }
}
