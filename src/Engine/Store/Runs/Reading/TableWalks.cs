using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>The walks of a store that is wholly in memory. Create it under the gate.</summary>
/// <param name="table">The store.</param>
/// <param name="gate">
/// Null if the caller keeps the gate while it reads. Otherwise each read takes this gate for a moment, and the caller
/// must check afterwards that neither the collector nor a split has removed what it wanted to read.
/// </param>
internal sealed class TableWalks(MvccStore table, Lock? gate = null) : IVersionWalks
{
    private readonly Lock _gate = gate ?? new();
    private readonly long? _watch = gate is null ? null : table.EmptyIntervals.Watch();

    public Timestamp Threshold { get; } = table.GcThreshold;

    public MvccVersion? Get(ReadOnlySpan<byte> key, Timestamp at)
    {
        lock (_gate)
            return table.TryGet(key, at, out var version) ? version : null;
    }

    public VersionWalk NewWalk(ReadMode mode, Func<VersionSummary, bool>? isWanted = null)
    {
        lock (_gate)
            return new(isWanted?.Invoke(Layers.SummaryOf(table)) == false ? [] : [new TableCursor(table, _gate)]);
    }

    public MvccScanResult Scan(ScanSlice slice, IRowSink? sink)
    {
        var empty = table.EmptyIntervals;
        List<KeySpan> parts;
        lock (_gate)
        {
            table.ThrowIfCollected(slice.At);
            parts = empty.Subtract(new(slice.Start, slice.End), slice.At);
        }

        var finder = new DeadKeyFinder(empty.MinKeys, slice.IsReverse);
        var result = SkippingScans.Scan(slice with { Finder = finder }, parts, finder, part =>
            part.IsReverse ? ScanBackwards(part, sink) : ScanForwards(part, sink)
        );
        if (finder.Found is { } found)
        {
            lock (_gate)
                empty.Learn(found, slice.At, _watch);
        }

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
        using var scope = _gate.EnterScope();
        table.ThrowIfCollected(after);
        var rows = new List<MvccRow>();
        foreach (var part in table.EmptyIntervals.Subtract(new(start, end), after))
        {
            if (rows.Count < limit)
                table.Changes(part.Start, part.End, part.End is not null, after, upTo, limit - rows.Count, rows);
        }

        return rows;
    }

    public ChangeCursor? Changes(ChangeCursor from, byte[]? end, ChangeSelection selection)
    {
        lock (_gate)
            return table.Changes(from, end, end is not null, selection);
    }

    public bool FillExpiries()
    {
        lock (_gate)
            return table.FillExpiries();
    }

    private MvccScanResult ScanForwards(ScanSlice slice, IRowSink? sink)
    {
        // Behind its last row a scan looks for the resume key.
        var rows = Math.Min(slice.Limit, TableCursor.MostRows) + 1;
        using var walk = new VersionWalk([new TableCursor(table, _gate, rows) { Snapshot = slice.At }]);
        return VersionScans.Scan(walk, slice, sink, threshold: Timestamp.Zero, out _);
    }

    /// <summary>A walk would need two searches for each key, but the table's leaves are linked in both ways.</summary>
    private MvccScanResult ScanBackwards(ScanSlice slice, IRowSink? sink)
    {
        var rows = new List<MvccRow>(Math.Min(slice.Limit, TableCursor.MostRows));
        MvccScanResult result;
        lock (_gate)
        {
            result = table.ScanBackwards(
                new(slice.Start, slice.End),
                slice.At,
                slice.Limit,
                slice.MaxBytes,
                slice.IsKeysOnly || sink is null,
                rows,
                slice.Finder
            );
        }

        var refused = sink is null ? -1 : rows.FindIndex(row => !sink.TryTake(row, RowMemory.Table));
        if (refused < 0)
            return result;
        slice.Finder?.ForgetLastKeys();
        return result with { ResumeKey = slice.ResumeKeyAt(rows[refused].Key.Span), Rows = refused };
    }
}
