using System.Buffers.Text;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Filters;

/// <summary>
/// The count and the sum of each group. Without a field for groups, all rows are in that of null. A page ends before
/// one group too many, and before a sum would overflow.
/// </summary>
internal sealed class GroupSums(Field? groupBy, Field? summed) : Digest
{
    private readonly Dictionary<byte[], Totals>.AlternateLookup<ReadOnlySpan<byte>> _groups = new Dictionary<
        byte[],
        Totals
    >(ByteOrder.Instance).GetAlternateLookup<ReadOnlySpan<byte>>();
    private readonly bool _followsRefs = groupBy is { FollowsRefs: true } || summed is { FollowsRefs: true };
    private byte[] _key = [SortKey.Null];
    private int _length = 1,
        _bytes;
    private Totals _row = new(Count: 1, Sum: 0, Skipped: 0);

    public override int Walks => 2;

    public override bool IsFull => _groups.Dictionary.Count >= QueryLimits.MaxGroups;

    public override bool Consider(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var document = new Document(value, _followsRefs);
        if (groupBy is not null)
        {
            var found = groupBy.Path.Find(document, document.Root);
            var length = groupBy.WholeLength(found);
            if (_key.Length < length + SortKey.Overhead)
                _key = new byte[Math.Max(length + SortKey.Overhead, 2 * _key.Length)];
            _length = groupBy.WriteKey(found, length, _key);
        }

        if (summed is not null)
            _row = NumberOf(summed, summed.Path.Find(document, document.Root)) is { } number
                ? new(Count: 1, number, Skipped: 0)
                : new(Count: 1, Sum: 0, Skipped: 1);
        return true;
    }

    public override bool TryKeep()
    {
        var key = _key.AsSpan(0, _length);
        ref var group = ref CollectionsMarshal.GetValueRefOrNullRef(_groups, (ReadOnlySpan<byte>)key);
        if (!Unsafe.IsNullRef(ref group))
            return TryAdd(ref group, _row);
        return TryMakeRoom(groups: 1, key.Length) && _groups.TryAdd(key, _row);
    }

    public override bool TryMerge(IReadOnlyList<DigestRow> rows)
    {
        var (merged, groups, bytes) = (new Totals[rows.Count], 0, 0);
        foreach (var (place, row) in rows.Index())
        {
            if (!_groups.Dictionary.TryGetValue(row.SortKey, out merged[place]))
                (groups, bytes) = (groups + 1, bytes + row.SortKey.Length);
            if (!TryAdd(ref merged[place], row.Totals))
                return false;
        }

        if (!TryMakeRoom(groups, bytes))
            return false;
        foreach (var (row, totals) in rows.Zip(merged))
            _groups.Dictionary[row.SortKey] = totals;
        return true;
    }

    public override DigestRow[] ToRows() =>
        [
            .. _groups
                .Dictionary.OrderBy(each => each.Key, ByteOrder.Instance)
                .Select(each => new DigestRow(each.Key) { Totals = each.Value }),
        ];

    private static decimal? NumberOf(Field field, Finding found)
    {
        if (field.Reading == Reading.Count && found.Json is not ([] or [(byte)'n', ..]))
            return field.Count(found.Json);
        var json = field.ValueOf(found);

        // Null adds nothing in C#, so a skipped value tells a typed caller that its sum is incomplete.
        if (field.Path.Dialect.HasFlag(Dialect.Typed) && (json is [] or [(byte)'n', ..]))
            return 0;
        return Utf8Parser.TryParse(json, out long whole, out var length) && length == json.Length ? whole
            : decimal.TryParse(json, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number
            : null;
    }

    private static bool TryAdd(ref Totals totals, Totals more)
    {
        try
        {
            totals = new(totals.Count + more.Count, totals.Sum + more.Sum, totals.Skipped + more.Skipped);
            return true;
        }
        catch (OverflowException)
        {
            return false;
        }
    }

    /// <summary>An empty page has room for anything, so that each page advances.</summary>
    private bool TryMakeRoom(int groups, int bytes)
    {
        var count = _groups.Dictionary.Count;
        if (count > 0 && (count + groups > QueryLimits.MaxGroups || _bytes + bytes > KeyLimits.MaxScanPageBytes))
            return false;
        _bytes += bytes;
        return true;
    }
}
