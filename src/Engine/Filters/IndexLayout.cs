using System.Buffers;
using System.Text;
using System.Text.Json;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Filters;

/// <summary>The entries that an index has for a value (docs/formats/indexes.md).</summary>
internal sealed class IndexLayout(IndexDefinition definition)
{
    /// <summary>The first byte of all entries.</summary>
    public const byte EntryMark = 1;

    /// <summary>Stands in an entry for all elements of an array that is too long. No sort key begins so.</summary>
    public const byte LongArray = 0;

    private const int FieldBytes = QueryLimits.EntryFieldLength + SortKey.Overhead;

    public IndexDefinition Definition => definition;

    public Field[] Fields { get; } = QueryParser.ReadFields(definition.Fields);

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

    public bool IsSameAs(IndexLayout other) =>
        definition.Prefix.SequenceEqual(other.Definition.Prefix)
        && definition.Suffix.SequenceEqual(other.Definition.Suffix)
        && Fields.Length == other.Fields.Length
        && Fields.Zip(other.Fields).All(pair => pair.First.IsSameAs(pair.Second));

    /// <summary>Whether it has all keys that begin and end so.</summary>
    public bool Covers(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> suffix) =>
        prefix.StartsWith(definition.Prefix) && suffix.EndsWith(definition.Suffix);

    /// <summary>The entries of a row, each once and in their order. A missing row has none.</summary>
    public byte[][] EntriesOf(ScanItem? row) =>
        row is { } found && Condition.Always.Matches(found.ContentType, found.Value.Span)
            ? EntriesOf(found.Key.Span, found.Value.Span)
            : [];

    /// <summary>The same for a document that is known to be valid.</summary>
    public byte[][] EntriesOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> document)
    {
        if (Fields is [{ Path.HasStar: true } list])
            return EntriesOfElements(list, key, list.Path.Find(document));
        Span<byte> values = stackalloc byte[Fields.Length * FieldBytes];
        var length = 0;
        foreach (var each in Fields)
            length += each.WriteKey(each.Path.Find(document), QueryLimits.EntryFieldLength, values[length..]);
        return
        [
            [EntryMark, .. values[..length], .. key],
        ];
    }

    public ReadOnlyMemory<byte> KeyOf(ReadOnlyMemory<byte> entry)
    {
        var at = 1;
        for (var i = 0; i < Fields.Length; i++)
            at += SortKey.LengthOf(entry.Span[at..]);
        return entry[at..];
    }

    private static byte[][] EntriesOfElements(Field list, ReadOnlySpan<byte> key, ReadOnlySpan<byte> array)
    {
        Span<byte> value = stackalloc byte[FieldBytes];
        var entries = new SortedSet<byte[]>(ByteOrder.Instance);
        for (int at = 0, count = 1; JsonWalk.TryNextElement(array, ref at, out var element); count++)
        {
            if (count > QueryLimits.MaxIndexedElements)
                return
                [
                    [EntryMark, LongArray, .. key],
                ];
            var length = list.WriteKey(list.Path.FindIn(element), QueryLimits.EntryFieldLength, value);
            entries.Add([EntryMark, .. value[..length], .. key]);
        }

        return [.. entries];
    }
}
