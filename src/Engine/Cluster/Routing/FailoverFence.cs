using GrainDb.Engine.Catalog;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Routing;

/// <summary>
/// Keeps what a forced failover lost out of the ranges that stay: commits of the old home, and work that has read its
/// lost writes. Thread-safe.
/// </summary>
internal sealed class FailoverFence(string region, CatalogCache catalog, HybridLogicalClock clock)
{
    /// <summary>
    /// With an older view, a node shares no transactions with other regions. An election of the catalog takes much
    /// less.
    /// </summary>
    public static readonly TimeSpan MaxViewAge = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private volatile Seen? _seen;
    private volatile string? _actedOn;

    /// <summary>
    /// The newest failover, unless this node has acted on it; otherwise null. A node in any region may have coordinated
    /// a lost commit, but not one that has known of the failover since its start.
    /// </summary>
    public FailoverRow? FindUnanswered(CatalogSnapshot snapshot) =>
        snapshot.Failovers is [.., var last] && last.Id != _actedOn && last.Id != catalog.FailoverBeforeStart
            ? last
            : null;

    /// <summary>This node leads none of the old ranges any more, and has dropped their decisions.</summary>
    public void NoteActedOn(FailoverRow failover) => _actedOn = failover.Id;

    /// <summary>
    /// Returns the last timestamp at which this node may have routed by a view from before the newest failover; zero
    /// without failovers.
    /// </summary>
    public Timestamp Observe(CatalogSnapshot snapshot)
    {
        var switched = snapshot.Failovers is [.., var last] ? last.SwitchedAt : Timestamp.Zero;
        if (_seen is { } known && known.SwitchedAt >= switched)
            return known.LearnedAt;
        lock (_lock)
        {
            if (_seen is null || _seen.SwitchedAt < switched)
                _seen = new(switched, _seen is null ? switched : Timestamp.Later(switched, clock.Last));
            return _seen.LearnedAt;
        }
    }

    /// <summary>Why a transaction of this node must not go on: it may have read lost writes. Null if it may.</summary>
    public Failure? CheckTransaction(CatalogSnapshot snapshot, TransactionId transaction) =>
        !transaction.IsNone && transaction.Began <= Observe(snapshot) && !RoutingFaults.IgnoreFailover
            ? Failure.NotApplied(
                ErrorCode.TransactionConflict,
                $"transaction {transaction} began before a failover or recovery; try again"
            ) with
            {
                Conflict = ConflictReason.Aborted,
            }
            : null;

    /// <summary>Why a snapshot cannot be scanned: earlier pages may have shown lost writes. Null if it can.</summary>
    public Failure? CheckSnapshot(CatalogSnapshot snapshot, KeyspaceMap map, Timestamp asOf)
    {
        var learnedAt = Observe(snapshot);
        foreach (var failover in map.Failovers)
        {
            // The old home went on serving until it learned of the failover.
            var until =
                failover.Region == region && failover.Id == snapshot.Failovers[^1].Id ? learnedAt : failover.SwitchedAt;
            if (asOf > failover.UpTo && asOf <= until)
            {
                var detail =
                    $"a failover or recovery took the writes after {failover.UpTo} "
                    + $"from keyspace '{map.Keyspace.Name}', "
                    + $"so snapshot {asOf} is gone; start again";
                return Failure.NotApplied(ErrorCode.SnapshotTooOld, detail) with { GcThreshold = until.Next };
            }
        }

        return null;
    }

    /// <summary>
    /// Why this node must not have a range prepare, decide or resolve a transaction of several ranges now; null if it
    /// may.
    /// </summary>
    public Failure? CheckSharing(CatalogSnapshot snapshot, RangeDescriptor range)
    {
        if (!snapshot.HasReaders && snapshot.Failovers.Count == 0)
            return null;
        if (
            (catalog.Age <= MaxViewAge && FindUnanswered(snapshot) is null)
            || range.Nodes.All(name => snapshot.RegionOf(name) == region)
        )
            return null;
        var detail =
            $"range {range.Id} has voters in another region, "
            + "and this node must first learn from the catalog whether a region was failed over";
        return Failure.NotApplied(ErrorCode.RegionUnreachable, detail) with { RetryAfter = TimeSpan.FromSeconds(1) };
    }

    private sealed record Seen(Timestamp SwitchedAt, Timestamp LearnedAt);
}
