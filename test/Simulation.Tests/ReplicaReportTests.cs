using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Disks;

namespace GrainDb.Simulation.Tests;

/// <summary>An operator acts on what the replicas report: stops the next node, or recovers a range.</summary>
public sealed class ReplicaReportTests
{
    [Fact]
    public void A_report_from_before_a_range_was_created_does_not_say_that_its_replicas_are_lost()
    {
        using var cluster = new SimulatedCluster(new World(1, Trace.None), Profile.WithFixedRanges(3));
        cluster.Wait(TimeSpan.FromSeconds(3));
        var node = cluster[cluster.Names[0]];
        Assert.Null(Explain(node.Storage.MetaRange)); // asks all nodes for their reports
        cluster.Create(new() { Name = ControlKeys.Keyspace });
        var range = new ControlKeys(cluster).Ranges[0];

        Assert.Null(Explain(range));

        // The same holds for replicas that a later row names. Once a new report lacks them too, they are lost.
        var moved = range with
        {
            Replicas = [.. range.Nodes.Select(name => new ReplicaDescriptor(name, cluster.NewId()))],
        };
        cluster.Wait(TimeSpan.FromSeconds(1)); // a node is asked at most once a second
        Assert.Null(Explain(moved));
        Assert.Contains("has 0 of its 3 voters", Explain(moved), StringComparison.Ordinal);

        string? Explain(RangeDescriptor row)
        {
            string? loss = null;
            var finder = node.Node.Control.Finder;
            cluster.Begin(node, _ => Task.FromResult(loss = finder.FindMissingVoters(row, cluster.Catalog)));
            cluster.Wait(TimeSpan.FromMilliseconds(200));
            return loss;
        }
    }

    [Fact, OnlyInCi]
    public void A_damaged_replica_never_looks_idle_and_wakes_its_range_to_get_its_vote()
    {
        using var cluster = new SimulatedCluster(new World(1, Trace.None), Profile.WithFixedRanges(3));
        cluster.Create(new() { Name = ControlKeys.Keyspace });
        var keys = new ControlKeys(cluster);
        keys.Write(20);
        var range = keys.Ranges[0].Id;
        var replica = keys.Ranges[0].Replicas.First(each => each.Node != cluster.Leading(range));
        var node = cluster[replica.Node];
        var disk = node.Machine.Disk;
        cluster.Wait(TimeSpan.FromSeconds(1)); // the leader must leave nobody behind, or it would wake the range
        var leader = cluster[cluster.Leading(range)!];
        cluster.Begin(leader, _ => leader.Replicas.UnloadAsync(range, CancellationToken.None));
        Unload();
        ReplicaDamage.BreakLog(node, range, replica.Id);
        Open();
        Assert.Equal(ReplicaState.Broken, State());

        // An opening is one step of the simulator, so only the disk sees its middle.
        HashSet<ReplicaState> whileOpened = [];
        var faults = disk.Faults;
        disk.Faults = _ =>
        {
            whileOpened.Add(State());
            return DiskFault.None;
        };
        Open();
        disk.Faults = faults;
        Assert.Contains(ReplicaState.Broken, whileOpened);
        Assert.DoesNotContain(ReplicaState.Idle, whileOpened);
        Unload();
        Assert.Equal(ReplicaState.Recovering, State());

        Assert.Null(cluster.Leading(range));
        Assert.True(cluster.Until(() => State() == ReplicaState.Member, SimulatedCluster.EndsWithin));
        cluster.Cut(node.Name);
        Unload();
        Assert.Equal(ReplicaState.Idle, State());
        Assert.Empty(cluster.World.Failures);

        ReplicaState State() => node.Replicas.Report(range, replica.Id).State;

        void Open() => Run(() => node.Replicas.FindAsync(range, replica.Id, byLeader: true).AsTask());

        void Unload()
        {
            cluster.Wait(TimeSpan.FromMilliseconds(200)); // a message on its way would open the replica
            Run(() => node.Replicas.UnloadAsync(range, CancellationToken.None));
            Assert.Null(node.Replicas.FindOpen(range));
        }

        void Run(Func<Task> work)
        {
            Task? running = null;
            cluster.Begin(node, _ => running = work());
            Assert.True(cluster.Until(() => running is { IsCompletedSuccessfully: true }, SimulatedCluster.EndsWithin));
        }
    }
}
