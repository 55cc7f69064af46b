using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Transcripts;

/// <summary>
/// Tells what an event changed in a range's replicas and leaders: promises, records on disk, commits, who serves.
/// </summary>
internal sealed class ReplicaWatch(
    SimulatedCluster cluster,
    SimulatedRange range,
    Transcript transcript,
    RangeWords words
)
{
    private readonly Dictionary<Guid, Seen> _replicas = [];
    private readonly Dictionary<RangeLeader, bool> _leaders = [];

    /// <summary>What was last seen of a replica. It outlives the process that had it open.</summary>
    private sealed class Seen(Machine node)
    {
        public Machine Node => node;

        public (Epoch, string, Guid) Promise { get; set; }

        public Lsn Applied { get; set; }

        /// <summary>Last record, or what the state on disk replaces.</summary>
        public Lsn Last { get; set; }

        /// <summary>The epoch of each record on disk.</summary>
        public SortedDictionary<ulong, Epoch> Log { get; } = [];
    }

    public void Look()
    {
        foreach (var node in cluster.Machines.Where(node => node.IsUp && !node.Disk.Crashed))
        {
            if (node.ReplicaOf(range.Id) is { } replica)
                Look(node, replica);
            if (node.LeaderOf(range.Id) is { } leader)
                Look(node, leader);
            foreach (
                var gone in _replicas
                    .Where(seen => seen.Value.Node == node && !node.Holds(range.Id))
                    .Select(seen => seen.Key)
                    .ToList()
            )
            {
                transcript.Does(node.Name, "deletes its replica");
                _replicas.Remove(gone);
            }
        }
    }

    private void Look(Machine node, ReplicaAcceptor acceptor)
    {
        if (!_replicas.TryGetValue(acceptor.Id, out var seen))
            _replicas.Add(acceptor.Id, seen = new Seen(node));
        var replica = acceptor.Replica;
        var promise = (replica.Promise.PromisedEpoch, replica.Promise.PromisedNode, replica.Promise.PromisedNonce);
        var (epoch, to, _) = promise;
        if (promise != seen.Promise && to.Length > 0)
            transcript.Does(node.Name, $"promises epoch {epoch} to {(to == node.Name ? "itself" : to)}, on disk");
        seen.Promise = promise;
        LookAtLog(node, replica.Log, seen);
        if (replica.AppliedLsn > seen.Applied && seen.Log.ContainsKey(replica.AppliedLsn.Value))
            transcript.Does(
                node.Name,
                $"{(node.LeaderOf(range.Id) is not null ? "commits" : "applies")} up to {replica.AppliedLsn}"
            );
        seen.Applied = replica.AppliedLsn;
    }

    private void LookAtLog(Machine node, WriteAheadLog log, Seen seen)
    {
        // A log drops only its end, and each question for an earlier epoch reads the disk.
        var dropped = seen
            .Log.Reverse()
            .TakeWhile(record => record.Key > log.LastLsn.Value || IsAnother(record))
            .Select(record => record.Key)
            .Order()
            .ToList();
        if (dropped.Count > 0)
        {
            transcript.Does(node.Name, $"drops {string.Join(", ", dropped)} from its log");
            dropped.ForEach(lsn => seen.Log.Remove(lsn));
            seen.Last = new(dropped[0] - 1);
        }

        if (log.LastLsn <= seen.Last)
            return;
        if (log.FirstLsn > seen.Last.Next)
        {
            seen.Last = new(log.FirstLsn.Value - 1);
            transcript.Does(node.Name, $"has the state up to {seen.Last} on disk");
        }

        var added = log.ReplayFrom(seen.Last.Next).ToList();
        added.ForEach(record => seen.Log.Add(record.Lsn.Value, record.Epoch));
        seen.Last = log.LastLsn;
        if (added.Count > 0)
            transcript.Does(node.Name, $"has {string.Join(", ", added.Select(record => words.Of(record)))} on disk");

        bool IsAnother(KeyValuePair<ulong, Epoch> record) =>
            record.Key >= log.FirstLsn.Value
            && log.TryGetEpoch(new(record.Key), out var epoch)
            && epoch != record.Value;
    }

    private void Look(Machine node, RangeLeader leader)
    {
        var serves = leader is { HasLease: true, IsStopped: false } && cluster.Checks.HasServed(leader);
        if (serves != _leaders.GetValueOrDefault(leader))
            transcript.Does(
                node.Name,
                serves ? $"serves as the leader of epoch {leader.Epoch}" : "has no lease any more"
            );
        _leaders[leader] = serves;
    }
}
