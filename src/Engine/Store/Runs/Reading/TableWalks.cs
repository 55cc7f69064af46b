using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Runs;

/// <summary>The walks of a store that is wholly in memory.</summary>
internal sealed class TableWalks(MvccStore table) : IVersionWalks
{
    public MvccVersion? Get(ReadOnlySpan<byte> key, Timestamp at) =>
        table.TryGet(key, at, out var version) ? version : null;

    public MvccScanResult Scan(ScanSlice slice, List<MvccRow> into)
    {
        table.ThrowIfCollected(slice.At);
        var empty = table.EmptyIntervals;
        var finder = new DeadKeyFinder(empty.MinKeys, slice.IsReverse);
        var result = SkippingScans.Scan(slice, empty.Subtract(new(slice.Start, slice.End), slice.At), finder, part =>
            table.Scan(
                part.Start,
                part.End,
                part.End is not null,
                part.At,
                part.Limit,
                part.MaxBytes,
                part.IsReverse,
                part.IsKeysOnly,
                into,
                finder
            )
        );
        if (finder.Found is { } found)
            empty.Learn(found, slice.At, watch: null);
        return result;
    }

    public List<MvccRow> Between(
        byte[] start,
        byte[]? end,
        Timestamp after,
        Timestamp upTo,
        int limit,
        bool withOrigins
    )
    {
        table.ThrowIfCollected(after);
        var rows = new List<MvccRow>();
        foreach (var part in table.EmptyIntervals.Subtract(new(start, end), after))
        {
            if (rows.Count < limit)
                table.Changes(part.Start, part.End, part.End is not null, after, upTo, limit - rows.Count, rows);
        }

        return rows;
    }

    public void History(ReadOnlySpan<byte> key, Timestamp upTo, int limit, List<MvccVersion> into, bool changesOnly) =>
        table.History(key, upTo, limit, into, changesOnly);

    public ChangeCursor? Export(RangeExport request, byte[]? end, int maxBytes, List<MvccRow> into) =>
        table.Export(request, end, maxBytes, into);

    public ChangeCursor? Changes(ChangeCursor from, byte[]? end, ChangeSelection selection) =>
        table.Changes(from, end, end is not null, selection);

    public bool FillExpiries() => table.FillExpiries();
}
