using System.Text;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Merges;

/// <summary>
/// Every version that any range of a keyspace has ever committed. The replicas cannot tell that in the end, because
/// they collect garbage and go. So each record is applied once more here, to a state that never collects.
/// </summary>
internal sealed class CommittedVersions(SimulatedCluster cluster, string keyspace)
{
    private readonly Dictionary<RangeId, RangeState> _states = [];
    private readonly Dictionary<RangeId, Lsn> _applied = [];
    private readonly List<(RangeId Range, SplitCodec.Head Head)> _splits = [];

    /// <summary>Gets a range whose seal is committed, and the node that has applied it first.</summary>
    public Action<RangeId, Machine>? OnSealed { get; set; }

    public int Seals { get; private set; }

    public void AfterEvent(SimulatedProcess? process)
    {
        if (
            Array.Find(cluster.Machines, each => each.Process == process)
            is not { IsUp: true, Disk.Crashed: false } node
        )
            return;
        foreach (var range in node.Program.Replicas.OpenRanges)
        {
            if (
                node.ReplicaOf(range)?.Replica is { Log.Status: not WalStatus.Broken } replica
                && replica.AppliedLsn > _applied.GetValueOrDefault(range)
                && (_states.ContainsKey(range) || cluster.Catalog.FindRange(range)?.Keyspace == keyspace)
            )
                Follow(node, replica);
        }

        // Until the catalog has a split, only the generation keeps the next leader from serving the upper part.
        _splits.RemoveAll(split => cluster.Catalog.FindSplitInto(split.Head.Right) is not { IsDivided: false });
        foreach (var (range, head) in _splits)
            cluster.Expect(
                cluster.Catalog.FindRange(range)?.Generation < head.Generation,
                $"the row of range {range} has the generation of a split that it lacks"
            );
    }

    /// <summary>The versions of a key, oldest first.</summary>
    public List<HeldVersion> Of(string key)
    {
        var (all, ofRange) = (new List<MvccVersion>(), new List<MvccVersion>());
        foreach (var state in _states.Values)
        {
            ofRange.Clear();
            state.Store.Table.ChangesOf(
                Encoding.UTF8.GetBytes(key),
                Timestamp.Zero,
                Timestamp.Max,
                int.MaxValue,
                ofRange
            );
            all.AddRange(ofRange);
        }

        return [.. all.OrderBy(version => version.Timestamp).Select(version => new HeldVersion(version))];
    }

    public bool Lives(string key) => Of(key) is [.., { Stored.IsTombstone: false }];

    private void Follow(Machine node, RangeReplica replica)
    {
        var (range, next) = (replica.Range, _applied.GetValueOrDefault(replica.Range).Next);
        if (!_states.TryGetValue(range, out var state))
            _states[range] = state = new(RangeCapacity.Default);
        var from = next < replica.Log.FirstLsn ? replica.Log.FirstLsn : next; // a split has brought the rest
        _applied[range] = replica.AppliedLsn;
        if (from > replica.AppliedLsn)
            return;
        foreach (var record in replica.Log.ReplayFrom(from).TakeWhile(record => record.Lsn <= replica.AppliedLsn))
        {
            if (record.Type == RangeRecordType.Split)
                _splits.Add((range, SplitCodec.Decode(record.Payload)));
            else if (record.Type != RangeRecordType.GcThreshold)
                state.Apply(record);
            if (record.Type != RangeRecordType.Seal)
                continue;
            Seals++;
            node.Trace($"range {range} is sealed at {record.Timestamp}");
            OnSealed?.Invoke(range, node);
        }
    }
}
