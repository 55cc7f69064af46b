using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>
/// Writes one checkpoint block by block, between other work of the replica. <see cref="Commit"/> makes it durable and
/// visible. Without it, the checkpoint leaves no trace. A log has at most one writer at a time. Not thread-safe, but
/// appends may run at the same time.
/// </summary>
internal sealed class CheckpointWriter : IDisposable
{
    /// <summary>The maximum size of a block.</summary>
    public const int MaxBlockBytes = 64 << 20;

    private readonly CheckpointStore _store;
    private readonly string _temporary;
    private readonly CheckpointFileWriter _file;
    private readonly CheckpointPace? _pace;
    private bool _finished;

    internal CheckpointWriter(
        CheckpointStore store,
        CheckpointHeader header,
        string path,
        CheckpointOrigin origin,
        CheckpointPace? pace
    )
    {
        _store = store;
        Lsn = header.Lsn;
        Origin = origin;
        _pace = pace;
        FilePath = path;
        _temporary = path + WalFileNames.TemporarySuffix;
        _file = new(
            store.FileSystem,
            _temporary,
            header,
            pace is null ? CheckpointFileWriter.SyncStepBytes : CheckpointFileWriter.PacedSyncStepBytes
        );
    }

    /// <summary>The state contains every record up to and including this one.</summary>
    public Lsn Lsn { get; }

    /// <summary>Bytes of the file so far.</summary>
    public long Bytes => _file.Bytes;

    /// <summary>Where the file is once it is committed.</summary>
    internal string FilePath { get; }

    /// <summary>The state of the log when this checkpoint began.</summary>
    internal CheckpointOrigin Origin { get; }

    /// <summary>
    /// Appends a block of the state, of 1 to <see cref="MaxBlockBytes"/> bytes. Waits for the disk and for the rate
    /// limit.
    /// </summary>
    /// <exception cref="DiskFullException">
    /// The disk is full. The checkpoint is abandoned, and the log continues.
    /// </exception>
    /// <exception cref="WalBrokenException">Another write error.</exception>
    public void WriteBlock(ReadOnlySpan<byte> block)
    {
        CheckpointFileWriter.CheckBlock(block);
        ObjectDisposedException.ThrowIf(_finished, this);
        try
        {
            _file.WriteBlock(block);
        }
        catch (Exception exception)
        {
            throw Failed(exception);
        }

        _pace?.Written(_file.Bytes);
    }

    /// <summary>
    /// Makes the checkpoint durable and visible (sync, rename, sync of the directory), and then deletes all but the
    /// newest two.
    /// </summary>
    /// <exception cref="DiskFullException">
    /// The disk is full. The checkpoint is abandoned, and the log continues.
    /// </exception>
    /// <exception cref="WalIOException">
    /// Its file, or the one that it replaces, stays in use. The checkpoint is abandoned, and the log continues.
    /// </exception>
    /// <exception cref="LogReplacedException">
    /// A snapshot was installed since the checkpoint began, so its state no longer exists. It is abandoned.
    /// </exception>
    /// <exception cref="WalBrokenException">Another write error.</exception>
    public void Commit()
    {
        ObjectDisposedException.ThrowIf(_finished, this);
        try
        {
            _file.Finish();
        }
        catch (Exception exception)
        {
            throw Failed(exception);
        }

        _finished = true;
        _store.Publish(this, _temporary);
    }

    /// <summary>Abandons the checkpoint unless it was committed.</summary>
    public void Dispose()
    {
        if (!_finished)
            Abandon();
    }

    /// <summary>Handles a write error, and returns the exception to throw.</summary>
    private Exception Failed(Exception exception)
    {
        if (exception is DiskFullException)
        {
            Abandon();
            return exception;
        }

        _finished = true;
        _file.Dispose();
        return _store.Broken("writing a checkpoint failed", exception);
    }

    private void Abandon()
    {
        _finished = true;
        _file.Dispose();
        _store.Abandon(_temporary);
    }
}
