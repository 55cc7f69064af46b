using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Ranges;

/// <summary>
/// Starts every campaign of this node, if the catalog and the <see cref="CampaignGate"/> allow it.
/// </summary>
internal sealed class LeaderCampaign(
    NodeOptions node,
    ReplicaHost host,
    MetaCache meta,
    SplitCatalog splits,
    LiveNodes live,
    RangeObserver observer,
    ControlOptions options,
    DatabaseTime time
)
{
    /// <param name="range">The range.</param>
    /// <param name="reason">Why, for the log.</param>
    /// <param name="activation">The activation that the leadership is to end with; null for none.</param>
    public async Task<CampaignResult> RunAsync(RangeId range, ElectionReason reason, IGrainContext? activation)
    {
        try
        {
            var descriptor = meta.Find(range) ?? (await meta.RefreshAsync(CancellationToken.None)).FindRange(range);
            if (descriptor?.On(node.Name) is null)
                return new()
                {
                    Failure = Failure.NotApplied(
                        ErrorCode.RangeMoved,
                        $"range {range} has no replica on node {node.Name}"
                    ),
                    Descriptor = descriptor,
                };
            var result = await RunAsync(descriptor, reason, activation);
            if (
                result.Leader is not null
                || host.FindOpen(range)?.Replica.Bound is not { } bound
                || bound.Generation <= descriptor.Generation
            )
                return result;

            // The range was split. This node has not heard of it, or the last leader died before it could tell the
            // catalog.
            await splits.DivideAsync(range, CancellationToken.None);
            return meta.Find(range) is { } divided && divided.Generation > descriptor.Generation
                ? await RunAsync(divided, reason, activation)
                : result;
        }
        catch (Exception exception)
        {
            return new()
            {
                Failure = Failure.NotApplied(
                    ErrorCode.Unavailable,
                    $"range {range} cannot be led now: {exception.AsDetail()}"
                ),
            };
        }
    }

    /// <summary>The keyspace of a range that may be led.</summary>
    private static KeyspaceMap? FindLed(MetaSnapshot? snapshot, RangeDescriptor descriptor) =>
        snapshot?.FindKeyspace(descriptor.Keyspace) is { MayBeLed: true } map ? map : null;

    private async Task<CampaignResult> RunAsync(
        RangeDescriptor descriptor,
        ElectionReason reason,
        IGrainContext? activation
    )
    {
        var partitioning = KeyspacePartitioning.Range;
        if (descriptor.Id != RangeId.Meta)
        {
            if (
                (
                    FindLed(meta.Current, descriptor)
                    ?? FindLed(await meta.RefreshAsync(CancellationToken.None), descriptor)
                )
                is not { } map
            )
                return new()
                {
                    Failure = Failure.NotApplied(
                        ErrorCode.RangeMoved,
                        $"keyspace '{descriptor.Keyspace}' is not active"
                    ),
                };
            if (map.Keyspace.Family == KeyspaceFamily.Eventual)
                return new()
                {
                    Failure = Failure.NotApplied(
                        ErrorCode.UnsupportedForFamily,
                        $"keyspace '{descriptor.Keyspace}' is eventual: nobody leads its ranges"
                    ),
                };
            partitioning = map.Keyspace.Partitioning;
        }

        if (live.FindCutOff(descriptor) is { } region)
            return new()
            {
                Failure = Failure.NotApplied(
                    ErrorCode.Unavailable,
                    $"range {descriptor.Id} has no majority without region {region}"
                ),
            };
        if (activation is not null)
            await host.AttemptEndedAsync(descriptor.Id, options.TransferGrace); // a handover may be under way
        var facts = observer.Observe(descriptor.Id, host.FindSlot(descriptor.Id)?.Leader);
        var refusal = time.IsSettled
            ? CampaignGate.Check(facts, isChosen: activation is null, options)
            : new($"node {node.Name} has not compared its clock with the other nodes' yet", Instead: null);
        if (refusal is not null)
            return new()
            {
                Failure = Failure.NotApplied(ErrorCode.Unavailable, $"range {descriptor.Id}: {refusal.Reason}"),
                SuggestedLeader = refusal.Instead,
                Descriptor = descriptor,
            };

        var (leader, failure, suggested) = await host.LeadAsync(descriptor, partitioning, reason, activation);

        // Report corruption only if the range has no other replica.
        if (failure?.Code == ErrorCode.Corruption && descriptor.Replicas.Length > 1)
            failure = Failure.NotApplied(ErrorCode.Unavailable, failure.Detail);
        return new()
        {
            Leader = leader,
            Failure = failure,
            SuggestedLeader = suggested,
            Descriptor = descriptor,
        };
    }
}

/// <summary>How it ended: a leader, or why there is none.</summary>
internal sealed record CampaignResult
{
    public RangeLeader? Leader { get; init; }

    public Failure? Failure { get; init; }

    /// <summary>The node that should lead instead; null when none is known.</summary>
    public string? SuggestedLeader { get; init; }

    /// <summary>The range, if another of its nodes may be able to lead it.</summary>
    public RangeDescriptor? Descriptor { get; init; }
}
