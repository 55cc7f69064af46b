using System.Runtime.InteropServices;
using GrainDb.Shared.Writes;

namespace GrainDb.Client.Core.Bulk;

/// <summary>
/// Consecutive rows of a bulk write, which count as stored together. It copies their keys and values into one buffer.
/// A row is known by its place, in the order of adding. The last row of a key wins.
/// </summary>
internal sealed class RowBatch
{
    /// <summary>The rows of an ordinary transaction, which has at most so many checks.</summary>
    public const int RowsOfTransaction = 1000;

    private readonly List<Row> _rows = [];
    private byte[] _buffer = [];
    private int _length;
    private int[]? _sorted;

    public int RowLimit { get; set; } = RowsOfTransaction;

    /// <summary>The most <see cref="Bytes"/>, unless a single row has more.</summary>
    public int ByteLimit { get; set; } = WriteFrame.FullBytes;

    /// <summary>How many rows were added, with those that a later one replaces.</summary>
    public int Count => _rows.Count;

    /// <summary>
    /// Whether it has a single row that the server will probably refuse, because <c>MaxValueBytes</c> is as large as a
    /// frame by default. Such a row travels alone, so its refusal is about no other row.
    /// </summary>
    public bool IsOversized => Count == 1 && Bytes > WriteFrame.FullBytes;

    /// <summary>The places of the rows that win, in the order of their keys. Do not change the array.</summary>
    public int[] Sorted => _sorted ??= Sort();

    /// <summary>The size of all rows in a frame, without their times to live.</summary>
    private long Bytes => _length + ((long)Count * FrameRow.HeadBytes);

    /// <summary>Whether it must be stored before it takes this row.</summary>
    public bool IsFullFor(Key key, Blob value)
    {
        var bytes = (long)FrameRow.HeadBytes + key.Bytes.Length + value.Bytes.Length;
        return Count > 0
            && (Count >= RowLimit || Bytes + bytes > ByteLimit || bytes > WriteFrame.FullBytes || IsOversized);
    }

    public void Add(Key key, Blob value, TimeSpan? ttl)
    {
        var end = checked(_length + key.Bytes.Length + value.Bytes.Length);
        if (end > _buffer.Length)
            Array.Resize(ref _buffer, Math.Max(end, (int)Math.Min(2L * _buffer.Length, ByteLimit)));
        key.Bytes.Span.CopyTo(_buffer.AsSpan(_length));
        value.Bytes.Span.CopyTo(_buffer.AsSpan(_length + key.Bytes.Length));
        _rows.Add(new(_length, key.Bytes.Length, value.Bytes.Length, value.MediaType, ttl));
        _length = end;
        _sorted = null;
    }

    /// <summary>Keeps the buffer for the next rows. Keys and values that it has returned then become invalid.</summary>
    public void Clear()
    {
        _rows.Clear();
        _length = 0;
        _sorted = null;
    }

    public Key KeyAt(int place) => new(_buffer.AsMemory(At(place).Start, At(place).KeyLength));

    public Blob ValueAt(int place)
    {
        ref readonly var row = ref At(place);
        return new(_buffer.AsMemory(row.Start + row.KeyLength, row.ValueLength), row.MediaType);
    }

    public TimeSpan? TtlAt(int place) => At(place).Ttl;

    /// <summary>What a row adds to <see cref="Bytes"/>.</summary>
    public int BytesAt(int place) => FrameRow.HeadBytes + At(place).KeyLength + At(place).ValueLength;

    public bool SharesKeyWith(RowBatch other)
    {
        var (mine, theirs) = (Sorted, other.Sorted);
        if (mine is [] || theirs is [] || KeySpan(mine[0]).SequenceCompareTo(other.KeySpan(theirs[^1])) > 0)
            return false;
        for (int i = 0, j = 0; i < mine.Length && j < theirs.Length; )
        {
            var order = KeySpan(mine[i]).SequenceCompareTo(other.KeySpan(theirs[j]));
            if (order == 0)
                return true;
            if (order < 0)
                i++;
            else
                j++;
        }

        return false;
    }

    /// <summary>Returns the first row that a later one replaces, and that later one; null if all keys differ.</summary>
    public (int Earlier, int Later)? FindRepeatedKey()
    {
        if (Sorted.Length == Count)
            return null;
        var earlier = Enumerable.Range(0, Count).Except(Sorted).First();
        return (earlier, Enumerable.Range(earlier + 1, Count).First(place => KeyAt(place) == KeyAt(earlier)));
    }

    private ref readonly Row At(int place) => ref CollectionsMarshal.AsSpan(_rows)[place];

    private ReadOnlySpan<byte> KeySpan(int place)
    {
        ref readonly var row = ref At(place);
        return _buffer.AsSpan(row.Start, row.KeyLength);
    }

    private int[] Sort()
    {
        int[] places = [.. Enumerable.Range(0, Count)];
        var ascending = 1;
        while (ascending < Count && Compare(ascending - 1, ascending) < 0)
            ascending++;
        if (ascending >= Count)
            return places;

        places.AsSpan().Sort((left, right) => Compare(left, right) is not 0 and var order ? order : left - right);
        var kept = 0;
        for (var i = 0; i < places.Length; i++)
        {
            if (i + 1 == places.Length || Compare(places[i], places[i + 1]) != 0)
                places[kept++] = places[i];
        }

        return kept == places.Length ? places : places[..kept];

        int Compare(int left, int right) => KeySpan(left).SequenceCompareTo(KeySpan(right));
    }

    /// <summary>The key begins at an offset in the buffer, and the value follows it.</summary>
    private readonly record struct Row(int Start, int KeyLength, int ValueLength, string MediaType, TimeSpan? Ttl);
}
