using GrainDb.Engine.Catalog;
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
/// How a node campaigns for the leadership of a range: with what it knows of the range and its keyspace, on the replica
/// that it has.
/// </summary>
internal sealed class LeaderCampaign(
    NodeOptions node,
    ReplicaHost host,
    LocalRanges local,
    MetaCache meta,
    SplitCatalog splits,
    LiveNodes live,
    DatabaseTime time
)
{
    /// <summary>How long after a handover only the heir campaigns, unless a node is asked to.</summary>
    public static readonly TimeSpan HeirsTurn = TimeSpan.FromMilliseconds(500);

    /// <param name="range">The range.</param>
    /// <param name="activation">The activation that the leadership is to end with; null for none.</param>
    public async Task<CampaignResult> RunAsync(RangeId range, IGrainContext? activation)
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
            var result = await RunAsync(descriptor, activation);
            if (
                result.Leader is not null
                || host.FindOpen(range)?.Replica.Bound is not { } bound
                || bound.Generation <= descriptor.Generation
            )
                return result;

            // The range was split. This node has not heard of it, or the last leader died before it could tell the meta
            // range.
            await splits.DivideAsync(range, CancellationToken.None);
            return meta.Find(range) is { } divided && divided.Generation > descriptor.Generation
                ? await RunAsync(divided, activation)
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

    private async Task<CampaignResult> RunAsync(RangeDescriptor descriptor, IGrainContext? activation)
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
        if (local.Find(descriptor.Id) is null && WhyNotByClock(descriptor, out var right) is { } off)
            return new()
            {
                Failure = Failure.NotApplied(ErrorCode.Unavailable, off),
                SuggestedLeader = right,
                Descriptor = descriptor,
            };
        if (activation is not null && await FindHeirAsync(descriptor.Id) is { } heir)
            return new()
            {
                Failure = Failure.NotApplied(
                    ErrorCode.Unavailable,
                    $"range {descriptor.Id} is being handed to node {heir}"
                ),
                SuggestedLeader = heir,
                Descriptor = descriptor,
            };
        var (leader, failure, suggested) = await host.LeadAsync(descriptor, partitioning, activation);

        // What is damaged here is whole elsewhere: only the last copy's damage is the caller's business.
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

    /// <summary>
    /// The other node to which the range has just been handed. A call that still knows the old place activates the
    /// range's grain at the old leader, which needs no message to learn that the lease is free, and would win against
    /// the heir.
    /// </summary>
    private async Task<string?> FindHeirAsync(RangeId range)
    {
        await host.AttemptEndedAsync(range, HeirsTurn); // the handover may be under way
        return
            host.FindOpen(range) is { ExpectsLeader: false, Heir: { Length: > 0 } heir } replica
            && replica.LeaseOverFor < HeirsTurn
            && heir != node.Name
            && live.Find(heir) is not null
            ? heir
            : null;
    }

    /// <param name="descriptor">The range.</param>
    /// <param name="right">The node that should lead instead; null when there is none.</param>
    private string? WhyNotByClock(RangeDescriptor descriptor, out string? right)
    {
        right = null;
        if (!time.IsSettled)
            return $"node {node.Name} has not compared its clock with the other nodes' yet";
        if (!live.HasWrongClock(node.Name) || live.FirstToLead(descriptor.Nodes) is not { } other || other == node.Name)
            return null;
        right = other;
        return $"the clock of node {node.Name} is off";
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
