using System.Runtime.CompilerServices;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Planning;

/// <summary>
/// Which empty ranges may give their intervals to the range after them, and the rows that do so. The catalog alone
/// decides that. Pure.
/// </summary>
internal static class MergeRules
{
    /// <summary>A keyspace may have thousands of them, and each empty range asks several times a second.</summary>
    private static readonly ConditionalWeakTable<KeyspaceDescriptor, byte[][]> FixedStarts = [];

    /// <summary>Returns the range that could take a range's interval now; null if the range must stay.</summary>
    public static RangeDescriptor? FindTaker(CatalogSnapshot snapshot, RangeId id)
    {
        // Cursors and backups know a keyspace by the id of its first range.
        if (
            snapshot.FindRange(id) is not { Start: [_, ..], End: { } end } range
            || snapshot.FindActive(range.Keyspace) is not { Keyspace.Family: KeyspaceFamily.Strong } map
            || SystemNames.HasOwnData(range.Keyspace)
            || IsFixedStart(map.Keyspace, end)
        )
            return null;
        var taker = map.Find(end);

        // A lost catalog may have given an older range this interval before. The keys from then must stay hidden.
        var mayHideKeys = snapshot.Catalog.SkippedFrom is [.., var skipped] && taker.Id.Value < skipped;
        return
            !mayHideKeys
            && IsSettled(snapshot, map, range)
            && IsSettled(snapshot, map, taker)
            && !IsNeeded(snapshot, map, range)
            ? taker
            : null;
    }

    /// <summary>
    /// The GC threshold from which an empty range may go. So the bound between the two lasts for a retention.
    /// </summary>
    public static Timestamp ThresholdFor(CatalogSnapshot snapshot, RangeDescriptor taker) =>
        Timestamp.Later(taker.SplitAt, snapshot.FindKeyspace(taker.Keyspace)!.Keyspace.CreatedAt).Next;

    /// <summary>Whether the keyspace's split keys, partitions or rules ask for a range at a key.</summary>
    public static bool IsFixedStart(KeyspaceDescriptor keyspace, byte[] key) =>
        Array.BinarySearch(FixedStarts.GetValue(keyspace, KeyspacePlacement.Starts), key, RuleCuts.KeyOrder) >= 0;

    /// <summary>
    /// Whether no change of the keyspace can give a bound up. A lost part of the catalog may have changed the split
    /// keys or the rules, so a recovery cannot rely on those.
    /// </summary>
    public static bool IsPermanentStart(KeyspaceDescriptor keyspace, byte[] key) =>
        (keyspace.Partitioning == KeyspacePartitioning.Hash || SystemNames.HasOwnData(keyspace.Name))
        && IsFixedStart(keyspace, key);

    /// <summary>
    /// The one write that gives a sealed range's interval to the range that follows it now. Nothing else serves those
    /// keys, so the rules of <see cref="FindTaker"/> do not count any more.
    /// </summary>
    /// <returns>No rows if the range has gone, or the next one may be logging a split.</returns>
    public static IEnumerable<MetaChange> RowsOf(CatalogSnapshot snapshot, RangeId id, RangeSeal seal)
    {
        if (
            snapshot.FindRange(id) is not { End: { } end } range
            || snapshot.FindKeyspace(range.Keyspace) is not { MayBeLed: true } map
        )
            yield break;
        var taker = map.Find(end);
        if (snapshot.FindSplit(taker.Id) is { IsDivided: false } && !MergingFaults.GrowWhileSplitting)
            yield break;

        RangeGrowth[] earlier = [.. new[] { range.Growth, taker.Growth }.OfType<RangeGrowth>()];
        var growth = new RangeGrowth(
            taker.Growth?.End ?? taker.Start,
            earlier.Select(each => each.EmptyFrom).Aggregate(seal.Threshold, Timestamp.Later),
            earlier.Select(each => each.SealedAt).Aggregate(seal.At, Timestamp.Later),
            taker.RingKey
        );
        yield return MetaChange.Delete(MetaRows.RangeKey(id));
        yield return MetaChange.Put(
            MetaRows.RangeKey(taker.Id),
            taker with
            {
                Start = range.Start,
                SplitAt = range.SplitAt,
                Generation = taker.Generation + 1,
                Growth = growth,
            }
        );

        // A split that began beside the seal. No leader has logged it, and none will come to give it up.
        if (snapshot.FindSplit(id) is not null)
            yield return MetaChange.Delete(MetaRows.SplitKey(id));
    }

    private static bool IsSettled(CatalogSnapshot snapshot, KeyspaceMap map, RangeDescriptor range) =>
        snapshot.FindSplit(range.Id) is null
        && snapshot.FindSplitInto(range.Id) is null
        && snapshot.FindMove(range.Id) is null
        && range.EarlierCopies is null
        && map.CutsInside(range) is []
        && !map.MissingBounds.Contains(range.Id);

    /// <summary>
    /// Whether a replica keeps the keys of another range, or a node may still list the lost writes of a predecessor.
    /// </summary>
    private static bool IsNeeded(CatalogSnapshot snapshot, KeyspaceMap map, RangeDescriptor range) =>
        range.AllReplicas.Any(replica => snapshot.FindDependents(replica.Id).Any())
        || map.Failovers.Any(failover =>
            failover.Unlisted is not []
            && snapshot.Successions.Any(row =>
                row.Failover == failover.Id && snapshot.FindSuccessor(row.Successor)?.Id == range.Id
            )
        );
}
