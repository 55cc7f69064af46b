using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Filters;

/// <summary>
/// The entries that only a lenient query reads: those with a converted <see cref="Spellings">spelling</see>, and those
/// of a value that is no plain JSON. Most values have none.
/// <para>
/// An index does not know the types of its fields, so the text <c>"12345"</c> gets the entry of a number too. Among the
/// other entries it would lie before all texts, and a list by postal code would have to pass it. So an entry's first
/// byte, its mark, tells which fields are converted, and a query reads only the marks that its own types can give.
/// </para>
/// </summary>
internal static class LenientEntries
{
    /// <summary>The mark without a converted field. Each such field adds its bit.</summary>
    public const byte FirstMark = 0x10;

    private const int Marks = 1 << QueryLimits.MaxIndexFields;

    /// <summary>The bit of an entry's mark in a set of marks; zero for an entry that is not lenient.</summary>
    public static int BitOf(ReadOnlySpan<byte> entry) => entry[0] < FirstMark ? 0 : 1 << (entry[0] - FirstMark);

    /// <summary>The marks of a set under which a query finds entries, if it reads the fields in this way.</summary>
    public static byte[] MarksFor(Field[] fields, int set)
    {
        if (set == 0)
            return [];
        var typed = fields.Select((each, place) => each.IsLenient ? 1 << place : 0).Sum();
        return
        [
            .. Enumerable
                .Range(0, Marks)
                .Where(converted => (set & (1 << converted)) != 0 && (converted & ~typed) == 0)
                .Select(converted => (byte)(FirstMark + converted)),
        ];
    }

    public static bool Converts(byte mark, int field) => mark >= FirstMark && (mark & (1 << field)) != 0;

    public static byte[] WithMark(byte[] entry, byte mark) => [mark, .. entry.AsSpan(1)];

    /// <summary>Each once, and in their order.</summary>
    /// <param name="variants">Each way in which a query of this release can read the fields, types aside.</param>
    /// <param name="key">The user's key.</param>
    /// <param name="json">Valid JSON.</param>
    /// <param name="isPlain">Whether plain queries see the value too, so that it has the other entries.</param>
    public static byte[][] Of(EntryFields[] variants, ReadOnlySpan<byte> key, ReadOnlySpan<byte> json, bool isPlain)
    {
        var document = new Document(json, followsRefs: true);
        SortedSet<byte[]>? entries = null;
        foreach (var variant in variants)
        {
            if (!isPlain)
                Add(variant.EntriesOf(key, document).Select(entry => WithMark(entry, FirstMark)));
            if (!variant.Dialect.HasFlag(Dialect.Typed) || variant.FollowsRefsInVain(document))
                continue;
            if (variant.Fields is [{ Path.HasStar: true }])
                Add(OfElements(variant, key, document));
            else
                Add(OfScalars(variant.Fields, key, document));
        }

        // All entries of a key share a transaction, so they get no more than the longest array could.
        if (entries?.Count > QueryLimits.MaxIndexedElements && variants[0].Fields[0].Path.HasStar)
            return
            [
                [FirstMark, IndexLayout.LongArray, .. key],
            ];
        return entries is null ? [] : [.. entries];

        void Add(IEnumerable<byte[]> more)
        {
            foreach (var entry in more)
                (entries ??= new(ByteOrder.Instance)).Add(entry);
        }
    }

    private static List<byte[]> OfElements(EntryFields list, ReadOnlySpan<byte> key, Document document)
    {
        var entries = new List<byte[]>();
        byte[][]? unconverted = null;
        foreach (var typed in list.Fields[0].TypedReadingsOf(document))
        {
            unconverted ??= list.EntriesOf(key, document);
            var converted = new EntryFields([typed]).EntriesOf(key, document).Except(unconverted, ByteOrder.Instance);
            entries.AddRange(converted.Select(entry => WithMark(entry, FirstMark + 1)));
        }

        return entries;
    }

    /// <summary>One entry for each choice of types that converts a field.</summary>
    private static List<byte[]> OfScalars(Field[] fields, ReadOnlySpan<byte> key, Document document)
    {
        var readings = new Field[fields.Length][];
        for (var place = 0; place < fields.Length; place++)
            readings[place] = fields[place].TypedReadingsOf(document);
        if (Array.TrueForAll(readings, each => each is []))
            return [];

        List<byte[]> heads =
        [
            [FirstMark],
        ];
        for (var place = 0; place < fields.Length; place++)
        {
            var unconverted = KeyOf(fields[place], document);
            var converted = new HashSet<byte[]>(ByteOrder.Instance);
            foreach (var typed in readings[place])
                converted.Add(KeyOf(typed, document));
            converted.Remove(unconverted);
            var bit = 1 << place;
            heads =
            [
                .. heads.SelectMany(head =>
                    converted
                        .Select(byte[] (value) => [.. WithMark(head, (byte)(head[0] + bit)), .. value])
                        .Append([.. head, .. unconverted])
                ),
            ];
        }

        var userKey = key.ToArray();
        return [.. heads.Where(head => head[0] != FirstMark).Select(byte[] (head) => [.. head, .. userKey])];
    }

    private static byte[] KeyOf(Field field, Document document)
    {
        Span<byte> key = stackalloc byte[SortKey.MaxEntryBytes];
        return key[..field.WriteEntryKey(document, key)].ToArray();
    }
}
