using System.Collections.Concurrent;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Failover;
using GrainDb.Engine.Replication;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Failover;

/// <summary>
/// The last uses of a replica whose range was failed over. The caller has stopped the replica. They block, so call them
/// on the thread pool.
/// </summary>
internal sealed class ReplacedReplicas(
    NodeOptions node,
    NodeStorage storage,
    IncomingCopies copies,
    ReplicaHost host,
    IGrainFactory grains,
    LostWriteStore lost,
    ILogger<ReplacedReplicas> logger
)
{
    private readonly ConcurrentDictionary<RangeId, bool> _filled = new();
    private readonly ConcurrentDictionary<RangeId, bool> _listed = new();

    /// <summary>
    /// Whether the old replicas may be the only complete copies: the range that took their place does not have its
    /// replicas yet.
    /// </summary>
    public static bool MustKeep(MetaSnapshot snapshot, RangeId range) =>
        snapshot.FindSuccessor(range) is { } successor
        && snapshot.FindActive(successor.Keyspace) is not null
        && snapshot.FindMove(successor.Id) is { IsReached: false };

    /// <summary>The same, or this node's replica is the only copy that its region has of a successor's keys.</summary>
    public bool MustKeepHere(MetaSnapshot snapshot, RangeId range) =>
        MustKeep(snapshot, range) || (storage.FindReplica(range) is { } here && snapshot.FindDependents(here.Id).Any());

    /// <summary>
    /// The ranges whose lost writes a replaced replica may have: its own, and those that were split off it and failed
    /// over with it. No replica of these may have been filled yet.
    /// </summary>
    public static IEnumerable<RangeDescriptor> FindListed(
        MetaSnapshot snapshot,
        SuccessionRow succession,
        Guid replica,
        bool hasUnfinishedSplit
    ) =>
        snapshot
            .Successions.Where(other => other.Failover == succession.Failover)
            .Select(other => other.Range)
            .Where(range =>
                range.Id == succession.Range.Id
                || (hasUnfinishedSplit && range.Keyspace == succession.Range.Keyspace)
                || Array.Exists(range.EarlierCopies ?? [], copy => copy.Replica.Id == replica)
            );

    /// <summary>Whether this node has stored the lost writes of its replica since it started.</summary>
    public bool IsListed(SuccessionRow succession) => _listed.ContainsKey(succession.Range.Id);

    /// <summary>Whether the successor may still need this node's replica.</summary>
    public bool MustFill(SuccessionRow succession) =>
        succession.Source.Node == node.Name
        && storage.FindReplica(succession.Holder)?.Id == succession.Source.Id
        && !_filled.ContainsKey(succession.Range.Id);

    public async Task FillSuccessorAsync(
        MetaSnapshot snapshot,
        SuccessionRow succession,
        CancellationToken cancellationToken
    )
    {
        // A successor without its first voter was led, so it was filled.
        var first = new ReplicaDescriptor(node.Name, succession.First);
        if (snapshot.FindRange(succession.Successor)?.On(node.Name) == first)
        {
            var planned = new PlannedReplica(succession.Successor, first.Id, new RangeConfiguration([first], []))
            {
                IsUnfilled = true,
            };
            if (storage.CreateReplicas(new ReplicaCreation(storage.Identity.Incarnation, [planned])) is { } refused)
                throw new GrainDbException(refused);
            if (await OpenAsync(succession.Successor, first.Id) is { IsUnfilled: true } successor)
            {
                var failover = snapshot.FindFailover(succession.Failover);
                var cut = new RangeCut(succession.Range, succession.Applied, failover.UpTo, failover.SwitchedAt);
                var source = await OpenAsync(succession.Holder, succession.Source.Id);
                source.Load();
                var bytes = source.Replica.MeasureCopy(succession.Range.Start, succession.Range.End);
                if (copies.Reserve(new RoomRequest(succession.Successor, bytes, succession.Successor)) is { } noRoom)
                    throw new GrainDbException(noRoom);
                if (!cut.TryFill(successor, source, cancellationToken))
                    return;
                copies.Finish(succession.Successor);
                FailoverLog.Filled(logger, succession.Successor, succession.Range.Id, failover.UpTo);
            }

            grains.AskToCampaignAsync(succession.Successor, node.Name, ElectionReason.Failover).Ignore();
        }

        _filled[succession.Range.Id] = true;
    }

    /// <summary>
    /// Every replica lists what it has, so the list has each write that a majority acknowledged. A damaged replica
    /// keeps its files.
    /// </summary>
    public async Task ListAsync(MetaSnapshot snapshot, SuccessionRow succession, CancellationToken cancellationToken)
    {
        var range = succession.Range;
        if (
            storage.FindReplica(range.Id) is { IsOpened: true } entry
            && snapshot.FindSuccessor(range.Id) is not null
            && snapshot.FindActive(range.Keyspace) is { Keyspace: var keyspace }
        )
        {
            // Ends appends that began before the replica was stopped.
            await host.UnloadAsync(range.Id, cancellationToken);
            var replica = await OpenAsync(range.Id, entry.Id);
            LaterWrites.ApplyWholeLog(replica);
            var failover = snapshot.FindFailover(succession.Failover);
            var commits = LaterWrites.FindUnsettled(replica.Replica, failover.UpTo);
            await lost.AddCommitsAsync(failover, commits, cancellationToken);
            var listed = await lost.AddAsync(
                failover,
                keyspace,
                FindListed(snapshot, succession, entry.Id, replica.Replica.UnfinishedSplit is not null)
                    .SelectMany(part => LaterWrites.Find(replica.Replica, part, keyspace.Partitioning, failover.UpTo)),
                cancellationToken
            );
            if (listed > 0)
                FailoverLog.Listed(logger, range.Id, listed, range.Keyspace);
        }

        _listed[range.Id] = true;
    }

    public async Task DeleteAsync(RangeId range)
    {
        await host.ForgetRangeAsync(range);
        _filled.TryRemove(range, out _);
        _listed.TryRemove(range, out _);
    }

    private async Task<ReplicaAcceptor> OpenAsync(RangeId range, Guid replica) =>
        (await host.FindAsync(range, replica, byLeader: false)).Acceptor
        ?? throw new IOException($"the replica of range {range} cannot be opened");
}
