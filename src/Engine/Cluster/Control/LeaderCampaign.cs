using GrainDb.Engine.Catalog;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Control;

/// <summary>Starts every campaign of this node, if the catalog and the <see cref="CampaignGate"/> allow it.</summary>
internal sealed class LeaderCampaign(
    INodes nodes,
    ILeaderHost host,
    ICatalog catalog,
    SplitCatalog splits,
    RangeObserver observer,
    HybridLogicalClock clock,
    ControlOptions options,
    TimeProvider time
)
{
    /// <returns>Why this node does not lead; null if it does.</returns>
    public async Task<Failure?> RunAsync(RangeId range, ElectionReason reason)
    {
        // A leader that has ended, as after a split, stays listed for a moment.
        if (host.FindLeader(range) is { Ended.IsCompleted: false })
            return null;
        try
        {
            // The caller may know sooner that the range has moved here. The catalog cannot be asked about itself.
            if (range != RangeId.Meta && !MayBeLedHere(catalog.Find(range)))
                await catalog.RefreshAsync(CancellationToken.None);
            if (catalog.Find(range) is not { } descriptor || descriptor.On(nodes.Self) is null)
                return Failure.NotApplied(ErrorCode.RangeMoved, $"range {range} has no replica on node {nodes.Self}");
            var failure = await RunAsync(descriptor, reason);
            var applied = host.FindOpen(range)?.Replica.Bound?.Generation ?? 0;
            if (failure is null || applied <= descriptor.Generation)
                return failure;

            // The range was split. This node has not heard of it, or the last leader died before it could tell the
            // catalog.
            await splits.DivideAsync(range, applied, CancellationToken.None);
            return catalog.Find(range) is { } divided && divided.Generation > descriptor.Generation
                ? await RunAsync(divided, reason)
                : failure;
        }
        catch (Exception exception)
        {
            return Unavailable($"range {range} cannot be led now: {exception.AsDetail()}");
        }
    }

    private static Failure Unavailable(string detail) => Failure.NotApplied(ErrorCode.Unavailable, detail);

    private bool MayBeLedHere(RangeDescriptor? range) =>
        range?.On(nodes.Self) is not null && catalog.Current?.FindKeyspace(range.Keyspace) is { MayBeLed: true };

    private async Task<Failure?> RunAsync(RangeDescriptor range, ElectionReason reason)
    {
        var map = catalog.Current?.FindKeyspace(range.Keyspace);
        if (range.Id != RangeId.Meta && map is not { MayBeLed: true })
            return Failure.NotApplied(ErrorCode.RangeMoved, $"keyspace '{range.Keyspace}' is not active");
        if (map is { Keyspace.Family: KeyspaceFamily.Eventual })
            return Failure.NotApplied(
                ErrorCode.UnsupportedForFamily,
                $"keyspace '{range.Keyspace}' is eventual: nobody leads its ranges"
            );
        if (nodes.FindCutOff(range) is { } region)
            return Unavailable($"range {range.Id} has no majority without region {region}");

        if (catalog.Current is null && await IsRecoveredElsewhereAsync(range))
            return Unavailable($"the catalog was recovered without node {nodes.Self}");
        await host.AttemptEndedAsync(range.Id, options.TransferGrace); // a handover may be under way
        var refusal = clock.IsSettled
            ? CampaignGate.Check(observer.Observe(range.Id, host.FindContender(range.Id)), reason, options)
            : $"node {nodes.Self} has not compared its clock with the other nodes' yet";
        if (refusal is not null)
            return Unavailable($"range {range.Id}: {refusal}");

        var failure = await host.LeadAsync(range, map?.Keyspace.Partitioning ?? KeyspacePartitioning.Range, reason);
        // Report corruption only if the range has no other replica.
        return failure?.Code == ErrorCode.Corruption && range.Replicas.Length > 1
            ? Unavailable(failure.Detail)
            : failure;
    }

    /// <summary>
    /// Lost nodes that return may be a majority of the old catalog. So a starting node asks the others.
    /// </summary>
    private async Task<bool> IsRecoveredElsewhereAsync(RangeDescriptor catalogRange)
    {
        var answers = await Task.WhenAll(
            nodes
                .Health.Up.Where(node => node != nodes.Self)
                .Select(node =>
                    nodes.GetMetaKnowledgeAsync(node).OrDefaultAsync(options.LeaderWait, time, CancellationToken.None)
                )
        );
        return Array.Exists(answers, answer => answer?.MetaRange.Generation > catalogRange.Generation);
    }
}
