using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Keys;

/// <summary>
/// Lies between the registration of a unique rule and the scan of its verification. A leader admits puts by its node's
/// view of the catalog (<see cref="UniqueAdmission"/>), and an admitted put can take effect much later. The scan would
/// miss that key, whose value another one could then take.
/// <list type="number">
/// <item>Every node that can lead reads the catalog, and then tells its clock. No further put is admitted.</item>
/// <item>Each range commits its records up to the highest of these clocks, and those of earlier leaders.</item>
/// <item>Each range waits for the decisions of the transactions that are prepared in these records.</item>
/// </list>
/// </summary>
internal sealed class UniqueBarrier(INodes nodes, RangeRouter router, HybridLogicalClock clock, TimeProvider time)
{
    /// <param name="view">Has the registration.</param>
    /// <param name="keyspace">The rule's keyspace.</param>
    /// <param name="prefix">The rule's keys.</param>
    /// <param name="budget">Of all steps.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    /// <exception cref="GrainDbException">A node or a range does not answer.</exception>
    public async Task PassAsync(
        CatalogSnapshot view,
        KeyspaceDescriptor keyspace,
        byte[] prefix,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        await nodes.RefreshMembershipAsync(cancellationToken);
        var clocks = await Task.WhenAll(FindPossibleLeaders(view, keyspace).Select(node => TellAsync(node, budget)))
            .WaitAsync(cancellationToken);
        var admitted = clocks.Append(clock.Now()).Max();

        // It goes by keys and not by ranges, because these can be split and merged meanwhile.
        var isHashed = keyspace.Partitioning == KeyspacePartitioning.Hash;
        var end = isHashed ? null : ScanQuery.EndOfPrefix(prefix);
        var next = isHashed ? [] : prefix;
        while (next is not null && (end is null || next.AsSpan().SequenceCompareTo(end.Value.Span) < 0))
            next = await DrainAsync(keyspace.Name, next, admitted, budget, cancellationToken);
    }

    /// <summary>
    /// A node that the membership counts as dead returns only by a restart, and leads nothing before it has read the
    /// catalog. But in a database with several regions it may only be cut off, or start from a copy of the catalog on
    /// its disk. There it must answer too if it votes for a range of the keyspace, until it is lost and others have
    /// got its replicas. Any other node, such as the old home after a forced failover, leads only after it has read a
    /// later catalog that makes it a voter.
    /// </summary>
    private IEnumerable<string> FindPossibleLeaders(CatalogSnapshot view, KeyspaceDescriptor keyspace)
    {
        var voters = view.FindKeyspace(keyspace.Name)!
            .Ranges.SelectMany(range => range.Nodes)
            .Except(view.Lost)
            .ToHashSet(StringComparer.Ordinal);
        return view
            .Members.Select(node => node.Name)
            .Where(node => nodes.IsUp(node) || (view.Regions.Count > 1 && voters.Contains(node)));
    }

    /// <summary>Returns the node's newest timestamp, after it has read the catalog.</summary>
    private async Task<Timestamp> TellAsync(string node, TimeBudget budget)
    {
        var silent = Failure.NotApplied(
            ErrorCode.Unavailable,
            $"node {node} does not respond, and must know a unique rule before that is verified"
        );
        try
        {
            if (!BarrierFaults.NodesUntold)
                await nodes.RefreshViewAsync(node).WaitAsync(budget.Left, time);
            return (await nodes.GetMetaKnowledgeAsync(node).WaitAsync(budget.Left, time)).Newest;
        }
        catch (Exception exception) when (exception is TimeoutException || nodes.IsCallFailure(exception))
        {
            throw new GrainDbException(silent);
        }
    }

    /// <summary>Takes the last two steps in the range of a routing key, and returns the end of that range.</summary>
    private async Task<byte[]?> DrainAsync(
        string keyspace,
        byte[] key,
        Timestamp admitted,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        byte[]? end = null;
        var failure = await router.RunAsync(RequestKind.Read, AttemptAsync, budget.Left, cancellationToken);
        return failure is null ? end : throw new GrainDbException(failure);

        async ValueTask<Failure?> AttemptAsync(CatalogSnapshot view)
        {
            if (view.FindActive(keyspace)?.Find(key) is not { } range)
                return KeyRoute.NoKeyspace(keyspace);
            end = range.End;
            var leader = router.Leader(range.Id);
            if (await leader.RefreshAsync(new([], [], admitted, admitted, range.Generation)) is { } uncommitted)
                return uncommitted;

            // A dead leader's clock may have been ahead of all others. The present lies above its records too.
            var present = await leader.ReadAsync(new RangeRead(range.Start, Timestamp.Zero, range.Generation));
            if (present.Failure is not null || BarrierFaults.IntentsIgnored)
                return present.Failure;
            var at = Timestamp.Later(admitted, present.ReadTimestamp);
            return await leader.RefreshAsync(new([], [new RoutingInterval(key, end)], at, at, range.Generation));
        }
    }
}
