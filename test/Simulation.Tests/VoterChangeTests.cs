using GrainDb.Engine.Control;
using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Disks;

namespace GrainDb.Simulation.Tests;

/// <summary>Moves that few seeds reach. Each must end, unless it has a deliberate error.</summary>
public sealed class VoterChangeTests
{
    [Theory, OnlyInCi]
    [InlineData(false)]
    [InlineData(true)]
    public void A_move_ends_although_a_former_voter_has_promised_a_higher_epoch(bool movesBack) =>
        EndsUnless(nameof(ControlFaults.KeepLowEpoch), (cluster, range) =>
        {
            var former = range.Replicas[^1];
            cluster.Network.Drops = message => Equals(message.Content, $"remove of {range.Id}");
            var target = MoveLastVoter(cluster, range);
            Assert.True(cluster.Until(HasLeft, SimulatedCluster.EndsWithin));
            var request = new PromiseRequest
            {
                Replica = former.Id,
                Epoch = new(cluster.Serving(range.Id)!.Epoch.Value + 25),
                Candidate = new(former.Node, cluster.NewId()),
            };
            Assert.Equal(PromiseOutcome.Granted, cluster.Find(range.Id, former)!.Promise(request).Outcome);
            target = movesBack ? Move(cluster, range, [.. range.Nodes]) : target;
            cluster.HealNetwork();
            return target;

            bool HasLeft() =>
                cluster.Catalog.FindMove(range.Id) is { IsReached: true }
                && cluster.Find(range.Id, former)!.LeaseOverFor > TimeSpan.Zero;
        });

    [Fact]
    public void A_range_moves_away_from_a_node_where_the_repair_of_a_voter_stands_still() =>
        EndsUnless(nameof(ControlFaults.CopyInVain), (cluster, range) =>
        {
            StallRepairOfLastVoter(cluster, range);
            return MoveLastVoter(cluster, range);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_range_moves_to_a_node_whose_start_could_not_delete_an_earlier_replica(bool wasOpened) =>
        Assert.Empty(
            FailuresOf(
                (cluster, range) =>
                {
                    var newcomer = cluster.MachineOf(cluster.Names.Except(range.Nodes).Single());
                    var (storage, earlier) = (newcomer.Program.Storage, cluster.NewId());
                    PlannedReplica planned = new(range.Id, earlier, RangeConfiguration.Unknown);
                    Assert.Null(storage.CreateReplicas(new(storage.Identity.Incarnation, [planned])));
                    if (wasOpened)
                        cluster.Begin(newcomer.Program, node => node.Replicas.OpenAsync(range.Id, earlier));
                    cluster.Wait(TimeSpan.FromMilliseconds(200));
                    Assert.Equal(wasOpened, storage.FindReplica(range.Id)!.IsOpened);
                    Assert.True(storage.RetireReplica(range.Id, earlier));
                    newcomer.Kill();
                    var target = MoveLastVoter(cluster, range);

                    newcomer.HadDiskError = true;
                    newcomer.Disk.Faults = call =>
                        call.Kind == DiskOperationKind.DeleteDirectory ? DiskFault.InputOutput : DiskFault.None;
                    newcomer.Start();
                    newcomer.Disk.Faults = _ => DiskFault.None;
                    Assert.True(newcomer.Holds(range.Id));
                    return target;
                }
            )
        );

    [Theory]
    [InlineData(null, true)]
    [InlineData(nameof(ControlFaults.CopyInVain), false)]
    public void A_repair_whose_node_dies_lets_another_voter_move(string? error, bool moves)
    {
        using var made = DeliberateErrors.Make(typeof(ControlFaults), error);
        using var cluster = new SimulatedCluster(new World(1, Trace.None), Profile.WithFixedRanges(4));
        var range = Fill(cluster).Ranges[0];
        StallRepairOfLastVoter(cluster, range);
        cluster.Wait(TimeSpan.FromSeconds(1));

        cluster.MachineOf(range.Replicas[^1].Node).Kill();
        var newcomer = cluster.Names.Except(range.Nodes).Single();
        Move(cluster, range, [range.Replicas[0].Node, newcomer, range.Replicas[2].Node]);

        Assert.Equal(
            moves,
            cluster.Until(
                () => cluster.Catalog.FindRange(range.Id)!.On(newcomer) is not null,
                SimulatedCluster.EndsWithin
            )
        );
        Assert.Empty(cluster.World.Failures);
    }

    [Theory, OnlyInCi]
    [InlineData(null, 1)]
    [InlineData(nameof(ControlFaults.ReplaceBeforeRow), 2)]
    public void The_row_lacks_at_most_one_voter_while_two_are_replaced(string? error, int lacking)
    {
        using var made = DeliberateErrors.Make(typeof(ControlFaults), error);
        using var cluster = new SimulatedCluster(new World(1, Trace.None), Profile.WithFixedRanges(6));
        var keys = Fill(cluster);
        Move(cluster, keys.Ranges[0], [.. cluster.Names.Except(cluster.Catalog.FindRange(RangeId.Meta)!.Nodes)]);
        cluster.AwaitJobs();
        var range = keys.Ranges[0];
        var leader = cluster.Leading(range.Id);
        cluster.Network.Drops = message => message.From == leader && range.On(message.To) is null; // to the catalog

        var lost = Array.FindAll(range.Replicas, voter => voter.Node != leader);
        foreach (var voter in lost)
        {
            KillAndLoseReplica(cluster, range, voter.Node).Start();
            cluster.Wait(TimeSpan.FromSeconds(20));
        }

        Assert.Equal(lacking, cluster.Serving(range.Id)!.Configuration.Voters.Except(keys.Ranges[0].Replicas).Count());
        cluster.HealNetwork();
        Assert.True(cluster.Until(() => !keys.Ranges[0].Replicas.Intersect(lost).Any(), SimulatedCluster.EndsWithin));
        Assert.Empty(cluster.World.Failures);
    }

    [Theory]
    [InlineData(null, 100, true)]
    [InlineData(null, 180, true)]
    [InlineData(nameof(ControlFaults.OneGrace), 100, false)]
    public void A_distant_transferee_wins_while_requests_reach_the_others(string? error, int oneWayMs, bool wins)
    {
        using var made = DeliberateErrors.Make(typeof(ControlFaults), error);
        using var cluster = new SimulatedCluster(new World(1, Trace.None), Profile.WithFixedRanges(3));
        var range = Fill(cluster).Ranges[0];
        var distant = range.Replicas[^1].Node;
        cluster.Network.Distance = (from, to) =>
            TimeSpan.FromMilliseconds(from != to && (from == distant || to == distant) ? oneWayMs : 0);

        Move(cluster, range, [.. range.Nodes.Reverse()]);
        for (var round = 0; round < 500 && cluster.Leading(range.Id) != distant; round++)
        {
            cluster[range.Replicas[round % 2].Node].GetRequest(range.Id);
            cluster.Wait(TimeSpan.FromMilliseconds(20));
        }

        Assert.Contains(cluster.Handovers, handover => handover.To == distant);
        Assert.Equal(wins, cluster.Leading(range.Id) == distant);
    }

    private static Machine KillAndLoseReplica(SimulatedCluster cluster, RangeDescriptor range, string name)
    {
        var node = cluster.MachineOf(name);
        node.Kill();
        node.HadDamage = true;
        node.Disk.Rename($"{node.RangesDirectory}/{range.Id}", $"{node.RangesDirectory}/mislaid");
        return node;
    }

    private static void StallRepairOfLastVoter(SimulatedCluster cluster, RangeDescriptor range)
    {
        var node = KillAndLoseReplica(cluster, range, range.Replicas[^1].Node);
        cluster.Network.Drops = message =>
            message.Content is AppendRequest append
            && node.IsUp
            && node.Program.Storage.FindReplica(range.Id)?.Id == append.Replica;
        node.Start();
        Assert.True(cluster.Until(() => node.ReplicaOf(range.Id) is not null, SimulatedCluster.EndsWithin));
    }

    private static ControlKeys Fill(SimulatedCluster cluster)
    {
        cluster.Create(new() { Name = ControlKeys.Keyspace, ReplicationFactor = 3 });
        var keys = new ControlKeys(cluster);
        keys.Write(5);
        return keys;
    }

    private static void EndsUnless(string error, Func<SimulatedCluster, RangeDescriptor, string[]> move)
    {
        Assert.Empty(FailuresOf(move));
        using var made = DeliberateErrors.Make(typeof(ControlFaults), error);
        Assert.Contains("of healing: the move", FailuresOf(move).FirstOrDefault(), StringComparison.Ordinal);
    }

    private static string[] FailuresOf(Func<SimulatedCluster, RangeDescriptor, string[]> move)
    {
        using var cluster = new SimulatedCluster(new World(1, Trace.None), Profile.WithFixedRanges(4));
        var keys = Fill(cluster);

        var target = move(cluster, keys.Ranges[0]);

        cluster.AwaitJobs();
        cluster.Expect(keys.Ranges[0].Nodes.ToHashSet().SetEquals(target), "a move misses its target");
        cluster.Expect(keys.FindMissing() is [], "an acknowledged write is gone");
        return [.. cluster.World.Failures];
    }

    private static string[] MoveLastVoter(SimulatedCluster cluster, RangeDescriptor range) =>
        Move(cluster, range, [.. range.Nodes.SkipLast(1), .. cluster.Names.Except(range.Nodes)]);

    private static string[] Move(SimulatedCluster cluster, RangeDescriptor range, string[] target)
    {
        cluster.Change(view => OperationRows.RowsOf(view, new(view.FindRange(range.Id)!, target, default), ""));
        return target;
    }
}
