using System.Buffers;
using System.Buffers.Binary;

namespace GrainDb.Engine.Filters;

/// <summary>
/// Collects entries that are put or deleted, and gives them as a sorted <see cref="EntryPage"/>. An entry that is both
/// cancels out. So to get the difference of a key, delete the entries of its old value and put those of its new one.
/// </summary>
internal sealed class EntryBuffer
{
    /// <summary>A word of the sort has so many bytes of an entry, and then how many of eight are left of it.</summary>
    private const int BytesPerWord = sizeof(ulong) - 1;

    private const int FirstBytes = 4 << 10;

    /// <summary>From the pool. A whole word can be read at any byte of an entry.</summary>
    private byte[] _bytes = [];

    /// <summary>The entries since the last page, with those that will cancel out.</summary>
    public int Count { get; private set; }

    /// <summary>Their bytes.</summary>
    public int Length { get; private set; }

    /// <summary>Adds the entry that consists of these two parts.</summary>
    public void Add(ReadOnlySpan<byte> head, ReadOnlySpan<byte> rest, bool isPut)
    {
        var end = Length + EntryPage.HeadBytes + head.Length + rest.Length;
        if (end + sizeof(ulong) > _bytes.Length)
            Grow(end + sizeof(ulong));
        var into = _bytes.AsSpan(Length);
        EntryPage.WriteHead(into, head.Length + rest.Length, isPut);
        head.CopyTo(into[EntryPage.HeadBytes..]);
        rest.CopyTo(into[(EntryPage.HeadBytes + head.Length)..]);
        Length = end;
        Count++;
    }

    /// <summary>Drops the entries that were added since it had this count and length.</summary>
    public void Truncate(int count, int length)
    {
        Count = count;
        Length = length;
    }

    /// <summary>Returns each entry once, in ascending order. The buffer is empty afterwards.</summary>
    public byte[] TakePage()
    {
        if (Count == 0)
            return [];
        var rentedPlaces = ArrayPool<int>.Shared.Rent(Count);
        var rentedWords = ArrayPool<ulong>.Shared.Rent(Count);
        var places = rentedPlaces.AsSpan(0, Count);
        for (int i = 0, at = 0; i < places.Length; i++, at += RecordAt(at).Length)
            places[i] = at;
        Sort(rentedWords.AsSpan(0, Count), places, depth: 0);

        var page = GC.AllocateUninitializedArray<byte>(Length);
        var rest = page.AsSpan();
        foreach (var place in places)
        {
            if (place < 0)
                continue;
            var record = RecordAt(place);
            record.CopyTo(rest);
            rest = rest[record.Length..];
        }

        ArrayPool<int>.Shared.Return(rentedPlaces);
        ArrayPool<ulong>.Shared.Return(rentedWords);
        ArrayPool<byte>.Shared.Return(_bytes);
        _bytes = [];
        Truncate(0, 0);
        return page;
    }

    /// <summary>An entry with its head.</summary>
    private ReadOnlySpan<byte> RecordAt(int place) =>
        _bytes.AsSpan(place, EntryPage.HeadBytes + EntryPage.EntryAt(_bytes, place).Length);

    private void Grow(int bytes)
    {
        var larger = ArrayPool<byte>.Shared.Rent(Math.Max(bytes, Math.Max(FirstBytes, 2 * _bytes.Length)));
        _bytes.AsSpan(0, Length).CopyTo(larger);
        if (_bytes is not [])
            ArrayPool<byte>.Shared.Return(_bytes);
        _bytes = larger;
    }

    /// <summary>
    /// Sorts entries that agree in their first bytes. Numbers compare much faster than entries. So it sorts by the
    /// first bytes in which they differ, and then each group of equals by its next bytes.
    /// </summary>
    private void Sort(Span<ulong> words, Span<int> places, int depth)
    {
        var common = EntryPage.EntryAt(_bytes, places[0])[depth..];
        for (var i = 1; i < places.Length && !common.IsEmpty; i++)
            common = common[..common.CommonPrefixLength(EntryPage.EntryAt(_bytes, places[i])[depth..])];
        depth += common.Length;
        for (var i = 0; i < places.Length; i++)
            words[i] = WordAt(places[i], depth);
        words.Sort(places);

        for (int from = 0, to = 1; from < words.Length; from = to++)
        {
            while (to < words.Length && words[to] == words[from])
                to++;
            if (to - from == 1)
                continue;
            if ((byte)words[from] > BytesPerWord)
                Sort(words[from..to], places[from..to], depth + BytesPerWord);
            else
                Combine(places[from..to]);
        }
    }

    private ulong WordAt(int place, int depth)
    {
        var left = Math.Min(sizeof(ulong), EntryPage.EntryAt(_bytes, place).Length - depth);
        var word = BinaryPrimitives.ReadUInt64BigEndian(_bytes.AsSpan(place + EntryPage.HeadBytes + depth));
        return (word & ~(ulong.MaxValue >> (8 * Math.Min(left, BytesPerWord)))) | (uint)left;
    }

    /// <summary>Keeps one of several equal entries, or none if they cancel out. The others get the place -1.</summary>
    private void Combine(Span<int> places)
    {
        var cancels = false;
        foreach (var place in places)
            cancels |= EntryPage.IsPutAt(_bytes, place) != EntryPage.IsPutAt(_bytes, places[0]);
        foreach (ref var place in places[(cancels ? 0 : 1)..])
        {
            Length -= RecordAt(place).Length;
            place = -1;
        }
    }
}
