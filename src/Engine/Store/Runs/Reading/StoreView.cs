using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Recovery;

namespace GrainDb.Engine.Runs;

/// <summary>
/// A store with runs as it was at one moment. Open it under the gate, and read it outside: all reads block. Flushes,
/// merges, splits and thresholds do not change it, because nothing is ever removed from a table above runs. It may show
/// versions that were applied later.
/// </summary>
/// <param name="layers">The immutable layers.</param>
/// <param name="table">The active table; null to leave it out.</param>
/// <param name="threshold">The store's GC threshold.</param>
internal sealed partial class StoreView(Layers layers, MvccStore? table, Timestamp threshold)
    : IVersionWalks,
        IDisposable
{
    private readonly RunHold _hold = layers.Directory.Hold(layers.Runs);
    private readonly long? _watch = table?.EmptyIntervals.Watch();

    public Layers Layers => layers;

    public Timestamp Threshold => threshold;

    /// <summary>The active table had no older version when the view was opened.</summary>
    public Timestamp OldestInTable { get; } = table?.Oldest ?? Timestamp.Max;

    private Lock Gate => layers.Directory.Gate;

    public VersionWalk NewWalk(ReadMode mode, Func<VersionSummary, bool>? isWanted = null) =>
        layers.NewWalk(mode, isWanted, above: NewTableCursor());

    /// <summary>A walk that tells of each damaged block, and goes on behind it.</summary>
    public VersionWalk NewWalkPastDamage(Action<KeyGap> skipped) =>
        layers.NewWalk(ReadMode.PastCache, skipped: skipped, above: NewTableCursor());

    /// <summary>
    /// The newest version up to a timestamp, which may be a tombstone. Its timestamp is zero if there is none.
    /// </summary>
    public MvccVersion Find(ReadOnlySpan<byte> key, Timestamp at, bool withValue)
    {
        var newest = default(MvccVersion);
        if (table is not null)
        {
            lock (Gate)
                newest = table.FindUpTo(key, at);
        }

        layers.TryFind(key, at, withValue, ReadMode.ThroughCache, ref newest);
        return newest;
    }

    /// <summary>The copy keeps no block in memory.</summary>
    public MvccVersion? Get(ReadOnlySpan<byte> key, Timestamp at)
    {
        ThrowIfCollected(at);
        return Find(key, at, withValue: true) is { Timestamp.IsZero: false } version && version.IsLiveAt(at)
            ? version with
            {
                Value = version.Value.ToArray(),
            }
            : null;
    }

    public MvccScanResult Scan(ScanSlice slice, IRowSink? sink)
    {
        ThrowIfCollected(slice.At);
        if (table is null)
            return ScanUnchecked(slice, sink);
        var finder = new DeadKeyFinder(table.EmptyIntervals.MinKeys, slice.IsReverse);
        var parts = PartsToRead(new(slice.Start, slice.End), slice.At);
        var result = SkippingScans.Scan(slice with { Finder = finder }, parts, finder, part =>
            ScanUnchecked(part, sink)
        );
        if (finder.Found is { } found)
        {
            lock (Gate)
                table.EmptyIntervals.Learn(found, slice.At, _watch);
        }

        return result;
    }

    /// <summary>
    /// For a caller who checks the threshold later. It skips no keys. Much garbage on the way makes its removal due.
    /// </summary>
    public MvccScanResult ScanUnchecked(ScanSlice slice, IRowSink? sink)
    {
        using var walk = NewWalk(slice.IsOfLongScan ? ReadMode.CacheIfRepeated : ReadMode.ThroughCache);
        var result = VersionScans.Scan(walk, slice, sink, threshold, out var garbage);
        if (garbage >= SlowScans.LeastSteps)
            layers.Directory.Garbage.Scans.Note(
                slice.IsReverse
                    ? new(result.ResumeKey ?? slice.Start, slice.End)
                    : new(slice.Start, result.ResumeKey ?? slice.End),
                garbage
            );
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
        var rows = new List<MvccRow>();
        using var cursor = NewWalk(ReadMode.ThroughCache, part => part.Newest > after && part.Oldest <= upTo);
        foreach (var (from, to) in PartsToRead(new(start, end), after).TakeWhile(_ => rows.Count < limit))
        {
            for (cursor.Seek(from, upTo); rows.Count < limit && cursor.IsBefore(to); cursor.Next())
            {
                if (cursor.Timestamp <= after || cursor.Timestamp > upTo)
                    continue;
                var origin = withOrigins ? StoredValue.HeadOf(cursor.ReadValue()).ToArray() : default;
                rows.Add(new(cursor.Key.ToArray(), cursor.Head with { Value = origin }));
            }
        }

        return rows;
    }

    public void Dispose() => _hold.Dispose();

    private static ChangeCursor PlaceOf(VersionCursor cursor) => new(cursor.Key.ToArray(), cursor.Timestamp);

    private TableCursor? NewTableCursor() => table is null ? null : new(table, Gate);

    private List<KeySpan> PartsToRead(KeySpan keys, Timestamp at)
    {
        lock (Gate)
            return table?.EmptyIntervals.Subtract(keys, at) ?? [keys];
    }

    private void ThrowIfCollected(Timestamp at)
    {
        if (at < threshold)
            throw new InvalidOperationException($"timestamp {at} is below the GC threshold {threshold}");
    }
}
