using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Jobs.Moves;

/// <summary>Has nodes create the replicas that a leader wants to add, as voters or as readers.</summary>
internal sealed class NewReplicas(INodes nodes, ICatalog catalog, CopyRoom room, LeaderHandover handover)
{
    /// <summary>
    /// Prepares a replica on a node: the range's reader there, the unused one of an earlier attempt, or a new one.
    /// The node must have room for the copy.
    /// </summary>
    /// <param name="leader">The range's leader.</param>
    /// <param name="name">The node.</param>
    /// <param name="lost">The replica there that is to be replaced; null when the node has none.</param>
    /// <param name="isUnfilled">Whether a new one should wait for the replica beside it to fill it.</param>
    public async Task<ReplicaDescriptor> PrepareAsync(
        RangeLeader leader,
        string name,
        Guid? lost,
        bool isUnfilled = false
    )
    {
        var report = await nodes.ReportAsync(name);
        if (report.Replicas.FirstOrDefault(replica => replica.Range == leader.Range) is { } there)
        {
            // Never reuse a replica that is leaving: a request to delete it may be under way.
            var votes = there.Replica != lost && leader.Configuration.Contains(there.Replica);
            var hasLeft = (catalog.Current?.FindMove(leader.Range)?.Leaving ?? []).Any(left =>
                left.Id == there.Replica
            );
            var isLost = there.Replica == lost || leader.StateOf(there.Replica) == ReaderState.Lost;
            if (!isLost && !votes && !hasLeft && there.State != ReplicaState.Broken)
            {
                if (!leader.Readers.Any(reader => reader.Id == there.Replica))
                    await ReserveAsync(leader, name);
                return new ReplicaDescriptor(name, there.Replica);
            }

            if (!votes && await nodes.RemoveReplicaAsync(name, leader.Range, there.Replica, leader.Epoch) is { } kept)
            {
                await handover.RaiseEpochAsync(leader, CancellationToken.None);
                throw new InvalidOperationException(kept.Detail);
            }
        }

        await ReserveAsync(leader, name);
        var fresh = new ReplicaDescriptor(name, nodes.NewId());
        return
            await nodes.CreateReplicasAsync(
                name,
                new ReplicaCreation(
                    Guid.Parse(report.Incarnation),
                    [new PlannedReplica(leader.Range, fresh.Id, RangeConfiguration.Unknown) { IsUnfilled = isUnfilled }]
                )
            )
                is { } refused
            ? throw new InvalidOperationException(refused.Detail)
            : fresh;
    }

    private async Task ReserveAsync(RangeLeader leader, string name)
    {
        var request = new RoomRequest(leader.Range, ((ILoggedReplica)leader.Replica).Size.Bytes, Waiting: leader.Range);
        if (await room.ReserveAsync(name, request) is { } refused)
            throw new InvalidOperationException(refused.Detail);
    }
}
