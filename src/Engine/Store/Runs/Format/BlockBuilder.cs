using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>Collects the entries of one <see cref="RunBlock"/> after the other.</summary>
internal sealed class BlockBuilder
{
    /// <summary>A thread keeps no builder that a larger block has grown.</summary>
    private const int KeptBytes = 32 << 10;

    [ThreadStatic]
    private static BlockBuilder? _ofThread;

    private readonly List<Entry> _entries = [];
    private readonly ArrayBufferWriter<byte> _keys = new();
    private readonly ArrayBufferWriter<byte> _values = new();
    private readonly ArrayBufferWriter<byte> _block = new();
    private int _lastKeyLength;
    private bool _hasExpiries;

    public int Count => _entries.Count;

    /// <summary>About the bytes of the block.</summary>
    public int Length =>
        _keys.WrittenCount
        + _values.WrittenCount
        + (Count * (RunBlock.BytesAroundEntry + (_hasExpiries ? sizeof(ulong) : 0)));

    public VersionSummary Summary { get; private set; } = VersionSummary.Empty;

    /// <summary>An empty builder, which is valid only until this thread asks for the next one.</summary>
    public static BlockBuilder OfThread()
    {
        if (_ofThread is not { Length: <= KeptBytes })
            _ofThread = new();
        _ofThread.Clear();
        return _ofThread;
    }

    /// <param name="flags">All but <see cref="RunBlock.SameKey"/>, which the builder sets.</param>
    public void Add(
        ReadOnlySpan<byte> key,
        Timestamp at,
        int flags,
        Timestamp expiresAt,
        ReadOnlySpan<byte> value,
        VersionSummary summary
    )
    {
        if (Count > 0 && key.SequenceEqual(_keys.WrittenSpan[^_lastKeyLength..]))
            flags |= RunBlock.SameKey;
        Append(_keys, key);
        Append(_values, value);
        _lastKeyLength = key.Length;
        _hasExpiries |= !expiresAt.IsZero;
        _entries.Add(new(at, expiresAt, _keys.WrittenCount, _values.WrittenCount, (byte)flags));
        Summary = Summary.With(summary);
    }

    /// <summary>Returns the block. It is valid until <see cref="Clear"/>, which must follow.</summary>
    public ReadOnlySpan<byte> Finish()
    {
        var isWide = Math.Max(_keys.WrittenCount, _values.WrittenCount) > ushort.MaxValue;
        var endsBytes = Count * (isWide ? sizeof(int) : sizeof(ushort));
        var expiries = RunBlock.HeaderBytes + (Count * sizeof(ulong));
        var flags = expiries + (_hasExpiries ? Count * sizeof(ulong) : 0);
        var keyEnds = flags + Count;
        var front = keyEnds + endsBytes + _keys.WrittenCount;
        var length = front + endsBytes + _values.WrittenCount;
        var block = _block.GetSpan(length)[..length];

        BinaryPrimitives.WriteUInt64LittleEndian(block, RunBlock.Marker);
        BinaryPrimitives.WriteInt32LittleEndian(block[RunBlock.CountOffset..], Count);
        BinaryPrimitives.WriteInt32LittleEndian(block[RunBlock.FrontOffset..], front);
        block[RunBlock.FeaturesOffset] = (byte)(
            (isWide ? RunBlock.WideEnds : 0) | (_hasExpiries ? RunBlock.HasExpiries : 0)
        );
        var entries = CollectionsMarshal.AsSpan(_entries);
        for (var index = 0; index < entries.Length; index++)
        {
            ref var entry = ref entries[index];
            WriteTimestamp(block[RunBlock.HeaderBytes..], index, entry.Timestamp);
            if (_hasExpiries)
                WriteTimestamp(block[expiries..], index, entry.ExpiresAt);
            block[flags + index] = entry.Flags;
            WriteEnd(block[keyEnds..], index, entry.KeyEnd, isWide);
            WriteEnd(block[front..], index, entry.ValueEnd, isWide);
        }

        _keys.WrittenSpan.CopyTo(block[(keyEnds + endsBytes)..]);
        _values.WrittenSpan.CopyTo(block[(front + endsBytes)..]);
        return block;
    }

    public void Clear()
    {
        _entries.Clear();
        _keys.ResetWrittenCount();
        _values.ResetWrittenCount();
        _hasExpiries = false;
        Summary = VersionSummary.Empty;
    }

    private static void Append(ArrayBufferWriter<byte> column, ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(column.GetSpan(bytes.Length));
        column.Advance(bytes.Length);
    }

    private static void WriteTimestamp(Span<byte> column, int index, Timestamp at) =>
        BinaryPrimitives.WriteUInt64LittleEndian(column[(index * sizeof(ulong))..], at.Value);

    private static void WriteEnd(Span<byte> column, int index, int end, bool isWide)
    {
        if (isWide)
            BinaryPrimitives.WriteInt32LittleEndian(column[(index * sizeof(int))..], end);
        else
            BinaryPrimitives.WriteUInt16LittleEndian(column[(index * sizeof(ushort))..], (ushort)end);
    }

    private readonly record struct Entry(
        Timestamp Timestamp,
        Timestamp ExpiresAt,
        int KeyEnd,
        int ValueEnd,
        byte Flags
    );
}
