using System.Text.Json;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Filters;

/// <summary>
/// The <c>ranks</c> of a field of an order: texts that are sorted as numbers, as the names of an enum are. All other
/// values keep their place.
/// </summary>
internal sealed class Ranks
{
    /// <summary>The <see cref="SortKey"/> of each text, ascending, and that of its number.</summary>
    private readonly (byte[] Text, byte[] Number)[] _keys;

    private Ranks((byte[] Text, byte[] Number)[] keys) => _keys = keys;

    public IReadOnlyList<(byte[] Text, byte[] Number)> Keys => _keys;

    public static Ranks Read(QueryPart part)
    {
        if (part.Json.ValueKind != JsonValueKind.Object)
            throw part.Wrong("must be an object, such as {\"low\":0,\"high\":1}");
        if (part.Json.GetPropertyCount() is > QueryLimits.MaxRanks and var count)
            throw part.Wrong($"has {count} names; the limit is {QueryLimits.MaxRanks}");
        var keys = new SortedDictionary<byte[], byte[]>(ByteOrder.Instance);
        foreach (var member in part.Json.EnumerateObject())
        {
            // An entry cuts a longer text, and so could not tell it from others that begin alike.
            var name = QueryPart.QuotedNameOf(member);
            if (JsonWalk.Text(name).Length >= QueryLimits.EntryFieldLength)
                throw part.Wrong(
                    $"has a name of more than {QueryLimits.EntryFieldLength - 1} bytes, which is the limit"
                );
            if (member.Value.ValueKind != JsonValueKind.Number)
                throw part.Wrong("must have a number for each name");
            if (!keys.TryAdd(KeyOf(name), KeyOf((part with { Json = member.Value }).Raw)))
                throw part.Wrong("has a name twice");
        }

        return new([.. keys.Select(each => (each.Key, each.Value))]);

        static byte[] KeyOf(ReadOnlySpan<byte> json) => SortKey.Of(json, Reading.Value, QueryLimits.EntryFieldLength);
    }

    /// <summary>The sort key that stands for another; null if that keeps its place.</summary>
    public byte[]? Find(ReadOnlySpan<byte> key)
    {
        for (int low = 0, high = _keys.Length; low < high; )
        {
            var middle = (low + high) / 2;
            var order = key.SequenceCompareTo(_keys[middle].Text);
            if (order == 0)
                return _keys[middle].Number;
            (low, high) = order < 0 ? (low, middle) : (middle + 1, high);
        }

        return null;
    }
}
