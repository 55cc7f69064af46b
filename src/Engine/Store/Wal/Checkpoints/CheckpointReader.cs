using System.Buffers.Binary;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Values;

namespace GrainDb.Engine.Wal;

/// <summary>A checkpoint that was skipped because it is invalid.</summary>
/// <param name="Reason">What is wrong with it.</param>
internal sealed record InvalidCheckpoint(string File, string Reason);

/// <summary>
/// A checkpoint whose blocks were all verified when it was opened. It keeps its file open, so it stays readable while
/// newer checkpoints replace it.
/// </summary>
internal sealed class CheckpointReader : IDisposable
{
    // The constants of FNV-1a with 64 bits.
    private const ulong HashStart = 0xcbf29ce484222325;
    private const ulong HashFactor = 0x100000001b3;

    private readonly IWalFile _file;
    private readonly CheckpointHeader _header;
    private readonly CheckpointFooter _footer;
    private readonly List<Block> _blocks;

    private CheckpointReader(IWalFile file, CheckpointHeader header, CheckpointFooter footer, List<Block> blocks)
    {
        _blocks = blocks;
        Fingerprint = blocks.Aggregate(HashStart, (hash, block) => (hash ^ block.Crc) * HashFactor);
        _file = file;
        _header = header;
        _footer = footer;
    }

    /// <summary>
    /// The state contains every record up to and including this one. Replay begins with the next record.
    /// </summary>
    public Lsn Lsn => _header.Lsn;

    /// <summary>The epoch of the record at <see cref="Lsn"/>.</summary>
    public Epoch Epoch => _header.Epoch;

    /// <summary>
    /// No record up to <see cref="Lsn"/> has a larger timestamp. Checkpoints of format version 1 do not store it; for
    /// them it is the log's largest timestamp when the checkpoint was opened.
    /// </summary>
    public Timestamp Timestamp => _header.Timestamp ?? LargestOfLog;

    /// <summary>The owner's description of the state.</summary>
    public ReadOnlyMemory<byte> Meta => _header.Meta;

    /// <summary>Number of blocks.</summary>
    public long BlockCount => _footer.Blocks;

    /// <summary>Bytes of all blocks.</summary>
    public long BlockBytes => _footer.BlockBytes;

    /// <summary>Newer checkpoints that were invalid and therefore skipped. Normally empty.</summary>
    public IReadOnlyList<InvalidCheckpoint> PassedOver { get; internal init; } = [];

    /// <summary>A hash of the checksums of all blocks: tells checkpoints of the same position apart.</summary>
    internal ulong Fingerprint { get; }

    /// <inheritdoc cref="CheckpointHeader.HasRuns"/>
    internal bool HasRuns => _header.HasRuns;

    /// <summary>Replaces the timestamp that format version 1 does not store.</summary>
    internal Timestamp LargestOfLog { get; set; }

    /// <summary>Reads one block, in any order. Thread-safe.</summary>
    /// <param name="number">The block's number, from 0.</param>
    /// <returns>A new array.</returns>
    /// <exception cref="ArgumentOutOfRangeException">There is no such block.</exception>
    /// <exception cref="WalCorruptionException">The block has been damaged since the checkpoint was opened.</exception>
    public byte[] ReadBlock(long number)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(number);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(number, _blocks.Count);
        var buffer = Array.Empty<byte>();
        try
        {
            var position = _blocks[(int)number].Position;
            var problem = TryReadBlock(_file, position, number, ref buffer, out var length, out _);
            return problem.Length == 0
                ? buffer.AsSpan(0, length).ToArray()
                : throw new WalCorruptionException(_file.Path, position, problem);
        }
        finally
        {
            BufferPool.Return(buffer);
        }
    }

    /// <summary>Returns the blocks in order. Each is valid until the next one is read.</summary>
    /// <exception cref="WalCorruptionException">A block has been damaged since the checkpoint was opened.</exception>
    public IEnumerable<ReadOnlyMemory<byte>> ReadBlocks()
    {
        var buffer = Array.Empty<byte>();
        var position = (long)_header.Bytes;
        try
        {
            for (var number = 0L; number < _footer.Blocks; number++)
            {
                var problem = TryReadBlock(_file, position, number, ref buffer, out var length, out _);
                if (problem.Length > 0)
                    throw new WalCorruptionException(_file.Path, position, problem);
                yield return buffer.AsMemory(0, length);
                position += CheckpointFooter.BlockHeaderBytes + length;
            }
        }
        finally
        {
            BufferPool.Return(buffer);
        }
    }

    /// <summary>Closes the file.</summary>
    public void Dispose() => _file.Dispose();

    /// <summary>
    /// Opens a checkpoint after checking the header, the footer and, with <paramref name="verifyBlocks"/>, every block.
    /// </summary>
    /// <exception cref="UnknownFormatException">
    /// A newer program wrote the checkpoint. An older checkpoint beside it must not be used as the newest state.
    /// </exception>
    internal static CheckpointReader? TryOpen(
        IWalFileSystem fileSystem,
        string path,
        RangeId range,
        Guid incarnation,
        IReadOnlyList<InvalidCheckpoint> passedOver,
        bool verifyBlocks,
        out string problem
    )
    {
        IWalFile file;
        try
        {
            file = fileSystem.OpenRead(path);
        }
        catch (FileNotFoundException) when (fileSystem.IsMissing(path))
        {
            problem = "the file is missing";
            return null;
        }

        List<Block> blocks = [];
        CheckpointReader? reader = null;
        try
        {
            if (
                TryCheck(
                    file,
                    range,
                    incarnation,
                    verifyBlocks ? blocks : null,
                    out var header,
                    out var footer,
                    out problem
                )
            )
                reader = new(file, header, footer, blocks) { PassedOver = passedOver };
            return reader;
        }
        finally
        {
            if (reader is null)
                file.Dispose();
        }
    }

    /// <summary>
    /// Returns the first block of a checkpoint with runs; null for another one, and for a damaged one.
    /// </summary>
    /// <exception cref="UnknownFormatException">A newer program wrote it, so any run may belong to it.</exception>
    internal static byte[]? TryReadManifest(IWalFile file)
    {
        if (!CheckpointHeader.TryRead(file, out var header, out _, out var newer))
            return newer is { } version ? throw new UnknownFormatException(file.Path, version) : null;
        if (!header.HasRuns)
            return null;
        var buffer = Array.Empty<byte>();
        var block =
            TryReadBlock(file, header.Bytes, 0, ref buffer, out var length, out _).Length == 0
                ? buffer[..length]
                : null;
        BufferPool.Return(buffer);
        return block;
    }

    private static bool TryCheck(
        IWalFile file,
        RangeId range,
        Guid incarnation,
        List<Block>? blocks,
        out CheckpointHeader header,
        out CheckpointFooter footer,
        out string problem
    )
    {
        footer = default;
        if (!CheckpointHeader.TryRead(file, out header, out problem, out var newer))
            return newer is { } version ? throw new UnknownFormatException(file.Path, version) : false;
        if (header.Range != range || header.Incarnation != incarnation)
            problem = $"the checkpoint belongs to range {header.Range}, incarnation {header.Incarnation}";
        else if (!IsNameOf(Path.GetFileName(file.Path), header.Lsn))
            problem = "the LSN in the header differs from the one in the file name";
        else if (!TryReadFooter(file, header, out footer))
            problem = "checkpoint footer is damaged";
        else if (blocks is not null)
            problem = CheckBlocks(file, header, footer, blocks);
        return problem.Length == 0;
    }

    private static bool IsNameOf(string name, Lsn lsn) =>
        name == WalFileNames.InstallCheckpoint
        || (WalFileNames.TryParseCheckpoint(name, out var named) && named == lsn);

    private static bool TryReadFooter(IWalFile file, CheckpointHeader header, out CheckpointFooter footer)
    {
        footer = default;
        var bytes = new byte[CheckpointFooter.Bytes];
        var start = file.Length - bytes.Length;
        return start >= header.Bytes
            && file.Read(start, bytes) == bytes.Length
            && CheckpointFooter.TryDecode(bytes, out footer)
            && footer.Lsn == header.Lsn
            && header.Bytes + (footer.Blocks * CheckpointFooter.BlockHeaderBytes) + footer.BlockBytes == start;
    }

    private static string CheckBlocks(
        IWalFile file,
        CheckpointHeader header,
        CheckpointFooter footer,
        List<Block> blocks
    )
    {
        var buffer = Array.Empty<byte>();
        var position = (long)header.Bytes;
        try
        {
            for (var number = 0L; number < footer.Blocks; number++)
            {
                var problem = TryReadBlock(file, position, number, ref buffer, out var length, out var crc);
                if (problem.Length > 0)
                    return $"{problem} at offset {position}";
                blocks.Add(new Block(position, crc));
                position += CheckpointFooter.BlockHeaderBytes + length;
            }
        }
        finally
        {
            BufferPool.Return(buffer);
        }

        return position == file.Length - CheckpointFooter.Bytes ? "" : "the blocks do not end at the footer";
    }

    private static string TryReadBlock(
        IWalFile file,
        long position,
        long number,
        ref byte[] buffer,
        out int length,
        out uint crc
    )
    {
        Span<byte> header = stackalloc byte[CheckpointFooter.BlockHeaderBytes];
        (length, crc) = (0, 0);
        if (file.Read(position, header) != header.Length)
            return "the file ends inside a block";
        var announced = BinaryPrimitives.ReadUInt32LittleEndian(header);
        if (announced is 0 or > CheckpointWriter.MaxBlockBytes)
            return "invalid block length";
        length = (int)announced;
        if (buffer.Length < length)
        {
            BufferPool.Return(buffer);
            buffer = BufferPool.Rent(length);
        }

        var block = buffer.AsSpan(0, length);
        if (file.Read(position + header.Length, block) != length)
            return "the file ends inside a block";
        crc = BinaryPrimitives.ReadUInt32LittleEndian(header[4..]);
        return crc == CheckpointFooter.BlockCrc(number, block) ? "" : "block checksum does not match";
    }

    private readonly record struct Block(long Position, uint Crc);
}
