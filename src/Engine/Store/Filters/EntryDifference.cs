using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Values;

namespace GrainDb.Engine.Filters;

/// <summary>
/// Computes the entries that come and go with some values. They are exactly those of
/// <see cref="IndexLayout.EntriesOf(Interfaces.Keys.ScanItem?, EntrySet)"/>, which walks a value once for each dialect
/// and allocates. This class calls it only for the rare value that dialects may read differently.
/// </summary>
internal sealed class EntryDifference(IndexLayout layout)
{
    private readonly CommonField[]? _fields = layout.CommonFields;

    /// <summary>The mark and the sort keys of the entry that is being written, and room for one more key.</summary>
    private readonly byte[] _head = new byte[1 + ((layout.Fields.Length + 1) * SortKey.MaxEntryBytes)];

    public EntryBuffer Entries { get; } = new();

    /// <summary>Adds the entries of a key's new value, or deletes those of its old one.</summary>
    /// <param name="key">The user's key.</param>
    /// <param name="contentType">The value's media type.</param>
    /// <param name="value">Any bytes.</param>
    /// <param name="set">Which entries the key has.</param>
    /// <param name="isPut">Whether it is the new value.</param>
    public void Add(ReadOnlySpan<byte> key, string contentType, ReadOnlySpan<byte> value, EntrySet set, bool isPut)
    {
        if (_fields is not null && StoredJson.IsMediaType(contentType) && StoredJson.IsDocument(value))
        {
            var (count, length) = (Entries.Count, Entries.Length);
            var document = new Document(value, followsRefs: true);
            var row = new Row(key, document.Root, set == EntrySet.Lenient, isPut);
            if (!document.HasRefs && (_fields is [{ Path.HasStar: true }] ? TryAddElements(row) : TryAdd(row, 0, 1, 0)))
                return;
            Entries.Truncate(count, length);
        }

        foreach (var entry in layout.EntriesOf(key, contentType, value, set))
            Entries.Add(entry, [], isPut);
    }

    /// <summary>Adds the entries that begin with the first bytes of the head.</summary>
    /// <param name="row">The value.</param>
    /// <param name="place">The next field.</param>
    /// <param name="length">The bytes of the mark and of the fields before it.</param>
    /// <param name="converted">A bit for each of those that a type has converted.</param>
    private bool TryAdd(in Row row, int place, int length, int converted)
    {
        if (place == _fields!.Length)
        {
            _head[0] = converted == 0 ? IndexLayout.EntryMark : (byte)(LenientEntries.FirstMark + converted);
            Entries.Add(_head.AsSpan(0, length), row.Key, row.IsPut);
            return true;
        }

        var field = _fields[place];
        if (
            !field.Path.TryFindCommon(row.Json, isBehindStar: false, out var found)
            || !field.TryWriteKey(found, _head.AsSpan(length), out var own)
            || !TryAdd(row, place + 1, length + own, converted)
        )
            return false;
        if (row.IsLenient && field.ConvertingTypes(found) is not 0 and var types)
            AddConverted(row, found, types, place, length..(length + own), converted | (1 << place));
        return true;
    }

    /// <summary>Adds the entries for each type that changes the sort key which the head has for a field.</summary>
    private void AddConverted(in Row row, Finding found, int types, int place, Range unconverted, int converted)
    {
        Span<byte> plain = stackalloc byte[SortKey.MaxEntryBytes];
        Span<byte> typed = stackalloc byte[SortKey.MaxEntryBytes];
        _head.AsSpan(unconverted).CopyTo(plain);
        var start = unconverted.Start.Value;
        foreach (var type in Spellings.Types)
        {
            if ((types & (1 << (int)type)) == 0)
                continue;

            // No sort key begins with another. The head has that of the previous type, which is often the same.
            var key = typed[.._fields![place].WriteKey(found, type, typed)];
            if (plain.StartsWith(key) || _head.AsSpan(start).StartsWith(key))
                continue;
            key.CopyTo(_head.AsSpan(start));
            _ = TryAdd(row, place + 1, start + key.Length, converted); // it has passed the further fields before
        }
    }

    private bool TryAddElements(in Row row)
    {
        var field = _fields![0];

        // An object can be a serializer's wrapper of a list.
        if (!field.Path.TryFindCommon(row.Json, isBehindStar: false, out var list) || list.Json is [(byte)'{', ..])
            return false;
        _head[0] = IndexLayout.EntryMark;
        for (int at = 0, count = 1; JsonWalk.TryNextElement(list.Json, ref at, out var element); count++)
        {
            if (
                count > QueryLimits.MaxIndexedElements
                || !field.Path.TryFindCommon(element, isBehindStar: true, out var found)
                || !field.TryWriteKey(found, _head.AsSpan(1), out var length)
                || (row.IsLenient && field.ConvertingTypes(found) != 0)
            )
                return false;
            Entries.Add(_head.AsSpan(0, 1 + length), row.Key, row.IsPut);
        }

        return true;
    }

    private readonly ref struct Row(ReadOnlySpan<byte> key, ReadOnlySpan<byte> json, bool isLenient, bool isPut)
    {
        public ReadOnlySpan<byte> Key { get; } = key;

        public ReadOnlySpan<byte> Json { get; } = json;

        public bool IsLenient { get; } = isLenient;

        public bool IsPut { get; } = isPut;
    }
}
