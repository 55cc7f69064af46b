using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// Prepares the replacement of a replica with a damaged run. It gives all that it can still read to a sound member,
/// because a write may be nowhere else. Without such a member it stays, and serves its other keys.
/// </summary>
internal sealed class Salvage(
    EventualReplica replica,
    IEventualTransport transport,
    PartitionConfiguration configuration,
    EventualOptions options
)
{
    /// <returns>Whether the replica may be replaced now.</returns>
    public async Task<bool> RunAsync(CancellationToken cancellationToken)
    {
        foreach (var member in configuration.Members.Where(member => member.Id != replica.Id))
        {
            if (await TryGiveAllAsync(member, cancellationToken))
                return true;
        }

        return false;
    }

    private async Task<bool> TryGiveAllAsync(ReplicaDescriptor member, CancellationToken cancellationToken)
    {
        if (!await TryGiveAsync(member, replica.Standing.Epoch, []))
            return false;
        for (var leaf = 0; leaf < MerkleTree.Leaves; leaf++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (!replica.IsLeafEmpty(leaf) && !await TryGiveLeafAsync(member, leaf))
                return false;
        }

        return await TryGiveAsync(member, replica.Standing.Epoch, []);
    }

    /// <summary>A leaf that is unreadable here must be readable there.</summary>
    private async Task<bool> TryGiveLeafAsync(ReplicaDescriptor member, int leaf)
    {
        var request = new LeafRequest(replica.Id, configuration.Version, leaf, null, int.MaxValue);
        var own = await replica.FetchAsync(() => replica.GetLeaf(request));
        var outcome = own.Outcome;
        for (
            var keys = Array.ConvertAll(own.Keys, entry => entry.Key);
            keys is not [] && outcome == EventualOutcome.Done;

        )
        {
            var states = await replica.FetchAsync(() =>
                replica.GetStates(new(replica.Id, configuration.Version, keys, options.MaxBatchBytes))
            );
            (outcome, keys) = (states.Outcome, keys[states.Items.Length..]);
            if (
                states.Items is not []
                && !await TryGiveAsync(member, states.Epoch, Array.FindAll(states.Items, item => !item.State.IsEmpty))
            )
                return false;
        }

        return outcome == EventualOutcome.Done
            || (
                outcome == EventualOutcome.Unable
                && await transport.GetLeafAsync(replica.Partition, member, request with { Replica = member.Id })
                    is { Outcome: EventualOutcome.Done }
            );
    }

    /// <summary>A damaged member says so in its detail. So two of them never rely on each other.</summary>
    private async Task<bool> TryGiveAsync(ReplicaDescriptor member, long epoch, KeyState[] states) =>
        transport.IsReachable(member.Node)
        && await transport.MergeAsync(replica.Partition, member, new(member.Id, configuration.Version, epoch, states))
            is { Outcome: EventualOutcome.Done, NeedsRepair: false, Detail: "" };
}
