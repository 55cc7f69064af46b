using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Control;
using GrainDb.Engine.Drivers;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Replication;

public sealed class FailedTransferTests
{
    [LongFact]
    public async Task A_leader_keeps_its_range_after_a_better_node_has_lost_the_election()
    {
        var votes = new LostVotes();
        var hour = TimeSpan.FromHours(1);
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            (_, services) =>
                services
                    .AddSingleton<IIncomingGrainCallFilter>(votes)
                    .AddSingleton(ControlOptions.Default with { TransferPauses = new(hour, hour) })
        );
        var range = await WatchedRange.CreateAsync(cluster, "kept");
        var (best, others) = (range.Order[0], range.Order[1..]);
        int Handovers(int node) =>
            cluster
                .Nodes[node]
                .Events.Events.Count(logged =>
                    logged.Message == $"range {range.Id}: handing leadership to node Silo_{best}"
                );

        var before = Handovers(others[0]);
        votes.Loser = ($"Silo_{best}", range.Id);
        await range.ReleaseAsync(best);
        var nodes = cluster.Service<INodes>(others[0]);
        Task<bool> CampaignAsync() => nodes.AskToCampaignAsync(nodes.Self, range.Id, ElectionReason.Operator);
        await cluster.UntilAsync(async () => Handovers(others[0]) > before || await CampaignAsync());

        // A campaign during the handover could win before the better node has asked for a vote.
        await cluster.UntilAsync(() => Task.FromResult(Handovers(others[0]) > before && votes.HasLost));
        await cluster.UntilAsync(CampaignAsync);
        await range.UntilWrittenAsync(others[1], "meanwhile", "value");
        await cluster.UntilAsync(() => Task.FromResult(range.IsSettled())); // the better node lacks nothing

        // Without a back-off the leader would try in every fifth round.
        var driver = cluster.Service<Engine.Wiring.Node>(others[0]).Loops.OfType<SupervisorDriver>().Single();
        var enough = driver.Rounds + 12;
        await cluster.UntilAsync(() => Task.FromResult(driver.Rounds >= enough));
        Assert.True(range.Leads(others[0]), $"{range}");
        Assert.Equal(before + 1, Handovers(others[0]));
    }

    /// <summary>Loses the requests for promises of one candidate.</summary>
    private sealed class LostVotes : IIncomingGrainCallFilter
    {
        public (string Node, RangeId Range)? Loser { get; set; }

        public bool HasLost { get; private set; }

        public Task Invoke(IIncomingGrainCallContext context)
        {
            var isLost =
                context.MethodName == nameof(IReplicaGrain.PromiseAsync)
                && Loser
                    == (
                        ((PromiseRequest)context.Request.GetArgument(0)!).Candidate.Node,
                        ReplicaKey.Parse(context.TargetId.Key.ToString()).Range
                    );
            if (isLost)
                HasLost = true;
            return isLost ? throw new TimeoutException() : context.Invoke();
        }
    }
}
