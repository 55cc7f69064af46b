using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Runs;

/// <summary>The walks of a store that is wholly in memory.</summary>
internal sealed class TableWalks(MvccStore table) : IVersionWalks
{
    public MvccVersion? Get(ReadOnlySpan<byte> key, Timestamp at) =>
        table.TryGet(key, at, out var version) ? version : null;

    public MvccScanResult Scan(ScanSlice slice, List<MvccRow> into) =>
        table.Scan(
            slice.Start,
            slice.End,
            slice.End is not null,
            slice.At,
            slice.Limit,
            slice.MaxBytes,
            slice.IsReverse,
            slice.IsKeysOnly,
            into
        );

    public List<MvccRow> Between(
        byte[] start,
        byte[]? end,
        Timestamp after,
        Timestamp upTo,
        int limit,
        bool withOrigins
    )
    {
        var rows = new List<MvccRow>();
        table.Changes(start, end, end is not null, after, upTo, limit, rows);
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
