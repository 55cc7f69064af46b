using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Writes new runs into a replica's directory. Its files stay while it lives, and afterwards only if something else
/// holds them. All members block.
/// </summary>
internal sealed class RunWriter(RunDirectory directory) : IDisposable
{
    private const int BufferBytes = 64 << 10;

    private readonly RunHold _hold = directory.Hold([]);
    private readonly List<RunFile> _files = [];
    private readonly PayloadWriter _buffer = new();
    private RunFileWriter? _writer;
    private IWalFile? _file;
    private long _position;
    private long _synced;

    /// <summary>The bytes that have gone to the disk.</summary>
    public long Bytes { get; private set; }

    /// <summary>Whether a version can continue the run.</summary>
    public bool Precedes(ReadOnlySpan<byte> key, Timestamp at) => _writer?.Precedes(key, at) ?? true;

    /// <exception cref="DiskFullException">The disk is full. The replica goes on.</exception>
    /// <exception cref="WalIOException">The process lacks a descriptor. The replica goes on.</exception>
    /// <exception cref="WalBrokenException">Another write error.</exception>
    public void Add(
        ReadOnlySpan<byte> key,
        Timestamp at,
        bool isTombstone,
        Timestamp expiresAt,
        ReadOnlySpan<byte> value
    )
    {
        if (!Precedes(key, at))
            throw new InvalidOperationException("the versions of a run are out of order");
        try
        {
            if (_writer is not { IsFull: false })
            {
                EndFile();
                (var id, _file) = directory.Create(_hold);
                _writer = new(id, directory.Storage.Sizes, Append);
            }

            _writer.Add(key, at, isTombstone, expiresAt, value);
        }
        catch (WalIOException exception) when (!Descriptors.IsLack(exception))
        {
            throw directory.Break(exception);
        }
    }

    public void Add(ReadOnlySpan<byte> key, in MvccVersion version) =>
        Add(key, version.Timestamp, version.IsTombstone, version.ExpiresAt, version.Value.Span);

    /// <summary>Writes a file that is in memory as the next one, under a new number.</summary>
    public void Copy(RunFile file)
    {
        try
        {
            EndFile();
            (var id, _file) = directory.Create(_hold);
            Write(file.Image!.Bytes);
            Close(file with { Id = id, Image = null });
        }
        catch (WalIOException exception) when (!Descriptors.IsLack(exception))
        {
            throw directory.Break(exception);
        }
    }

    /// <summary>
    /// Takes over a file of another replica on this node, under a new name. It belongs to no run yet.
    /// </summary>
    public RunFile Link(RunDirectory from, RunFile file) => directory.Link(from, file, _hold);

    /// <summary>
    /// Ends the run, and returns its files. They and all links are durable then. Another run may follow.
    /// </summary>
    public RunFile[] EndRun()
    {
        try
        {
            EndFile();
            directory.Sync();
        }
        catch (WalIOException exception) when (!Descriptors.IsLack(exception))
        {
            throw directory.Break(exception);
        }

        RunFile[] files = [.. _files];
        _files.Clear();
        return files;
    }

    public void Dispose()
    {
        _file?.Dispose();
        _hold.Dispose();
    }

    private void EndFile()
    {
        if (_writer is not null)
            Close(_writer.Finish());
    }

    private void Close(RunFile file)
    {
        _files.Add(file);
        WriteBuffer();
        if (!RunFaults.UnsyncedRun)
            _file!.Sync();
        _file!.Dispose();
        (_writer, _file, _position, _synced) = (null, null, 0, 0);
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        if (_buffer.Length + bytes.Length > BufferBytes)
            WriteBuffer();
        if (bytes.Length > BufferBytes)
            Write(bytes);
        else
            _buffer.Bytes(bytes);
    }

    private void WriteBuffer()
    {
        if (_buffer.Length > 0)
            Write(_buffer.Written);
        _buffer.Clear();
    }

    /// <summary>It syncs in steps, because a log's sync on the same disk would wait for all that is unsynced.</summary>
    private void Write(ReadOnlySpan<byte> bytes)
    {
        _file!.Write(_position, bytes);
        _position += bytes.Length;
        Bytes += bytes.Length;
        directory.Storage.CountWritten(bytes.Length);
        if (_position - _synced < CheckpointFileWriter.PacedSyncStepBytes)
            return;
        _file.SyncData();
        _synced = _position;
        directory.EnsureRoom(0);
    }
}
