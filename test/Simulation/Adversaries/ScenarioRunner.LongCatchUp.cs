using GrainDb.Engine.Control;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Adversaries;

/// <summary>
/// The scenario <see cref="Scenario.LongCatchUp"/>. It runs once, and checks what the end of a run cannot, because by
/// then all nodes are back: that a bare majority makes progress.
/// </summary>
internal sealed partial class ScenarioRunner
{
    private const int LookMilliseconds = 20;

    /// <summary>For elections, for loading states, and for the records after the snapshot.</summary>
    private static readonly TimeSpan BesideTransfer = TimeSpan.FromSeconds(5);

    /// <summary>Nothing may be mended before this time. It depends on how large the snapshot has become.</summary>
    public TimeSpan NeedsUntil { get; private set; }

    private async Task LongCatchUpAsync()
    {
        while (!_director.IsEveryVoterSound)
            await DelayAsync(LookMilliseconds);
        var (first, second, behind) = Three(_director.Serving!.Candidate.Node);
        var had = behind.ReplicaOf(_range.Id)!.Replica.Log.LastLsn;
        behind.Kill();
        var shortest = _cluster.Profile.Replication.CampaignTimeout * (2 + _random.NextDouble());
        _cluster.NeedsWrites = true;
        while (Others(behind.Name).Exists(node => FirstLsn(node) <= had.Next || TransferFrom(node) < shortest))
        {
            if (!_cluster.AreClientsWorking)
            {
                _cluster.World.Fail("the scenario needs logs that do not reach back, and a long snapshot");
                return;
            }

            await DelayAsync(500 + _random.Next(500));
            foreach (var node in Others(behind.Name))
                node.Checkpoint();
            await DelayAsync(LookMilliseconds);
        }

        _cluster.NeedsWrites = false;
        behind.Start();
        while (behind.ReplicaOf(_range.Id) is null)
            await DelayAsync(1);
        await DelayAsync(_random.Next(1000));
        var (lost, left) = _random.Next(2) == 0 ? (first, second) : (second, first);
        lost.Kill();
        if (behind.ReplicaOf(_range.Id)!.Replica.Log.LastLsn.Next >= FirstLsn(left))
            _cluster.World.Fail("the scenario needs a voter that is still behind");
        await ExpectServiceAsync(left, behind);
        lost.Start();
    }

    /// <summary>
    /// Waits as long as one transfer takes. The voter that is behind campaigns whenever it misses its leader, as nodes
    /// have it do; and in some runs the leader begins a new epoch.
    /// </summary>
    private async Task ExpectServiceAsync(Machine whole, Machine behind)
    {
        var last = whole.ReplicaOf(_range.Id)!.Replica.Log.LastLsn;
        var transfer = TransferFrom(whole);
        var since = _cluster.World.Elapsed;
        var limit = (transfer * (1 + (2 * _cluster.Profile.MaxDrift))) + BesideTransfer;
        NeedsUntil = since + limit;
        if (_random.Next(2) == 0)
            _cluster.World.Schedule(transfer * _random.NextDouble(), owner: null, () => _director.Place(whole.Name));
        while (
            !(_director.Serving?.Replica.AppliedLsn >= last && behind.ReplicaOf(_range.Id)!.Replica.Log.LastLsn >= last)
        )
        {
            if (_cluster.World.Elapsed - since > limit)
            {
                _cluster.World.Fail(
                    $"a majority has been up for {limit.TotalSeconds:0.0} s, and the range does not serve; "
                        + $"its snapshot takes {transfer.TotalSeconds:0.0} s"
                );
                return;
            }

            if (
                behind.LeaderOf(_range.Id) is null
                && behind.ReplicaOf(_range.Id) is { ExpectsLeader: true } replica
                && replica.LeaseOverFor > TimeSpan.Zero
            )
                _cluster.Begin(behind.Program, node => node.LeaderOf(_range.Id).CampaignAsync(ElectionReason.Operator));
            await DelayAsync(LookMilliseconds);
        }

        behind.Trace($"has caught up; its snapshot took {transfer.TotalSeconds:0.0} s");
    }

    private TimeSpan TransferFrom(Machine node)
    {
        using var checkpoint = node.ReplicaOf(_range.Id)!.Replica.Log.OpenNewestCheckpoint()!;
        return TimeSpan.FromSeconds(
            (double)checkpoint.BlockBytes / _cluster.Profile.Replication.MaxSnapshotBytesPerSecond
        );
    }

    private Lsn FirstLsn(Machine node) => node.ReplicaOf(_range.Id)!.Replica.Log.FirstLsn;
}
