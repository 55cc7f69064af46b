using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Replicas;

/// <summary>All replicas of this node. The one place that picks a host by the family of the replica.</summary>
internal sealed class NodeReplicas(NodeStorage storage, ReplicaHost voting, EventualHost eventual, IScheduler scheduler)
{
    private readonly Lock _gate = new();
    private Task<ReplicaSize[]>? _measuring;

    /// <summary>Replicas in memory.</summary>
    public IEnumerable<FamilySlot> Open => voting.Open.Concat<FamilySlot>(eventual.Open);

    /// <summary>The host of this node's replica of a range.</summary>
    public IFamilyHost HostOf(RangeId range) => HostOf(storage.FindReplica(range));

    /// <summary>What the node has, without loading anything.</summary>
    public NodeReport Report() =>
        new(
            storage.Identity.Incarnation.ToString(),
            [.. storage.Replicas.Select(replica => Report(new RangeId(replica.Key), replica.Value))]
        );

    /// <summary>
    /// The sizes of the replicas, without loading any. Callers share a look at the files that is under way, so a slow
    /// disk holds one thread.
    /// </summary>
    public Task<ReplicaSize[]> MeasureAsync()
    {
        lock (_gate)
            return _measuring is { IsCompleted: false } ? _measuring : _measuring = scheduler.RunAsync(Measure);
    }

    /// <summary>
    /// Tries to open the replicas that wait for their disk, and to delete the retired ones whose deletion has failed.
    /// Idle ones would otherwise stay broken after the disk's return.
    /// </summary>
    public void ReopenFailed()
    {
        foreach (var (id, entry) in storage.Replicas)
        {
            // Nothing waits for an attempt, because one range's disk may hang.
            var (range, host) = (new RangeId(id), HostOf(entry));
            if (storage.IsRetired(range, entry.Id))
                host.FinishRemovalAsync(range, entry.Id).Abandon();
            else if (host.AwaitsDisk(range, entry))
                host.OpenAsync(range, entry.Id).Abandon();
        }
    }

    /// <summary>Takes all replicas out of service, as after a failure of their disk.</summary>
    public void CloseAll(string reason)
    {
        voting.CloseAll(reason);
        eventual.CloseAll(reason);
    }

    private ReplicaReport Report(RangeId range, ReplicaManifest.Entry entry)
    {
        var report = HostOf(entry).Report(range, entry.Id);
        return entry.IsOpened ? report : report with { IsUnopened = true, IsUnfilled = entry.IsUnfilled };
    }

    private ReplicaSize[] Measure()
    {
        var open = Open.ToLookup(slot => slot.Range.Value, slot => slot.Logged);
        return
        [
            .. storage.Replicas.Select(replica =>
                open[replica.Key].FirstOrDefault()?.Size is var (keys, bytes)
                    ? new ReplicaSize(replica.Value.Id, keys, bytes)
                    : new ReplicaSize(replica.Value.Id, Keys: null, storage.EstimateBytes(new RangeId(replica.Key)))
            ),
        ];
    }

    private IFamilyHost HostOf(ReplicaManifest.Entry? replica) => replica is { IsEventual: true } ? eventual : voting;
}
