using System.Text;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Checks;

/// <summary>
/// What must hold at every moment, looked at after every event of the node that it is about: what one replica applied
/// every other one applies too, at the same LSN (committed is final); no record of an epoch above
/// the promise; closed time never goes back; replicas that applied equally far hold the same; what is known to be
/// decided has no intents any more; what is settled is carried out everywhere.
/// </summary>
internal sealed class RunningChecks(SimulatedCluster cluster, SimulatedRange range)
{
    /// <summary>Of so many changes of the applied position, one compares the whole state.</summary>
    private const int StateEvery = 16;

    private readonly Dictionary<ulong, Applied> _applied = [];
    private readonly Dictionary<ulong, (string State, string Who)> _states = [];
    private readonly Dictionary<ReplicaAcceptor, Progress> _progress = [];
    private readonly Dictionary<Guid, Epoch> _promised = [];
    private int _changes;

    private readonly record struct Applied(Epoch Epoch, Timestamp Timestamp, byte Type, int Hash, string Who)
    {
        public bool IsSame(Applied other) =>
            (Epoch, Timestamp, Type, Hash) == (other.Epoch, other.Timestamp, other.Type, other.Hash);
    }

    private sealed class Progress
    {
        public Lsn Applied { get; set; }

        public Timestamp Closed { get; set; }
    }

    public void After(Machine node)
    {
        if (node.ReplicaOf(range.Id) is not { } replica)
            return;
        if (!_progress.TryGetValue(replica, out var progress))
            _progress.Add(replica, progress = new Progress());
        if (replica.Replica.AppliedLsn != progress.Applied)
            OnApplied(node, replica, progress);
        if (replica.Replica.Log.LastEpoch > replica.Replica.Promise.PromisedEpoch)
            cluster.World.Fail(
                $"{node.Name} has a record of epoch {replica.Replica.Log.LastEpoch}, "
                    + $"and promised no more than {replica.Replica.Promise.PromisedEpoch}"
            );
        if (!replica.IsRecovering)
            CheckPromise(node, replica);
        var closed = replica.Applier.Closed;
        if (closed < progress.Closed)
            cluster.World.Fail($"closed time goes back on {node.Name}: {progress.Closed}, then {closed}");
        progress.Closed = closed;
    }

    /// <summary>A promise outlives every crash. A replica that has lost one does not vote.</summary>
    private void CheckPromise(Machine node, ReplicaAcceptor replica)
    {
        var (now, before) = (replica.Replica.Promise.PromisedEpoch, _promised.GetValueOrDefault(replica.Id));
        if (now > before)
            _promised[replica.Id] = now;
        else if (now < before)
            cluster.World.Fail($"{node.Name} votes although it has forgotten its promise of epoch {before}");
    }

    private void OnApplied(Machine node, ReplicaAcceptor acceptor, Progress progress)
    {
        var replica = acceptor.Replica;
        var from = progress.Applied.Next;
        progress.Applied = replica.AppliedLsn;
        if (node.Disk.Crashed || replica.Log.Status == WalStatus.Broken)
            return;
        if (from < replica.Log.FirstLsn)
            from = replica.Log.FirstLsn; // a checkpoint brought the rest
        if (from <= replica.AppliedLsn)
        {
            foreach (var record in replica.Log.ReplayFrom(from).TakeWhile(record => record.Lsn <= replica.AppliedLsn))
                Compare(node, record, progress.Closed);
        }

        if (
            replica.Transactions.Prepared.ByAge.FirstOrDefault(prepared =>
                replica.Transactions.Decisions.Find(prepared.Id) is not null
            ) is
            { } orphan
        )
            cluster.World.Fail($"{node.Name} holds intents of transaction {orphan.Id}, and knows what became of it");
        if (
            replica.UnfinishedSplit is { Head: var split }
            && !cluster.Checks.HasBeenLed(split.Right)
            && split
                .Voters.Voters.ExceptBy(
                    replica.Configurations.At(replica.AppliedLsn).Members.Select(each => each.Node),
                    each => each.Node
                )
                .Any()
        )
            cluster.World.Fail($"range {range.Id} has left a node on which it must still fill range {split.Right}");
        if (replica.IsLoaded && node.HasSoundRuns && node.IsUp && ++_changes % StateEvery == 0)
            CompareState(node, replica);
    }

    /// <summary>Whether a replica's state is that of every other one that came as far.</summary>
    public void CompareState(Machine node, RangeReplica replica)
    {
        var state = State(replica);
        if (
            !_states.TryAdd(replica.AppliedLsn.Value, (state, node.Name))
            && _states[replica.AppliedLsn.Value] is var (other, who)
            && other != state
        )
            cluster.World.Fail(
                $"{who} and {node.Name} have both applied {replica.AppliedLsn}, and hold\n  {other}\n  {state}"
            );
    }

    private string State(RangeReplica replica)
    {
        var text = new StringBuilder();
        var versions = new List<MvccVersion>();
        foreach (var key in cluster.Data.Keys)
        {
            var bytes = Encoding.Latin1.GetBytes(key);
            if (
                !range.First.Contains(bytes)
                || (replica.Bound is { } bound && bytes.AsSpan().SequenceCompareTo(bound.End.Span) >= 0)
            )
                continue; // what left stays for a while, in some replicas longer than in others
            versions.Clear();
            SimulatedRuns.History(replica, bytes, versions);
            if (versions.Count > 0)
                text.Append(key).Append(':');
            foreach (var version in versions)
                text.Append(version.Timestamp)
                    .Append(version.IsTombstone ? "-" : Encoding.Latin1.GetString(version.Value.Span))
                    .Append(' ');
        }

        foreach (var block in replica.Transactions.Capture().Blocks(int.MaxValue))
            text.Append("\n    transactions: ").Append(Convert.ToHexString(block));
        return text.ToString();
    }

    private void Compare(Machine node, in WalRecord record, Timestamp closed)
    {
        if (record.Type == RangeRecordType.Write && record.Timestamp <= closed)
            cluster.World.Fail($"{node.Name} applies a write of {record.Timestamp}, and had closed {closed}");
        if (
            record.Type == RangeRecordType.LeaderStart
            && node.LeaderOf(range.Id) is { Replica: var own } leader
            && leader.Epoch == record.Epoch
            && !own.Configurations.At(record.Lsn).Contains(own.Options.Incarnation)
        )
            cluster.World.Fail($"{node.Name} wins an election with a replica that was replaced");
        var hash = new HashCode();
        hash.AddBytes(record.Payload.Span);
        var applied = new Applied(record.Epoch, record.Timestamp, record.Type, hash.ToHashCode(), node.Name);
        if (
            !_applied.TryAdd(record.Lsn.Value, applied)
            && _applied[record.Lsn.Value] is var before
            && !before.IsSame(applied)
        )
            cluster.World.Fail($"two records were applied as {record.Lsn}: {before}, then {applied}");
        if (cluster.Data.Settled.OnApplied(range.Id, record) is { } early)
            cluster.World.Fail(early);
    }
}
