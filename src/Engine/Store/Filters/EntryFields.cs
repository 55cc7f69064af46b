using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Filters;

/// <summary>The fields of an index in one dialect, and the entries that they give.</summary>
internal sealed class EntryFields(Field[] fields)
{
    public Field[] Fields => fields;

    public Dialect Dialect => fields[0].Path.Dialect;

    /// <summary>Whether they can give entries that an index of release 0.4.0 lacks.</summary>
    public bool NeedsWideIndex =>
        Dialect != Dialect.Of040
        && (
            Dialect != Dialect.None
            || Array.Exists(fields, each =>
                each.Reading != Reading.Value || each.Path.Text.Contains('[', StringComparison.Ordinal)
            )
        );

    /// <summary>
    /// Whether they read a document as they would without <see cref="Dialect.FollowsRefs"/>, although they have it.
    /// Without a reference, only a count shows that the serializer's own members are hidden.
    /// </summary>
    public bool FollowsRefsInVain(Document document) =>
        fields[0].FollowsRefs && !document.HasRefs && Array.TrueForAll(fields, each => each.Reading != Reading.Count);

    /// <summary>Each once, and in their order.</summary>
    public byte[][] EntriesOf(ReadOnlySpan<byte> key, Document document) =>
        fields is [{ Path.HasStar: true } list] ? EntriesOfElements(list, key, document) : [EntryOf(key, document)];

    /// <summary>The mark, the sort key of each field, and the user's key.</summary>
    private byte[] EntryOf(ReadOnlySpan<byte> key, Document document)
    {
        Span<byte> values = stackalloc byte[fields.Length * SortKey.MaxEntryBytes];
        var length = 0;
        foreach (var each in fields)
            length += each.WriteEntryKey(document, values[length..]);
        return [IndexLayout.EntryMark, .. values[..length], .. key];
    }

    private static byte[][] EntriesOfElements(Field list, ReadOnlySpan<byte> key, Document document)
    {
        Span<byte> value = stackalloc byte[SortKey.MaxEntryBytes];
        var array = list.Path.ListOf(list.Path.Find(document, document.Root).Json);
        var entries = new SortedSet<byte[]>(ByteOrder.Instance);
        for (int at = 0, count = 1; JsonWalk.TryNextElement(array, ref at, out var element); count++)
        {
            if (count > QueryLimits.MaxIndexedElements)
                return
                [
                    [IndexLayout.EntryMark, IndexLayout.LongArray, .. key],
                ];
            var length = list.WriteKey(list.Path.FindIn(document, element), QueryLimits.EntryFieldLength, value);
            entries.Add([IndexLayout.EntryMark, .. value[..length], .. key]);
        }

        return [.. entries];
    }
}
