using GrainDb.Engine.Control;
using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Tests;

public sealed class FormerVoterTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_move_ends_although_a_former_voter_has_promised_a_higher_epoch(bool movesBack)
    {
        Assert.Empty(FailuresOfMove(movesBack));
        using var made = DeliberateErrors.Make(typeof(ControlFaults), nameof(ControlFaults.KeepLowEpoch));
        Assert.Contains("of healing: the move", FailuresOfMove(movesBack)[0], StringComparison.Ordinal);
    }

    private static string[] FailuresOfMove(bool movesBack)
    {
        using var cluster = new SimulatedCluster(new World(1, Trace.None), Profile.WithFixedRanges(4));
        cluster.Create(new() { Name = ControlKeys.Keyspace, ReplicationFactor = 3 });
        var keys = new ControlKeys(cluster);
        keys.Write(5);
        var range = keys.Ranges[0];
        var former = range.Replicas[^1];

        cluster.Network.Drops = message => Equals(message.Content, $"remove of {range.Id}");
        MoveTo([.. range.Nodes.SkipLast(1), .. cluster.Names.Except(range.Nodes)]);
        Assert.True(cluster.Until(HasLeft, SimulatedCluster.EndsWithin));
        var request = new PromiseRequest
        {
            Replica = former.Id,
            Epoch = new(cluster.Serving(range.Id)!.Epoch.Value + 2),
            Candidate = new(former.Node, cluster.NewId()),
        };
        Assert.Equal(PromiseOutcome.Granted, cluster.Find(range.Id, former)!.Promise(request).Outcome);
        if (movesBack)
            MoveTo([.. range.Nodes]);
        cluster.HealNetwork();

        cluster.AwaitJobs();
        cluster.Expect(keys.Ranges[0].Nodes.Contains(former.Node) == movesBack, "a move misses its target");
        cluster.Expect(keys.FindMissing() is [], "an acknowledged write is gone");
        return [.. cluster.World.Failures];

        bool HasLeft() =>
            cluster.Catalog.FindMove(range.Id) is { IsReached: true }
            && cluster.Find(range.Id, former)!.LeaseOverFor > TimeSpan.Zero;

        void MoveTo(string[] target) =>
            cluster.Change(view =>
                OperationRows.RowsOf(view, new(view.FindRange(range.Id)!, target, default), operation: "")
            );
    }
}
