using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Values;
using K4os.Compression.LZ4;

namespace GrainDb.Engine.Runs;

/// <summary>Writes the bytes of one file of a run. Versions must come in order.</summary>
/// <param name="id">The file's number.</param>
/// <param name="sizes">The sizes of its parts.</param>
/// <param name="append">Adds bytes to the file.</param>
internal sealed class RunFileWriter(long id, RunSizes sizes, Action<ReadOnlySpan<byte>> append)
{
    /// <summary>A block is stored compressed if that saves this part of it.</summary>
    private const int LeastSavedPart = 8;

    private readonly BlockBuilder _versions = new();
    private readonly BlockBuilder _section = new();
    private readonly BlockBuilder _root = new();
    private readonly PayloadWriter _lastKey = new();
    private readonly PayloadWriter _reference = new();
    private readonly List<ulong> _hashes = [];
    private byte[]? _firstKey;
    private Timestamp _lastTimestamp;
    private int _keys;
    private int _count;
    private int _offset;

    public bool IsFull => _root.Summary.Payload >= sizes.FileBytes;

    /// <summary>Whether a version may be the next one.</summary>
    public bool Precedes(ReadOnlySpan<byte> key, Timestamp at) =>
        _count == 0 || BlockEntry.Compare(_lastKey.Written, _lastTimestamp, key, at) < 0;

    public void Add(
        ReadOnlySpan<byte> key,
        Timestamp at,
        bool isTombstone,
        Timestamp expiresAt,
        ReadOnlySpan<byte> value
    )
    {
        Note(key, at);
        var summary = new VersionSummary(
            at,
            at,
            expiresAt.IsZero ? Timestamp.Max : expiresAt,
            expiresAt,
            key.Length + value.Length
        );
        var flags = isTombstone ? RunBlock.Tombstone : 0;
        if (value.Length >= sizes.BlockBytes)
        {
            _reference.Clear();
            Write(value).Encode(_reference);
            value = _reference.Written;
            flags |= RunBlock.Apart;
        }

        _versions.Add(key, at, flags, expiresAt, value, summary);
        if (_section.Summary.Payload + _versions.Summary.Payload >= sizes.SectionBytes)
            EndSection();
        else if (_versions.Length >= sizes.BlockBytes)
            End(_versions, _section, filter: null);
    }

    /// <summary>Writes the rest. The file must have a version.</summary>
    public RunFile Finish()
    {
        EndSection();
        var root = Write(_root.Finish());
        append(RunFooter.Of(root));
        return new(id, root, _root.Count, _firstKey!, _lastKey.ToArray(), _lastTimestamp, _root.Summary, _keys, _count);
    }

    private void Note(ReadOnlySpan<byte> key, Timestamp at)
    {
        var isNew = _count++ == 0 || !key.SequenceEqual(_lastKey.Written);
        if (isNew || _hashes.Count == 0)
            _hashes.Add(BloomFilter.HashOf(key));
        _lastTimestamp = at;
        if (!isNew)
            return;
        _keys++;
        _firstKey ??= key.ToArray();
        _lastKey.Clear();
        _lastKey.Bytes(key);
    }

    private void EndSection()
    {
        if (_versions.Count > 0)
            End(_versions, _section, filter: null);
        if (_section.Count > 0)
            End(_section, _root, Write(BloomFilter.Of(_hashes)));
        _hashes.Clear();
    }

    private void End(BlockBuilder block, BlockBuilder parent, BlockHandle? filter)
    {
        _reference.Clear();
        Write(block.Finish()).Encode(_reference);
        block.Summary.Encode(_reference);
        filter?.Encode(_reference);
        parent.Add(_lastKey.Written, _lastTimestamp, flags: 0, Timestamp.Zero, _reference.Written, block.Summary);
        block.Clear();
    }

    private BlockHandle Write(ReadOnlySpan<byte> block)
    {
        var buffer = BufferPool.Rent(block.Length);
        var length = LZ4Codec.Encode(block, buffer.AsSpan(0, block.Length - 1 - (block.Length / LeastSavedPart)));
        var stored = length > 0 ? buffer.AsSpan(0, length) : block;
        var handle = new BlockHandle(_offset, stored.Length, block.Length, Crc32C.Compute(stored));
        append(stored);
        BufferPool.Return(buffer);
        _offset += stored.Length;
        return handle;
    }
}
