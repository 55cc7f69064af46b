using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Nodes;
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
    /// <returns>Whether the replica may be replaced now. It then takes no more writes.</returns>
    public async Task<bool> RunAsync(CancellationToken cancellationToken)
    {
        foreach (var member in configuration.Members.Where(member => member.Id != replica.Id))
        {
            if (!await TryGiveAsync(member, replica.Standing.Epoch, []))
                continue;
            var isGiven = false;
            try
            {
                isGiven = await replica.SealAsync(isSealed: true) && await TryGiveAllAsync(member, cancellationToken);
            }
            finally
            {
                await replica.SealAsync(isGiven);
            }

            if (isGiven)
                return true;
        }

        return false;
    }

    /// <summary>A leaf that is unreadable here must be readable there.</summary>
    private async Task<bool> TryGiveAllAsync(ReplicaDescriptor member, CancellationToken cancellationToken)
    {
        using var found = replica.ReadAround().GetEnumerator();
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var epoch = replica.Standing.Epoch;
            var (states, unreadable) = await replica.FetchAsync(() => NextPage(found));
            foreach (var leaf in unreadable)
            {
                var request = new LeafRequest(member.Id, configuration.Version, leaf, null, int.MaxValue);
                if (
                    await transport.GetLeafAsync(replica.Partition, member, request)
                    is not { Outcome: EventualOutcome.Done }
                )
                    return false;
            }

            if (!await TryGiveAsync(member, epoch, [.. states]))
                return false;
            if (states is [])
                return true;
        }
    }

    private (List<KeyState> States, List<int> Unreadable) NextPage(IEnumerator<(int Leaf, KeyState? State)> found)
    {
        var (states, unreadable) = (new List<KeyState>(), new List<int>());
        for (var bytes = 0; bytes < options.MaxBatchBytes && found.MoveNext(); )
        {
            if (found.Current.State is { } state)
            {
                states.Add(state);
                bytes += state.Key.Length + state.State.Length;
            }
            else
            {
                unreadable.Add(found.Current.Leaf);
            }
        }

        return (states, unreadable);
    }

    private async Task<bool> TryGiveAsync(ReplicaDescriptor member, long epoch, KeyState[] states) =>
        transport.IsReachable(member.Node)
        && await transport.MergeAsync(replica.Partition, member, new(member.Id, configuration.Version, epoch, states))
            is { Memory: < MemoryLevel.Full } answer
        && SoundMembers.IsSound(answer);
}
