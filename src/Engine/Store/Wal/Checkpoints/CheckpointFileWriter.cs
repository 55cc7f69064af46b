using System.Buffers.Binary;

namespace GrainDb.Engine.Wal;

/// <summary>
/// Writes the bytes of one checkpoint file. The caller chooses the file's name and handles failures. Not thread-safe.
/// </summary>
internal sealed class CheckpointFileWriter : IDisposable
{
    private const int BufferBytes = 256 << 10;

    /// <summary>
    /// Written data is synced in steps of this size. Otherwise the last sync, or a log's sync on the same disk, would
    /// wait for a large part of the state.
    /// </summary>
    public const int SyncStepBytes = 4 << 20;

    /// <summary>
    /// The smaller step of checkpoints that are written at a limited rate, which must not delay the log's syncs.
    /// </summary>
    public const int PacedSyncStepBytes = 1 << 20;

    private readonly CheckpointHeader _header;
    private readonly int _syncStepBytes;
    private readonly IWalFile _file;

    /// <summary>It grows, because most checkpoints of many small ranges need little of it.</summary>
    private byte[] _buffer = [];
    private int _buffered;
    private long _position;
    private long _syncedPosition;
    private long _blockBytes;

    public CheckpointFileWriter(IWalFileSystem fileSystem, string path, CheckpointHeader header, int syncStepBytes)
    {
        _header = header;
        _syncStepBytes = syncStepBytes;
        var bytes = new byte[header.Bytes];
        header.Encode(bytes);
        _file = fileSystem.Create(path);
        try
        {
            Append(bytes);
        }
        catch
        {
            _file.Dispose();
            throw;
        }
    }

    /// <summary>Bytes of the file so far.</summary>
    public long Bytes => _position + _buffered;

    public long Blocks { get; private set; }

    /// <summary>Writes a block that <see cref="CheckBlock"/> has accepted.</summary>
    public void WriteBlock(ReadOnlySpan<byte> block)
    {
        Span<byte> header = stackalloc byte[CheckpointFooter.BlockHeaderBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(header, (uint)block.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(header[4..], CheckpointFooter.BlockCrc(Blocks, block));
        Append(header);
        Append(block);
        Blocks++;
        _blockBytes += block.Length;
    }

    /// <summary>Writes the footer, makes the file durable and closes it.</summary>
    public void Finish()
    {
        Span<byte> footer = stackalloc byte[CheckpointFooter.Bytes];
        new CheckpointFooter(Blocks, _blockBytes, _header.Lsn).Encode(footer);
        Append(footer);
        FlushBuffer();
        _file.Sync();
        _file.Dispose();
    }

    public void Dispose() => _file.Dispose();

    /// <summary>Throws if the size of a block is invalid, before anything of it is written.</summary>
    public static void CheckBlock(ReadOnlySpan<byte> block)
    {
        if (block.IsEmpty || block.Length > CheckpointWriter.MaxBlockBytes)
            throw new ArgumentException(
                $"a block has 1 to {CheckpointWriter.MaxBlockBytes} bytes, not {block.Length}",
                nameof(block)
            );
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var count = Math.Min(bytes.Length, BufferBytes - _buffered);
            if (_buffered + count > _buffer.Length)
                Array.Resize(ref _buffer, Math.Min(2 * (_buffered + count), BufferBytes));
            bytes[..count].CopyTo(_buffer.AsSpan(_buffered));
            _buffered += count;
            bytes = bytes[count..];
            if (_buffered == BufferBytes)
                FlushBuffer();
        }
    }

    private void FlushBuffer()
    {
        _file.Write(_position, _buffer.AsSpan(0, _buffered));
        _position += _buffered;
        _buffered = 0;
        if (_position - _syncedPosition < _syncStepBytes)
            return;
        _file.SyncData();
        _syncedPosition = _position;
    }
}
