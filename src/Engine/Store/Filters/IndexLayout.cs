using System.Buffers;
using System.Text;
using System.Text.Json;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Values;
using GrainDb.Shared;

namespace GrainDb.Engine.Filters;

/// <summary>
/// The entries that an index has for a value (docs/formats/indexes.md). A wide index has those of all dialects, which
/// for most values are the same. Release 0.4.0 wrote only those of its own, and 0.7.0 no lenient ones.
/// </summary>
internal sealed class IndexLayout(IndexDefinition definition)
{
    /// <summary>The first byte of all entries but the <see cref="LenientEntries"/>.</summary>
    public const byte EntryMark = 1;

    /// <summary>Stands in an entry for all elements of an array that is too long. No sort key begins so.</summary>
    public const byte LongArray = 0;

    private static readonly Dialect[] Dialects =
    [
        Dialect.Of040,
        Dialect.None,
        Dialect.Typed,
        Dialect.Typed | Dialect.IgnoresCase,
        Dialect.Typed | Dialect.FollowsRefs,
        Dialect.Typed | Dialect.IgnoresCase | Dialect.FollowsRefs,
    ];

    public IndexDefinition Definition => definition;

    public Field[] Fields { get; } =
        Array.ConvertAll(QueryParser.ReadFields(definition.Fields), each => each.In(Dialect.None, each.Reading));

    /// <summary>Each way in which a query can read the fields. The first is that of 0.4.0.</summary>
    public EntryFields[] Variants => field ??= [.. Dialects.SelectMany(VariantsIn)];

    /// <summary>The fields in all variants at once; null if their paths rule that out.</summary>
    public CommonField[]? CommonFields => field ??= CommonField.AllOf(Variants);

    /// <summary>Without those that always agree with another.</summary>
    private EntryFields[] Further =>
        field ??= [
            .. Variants
                .Skip(1)
                .Where(each =>
                    each.Dialect switch
                    {
                        Dialect.Typed => Array.Exists(Fields, one => one.HasDefault),
                        _ => each.NeedsWideIndex,
                    }
                ),
        ];

    private EntryFields[] AfterRelease040 => field ??= [.. Variants.Where(each => each.Dialect != Dialect.Of040)];

    /// <summary>The length of an entry's mark and its first fields.</summary>
    public static int LengthOf(ReadOnlySpan<byte> entry, int fields)
    {
        var at = 1;
        for (var i = 0; i < fields; i++)
            at += SortKey.LengthOf(entry[at..]);
        return at;
    }

    /// <summary>Fields as a definition has them.</summary>
    public static string Format(IEnumerable<Field> fields)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartArray();
            foreach (var each in fields)
                each.WriteTo(json);
            json.WriteEndArray();
        }

        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }

    /// <summary>Defaults do not count: an index finds the matches for any, and a class can change its own.</summary>
    public bool IsSameAs(IndexLayout other) =>
        definition.Prefix.SequenceEqual(other.Definition.Prefix)
        && definition.Suffix.SequenceEqual(other.Definition.Suffix)
        && Fields.Length == other.Fields.Length
        && Fields.Zip(other.Fields).All(pair => pair.First.ReadsLike(pair.Second));

    /// <summary>Whether it has all keys that begin and end so.</summary>
    public bool Covers(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> suffix) =>
        prefix.StartsWith(definition.Prefix) && suffix.EndsWith(definition.Suffix);

    /// <summary>The entries of a row, each once and in their order. A missing row has none.</summary>
    public byte[][] EntriesOf(ScanItem? row, EntrySet set) =>
        row is { } found ? EntriesOf(found.Key.Span, found.ContentType, found.Value.Span, set) : [];

    /// <inheritdoc cref="EntriesOf(ScanItem?, EntrySet)"/>
    /// <param name="onlyLenient">Whether to leave out the entries of a wide index.</param>
    public byte[][] EntriesOf(
        ReadOnlySpan<byte> key,
        string contentType,
        ReadOnlySpan<byte> value,
        EntrySet set,
        bool onlyLenient = false
    )
    {
        var isPlain = StoredJson.IsMediaType(contentType) && StoredJson.IsDocument(value);
        var entries = isPlain && !onlyLenient ? EntriesOf(key, value, isWide: set != EntrySet.Narrow) : [];
        if (set != EntrySet.Lenient)
            return entries;
        var json = JsonEncoding.ToUtf8(value);
        if (!isPlain && !StoredJson.IsDocument(json, StoredJson.MaxLenientDepth))
            return [];
        var lenient = LenientEntries.Of(AfterRelease040, key, json, isPlain);
        return lenient is [] ? entries : [.. entries, .. lenient];
    }

    /// <summary>The same without the lenient entries, for plain JSON that is known to be valid.</summary>
    public byte[][] EntriesOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isWide = true)
    {
        var document = new Document(value, followsRefs: isWide);
        var entries = Variants[0].EntriesOf(key, document);
        foreach (var variant in isWide ? Further : [])
        {
            if (variant.FollowsRefsInVain(document))
                continue;
            var more = variant.EntriesOf(key, document);
            if (!more.SequenceEqual(entries, ByteOrder.Instance))
                entries = [.. entries.Union(more, ByteOrder.Instance).Order(ByteOrder.Instance)];
        }

        // All entries of a key share a transaction, so the dialects together get no more than one could.
        return entries.Length > QueryLimits.MaxIndexedElements + 1
            ?
            [
                .. Variants[0]
                    .EntriesOf(key, document)
                    .Union(
                        [
                            [EntryMark, LongArray, .. key],
                        ],
                        ByteOrder.Instance
                    )
                    .Order(ByteOrder.Instance),
            ]
            : entries;
    }

    public ReadOnlyMemory<byte> KeyOf(ReadOnlyMemory<byte> entry) => entry[LengthOf(entry.Span, Fields.Length)..];

    /// <summary>A caseless field also serves its lowercase, which differs from it in a few rare letters.</summary>
    private IEnumerable<EntryFields> VariantsIn(Dialect dialect)
    {
        IEnumerable<Field[]> variants =
        [
            [],
        ];
        foreach (var each in Fields)
        {
            Reading[] readings = each.Reading == Reading.Caseless ? [each.Reading, Reading.Lowercase] : [each.Reading];
            variants = variants.SelectMany(earlier =>
                readings.Select(Field[] (reading) => [.. earlier, each.In(dialect, reading)])
            );
        }

        return variants.Select(fields => new EntryFields(fields));
    }
}
