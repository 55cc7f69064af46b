using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using GrainDb.Interfaces.Keys;
using K4os.Compression.LZ4;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Sorted entries, which are searched and returned where they lie. Versions and both levels of the index have this
/// form. It has a column for each field, and the values come last. So a reader that needs no values decompresses only
/// the <em>front</em>. See docs/formats/runs.md.
/// </summary>
internal readonly struct RunBlock
{
    /// <summary>Begins a block. An <see cref="OldBlock"/> begins with a timestamp, and none has this value.</summary>
    public const ulong Marker = ulong.MaxValue;

    // The rest of the header.
    public const int CountOffset = 8;
    public const int FrontOffset = 12;
    public const int FeaturesOffset = 16;
    public const int HeaderBytes = 17;

    // The features of a block.
    public const byte WideEnds = 1;
    public const byte HasExpiries = 2;

    // The flags of an entry.
    public const byte Tombstone = 1;
    public const byte SameKey = 2;
    public const byte Apart = 4;

    /// <summary>What an entry usually takes beside its key and value: a timestamp, flags and two ends.</summary>
    public const int BytesAroundEntry = 13;

    private readonly bool _hasWideEnds;

    // Where the columns begin. Without expiries, that column's offset is zero.
    private readonly int _expiries;
    private readonly int _flags;
    private readonly int _keyEnds;
    private readonly int _keys;
    private readonly int _valueEnds;
    private readonly int _values;

    private RunBlock(byte[] bytes)
    {
        var features = bytes[FeaturesOffset];
        if (features > (WideEnds | HasExpiries))
            throw Unknown(features);
        Bytes = bytes;
        Count = BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(CountOffset));
        _hasWideEnds = (features & WideEnds) != 0;
        var endsBytes = Count * (_hasWideEnds ? sizeof(int) : sizeof(ushort));
        _flags = HeaderBytes + (Count * sizeof(ulong));
        if ((features & HasExpiries) != 0)
        {
            _expiries = _flags;
            _flags += Count * sizeof(ulong);
        }

        _keyEnds = _flags + Count;
        _keys = _keyEnds + endsBytes;
        _valueEnds = FrontBytesOf(bytes);
        _values = _valueEnds + endsBytes;
    }

    /// <summary>The array that begins with the block.</summary>
    public byte[] Bytes { get; }

    public int Count { get; }

    /// <summary>It needs more than the front.</summary>
    public BlockEntry this[int index]
    {
        get
        {
            var flags = FlagsAt(index);
            return new(
                KeyAt(index),
                new(TimestampAt(index), (flags & Tombstone) != 0, ExpiryAt(index), ValueAt(index)),
                (flags & Apart) != 0
            );
        }
    }

    /// <param name="bytes">
    /// A block whose checksum was right. An old one must fill the array, and is converted. Of a new one the array may
    /// have only the front so far.
    /// </param>
    public static RunBlock Of(byte[] bytes) => new(IsOld(bytes) ? OldBlock.Convert(bytes) : bytes);

    public static bool IsOld(ReadOnlySpan<byte> header) => BinaryPrimitives.ReadUInt64LittleEndian(header) != Marker;

    /// <summary>The bytes of the header and of all columns but those of the values.</summary>
    public static int FrontBytesOf(ReadOnlySpan<byte> header) =>
        BinaryPrimitives.ReadInt32LittleEndian(header[FrontOffset..]);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int FlagsAt(int index)
    {
        var flags = Bytes[_flags + index];
        return flags <= (Tombstone | SameKey | Apart) ? flags : throw Unknown(flags);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Timestamp TimestampAt(int index) => ReadTimestamp(HeaderBytes, index);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Timestamp ExpiryAt(int index) => _expiries == 0 ? default : ReadTimestamp(_expiries, index);

    /// <summary>Where a key lies in <see cref="Bytes"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public (int Start, int Length) PlaceOfKey(int index)
    {
        var (start, length) = ReadPlace(_keyEnds, index);
        return (_keys + start, length);
    }

    public ReadOnlyMemory<byte> KeyAt(int index)
    {
        var (start, length) = PlaceOfKey(index);
        return new(Bytes, start, length);
    }

    /// <summary>The value, or its handle if it lies apart. It needs more than the front.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlyMemory<byte> ValueAt(int index)
    {
        var (start, length) = ReadPlace(_valueEnds, index);
        return new(Bytes, _values + start, length);
    }

    /// <summary>The first entry that is not before a place; <see cref="Count"/> if there is none.</summary>
    public int LowerBound(ReadOnlySpan<byte> key, Timestamp at)
    {
        var (low, high) = (0, Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            var (start, length) = PlaceOfKey(middle);
            var order = Bytes.AsSpan(start, length).SequenceCompareTo(key);
            if (order < 0 || (order == 0 && TimestampAt(middle) > at))
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    /// <summary>
    /// The version that takes a byte of the file. The versions share the block's bytes by how well each compresses.
    /// </summary>
    /// <param name="own">Where this block of versions lies.</param>
    /// <param name="offset">A byte of the block, or of the large values before it.</param>
    public int IndexOfStoredByte(BlockHandle own, long offset)
    {
        var (ends, sum, buffer) = (new long[Count], 0L, new byte[LZ4Codec.MaximumOutputSize(own.Length)]);
        for (var index = 0; index < Count; index++)
        {
            var entry = this[index];
            if (entry.IsApart && offset < entry.Handle.End)
                return index;
            sum += BytesAroundEntry;
            sum += LZ4Codec.Encode(entry.Key.Span, buffer) + LZ4Codec.Encode(entry.Version.Value.Span, buffer);
            ends[index] = sum;
        }

        var place = Math.Clamp(offset - own.Offset, 0, own.StoredBytes - 1) * sum / own.StoredBytes;
        return Array.FindIndex(ends, end => end > place);
    }

    public IEnumerable<BlockEntry> Entries()
    {
        for (var index = 0; index < Count; index++)
            yield return this[index];
    }

    private static InvalidDataException Unknown(int flags) =>
        new($"a run has the unknown flags {flags}; a newer program wrote it");

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Timestamp ReadTimestamp(int column, int index) =>
        new(BinaryPrimitives.ReadUInt64LittleEndian(Bytes.AsSpan(column + (index * sizeof(ulong)), sizeof(ulong))));

    /// <summary>Reads an end and the one before it with one load. Before the first end lies another column.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private (int Start, int Length) ReadPlace(int ends, int index)
    {
        int start,
            end;
        if (_hasWideEnds)
        {
            var both = BinaryPrimitives.ReadInt64LittleEndian(Bytes.AsSpan(ends + ((index - 1) * sizeof(int))));
            (start, end) = ((int)both, (int)(both >> 32));
        }
        else
        {
            var both = BinaryPrimitives.ReadUInt32LittleEndian(Bytes.AsSpan(ends + ((index - 1) * sizeof(ushort))));
            (start, end) = ((ushort)both, (int)(both >> 16));
        }

        return index == 0 ? (0, end) : (start, end - start);
    }
}
