using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Cluster.Tests.Replication;

public sealed class FailedHeirsTests
{
    private static readonly RangeId Range = new(7);

    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void An_heir_waits_longer_after_each_lost_election_until_it_wins_one()
    {
        var heirs = new FailedHeirs(_time);
        Assert.Equal([5, 10, 20, 40, 80, 120, 120], Enumerable.Range(0, 7).Select(_ => SecondsAfterLosing(heirs)));

        heirs.Note(Range, "us1", isElected: false);
        Assert.False(heirs.MustWait(Range, "us2") || heirs.MustWait(new(8), "us1"));
        heirs.Note(Range, "us1", isElected: true);
        Assert.False(heirs.MustWait(Range, "us1"));
        Assert.Equal(5, SecondsAfterLosing(heirs));
    }

    [Fact]
    public void An_election_that_was_lost_long_ago_does_not_count()
    {
        var heirs = new FailedHeirs(_time);
        SecondsAfterLosing(heirs);
        _time.Advance(TimeSpan.FromMinutes(5));
        Assert.Equal(5, SecondsAfterLosing(heirs));
    }

    /// <summary>
    /// The clock of the pauses stands still while the better node loses. Before and after, every pause is over at once.
    /// </summary>
    [LongFact]
    public async Task A_leader_keeps_its_range_after_a_better_node_has_lost_the_election()
    {
        var votes = new LostVotes();
        CountedTime[] clocks = [new(_time), new(_time), new(_time)];
        _time.AutoAdvanceAmount = TimeSpan.FromMinutes(2);
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            (name, services) =>
                services
                    .AddSingleton<IIncomingGrainCallFilter>(votes)
                    .AddSingleton(new FailedHeirs(clocks[WatchedRange.IndexOf(name)]))
        );
        var range = await WatchedRange.CreateAsync(cluster, "kept");
        var (best, others) = (range.Order[0], range.Order[1..]);
        int Handovers(int node) =>
            cluster
                .Nodes[node]
                .Events.Events.Count(logged =>
                    logged.Message == $"range {range.Id}: handing leadership to node Silo_{best}"
                );
        bool Keeps(int node) =>
            range.Leads(node) && cluster.Service<FailedHeirs>(node).MustWait(range.Id, $"Silo_{best}");

        (votes.Loser, _time.AutoAdvanceAmount) = (($"Silo_{best}", range.Id), TimeSpan.Zero);
        await range.ReleaseAsync(best);
        await cluster.UntilAsync(async () =>
            await cluster
                .Service<LeaderHandover>(others[0])
                .AskAsync(range.Id, $"Silo_{others[0]}", CancellationToken.None) && Keeps(others[0])
        );
        var handovers = Handovers(others[0]);
        await range.UntilWrittenAsync(others[1], "meanwhile", "value");
        await cluster.UntilAsync(() => Task.FromResult(range.IsSettled())); // the better node lacks nothing

        // The leader reads this clock once in each round in which it would hand over, and may try every fifth round.
        var enough = clocks[others[0]].Readings + 12;
        await cluster.UntilAsync(() =>
            Task.FromResult(clocks[others[0]].Readings >= enough || Handovers(others[0]) > handovers)
        );
        Assert.Equal(handovers, Handovers(others[0]));

        (votes.Loser, _time.AutoAdvanceAmount) = (null, TimeSpan.FromMinutes(2));
        await cluster.UntilAsync(() => Task.FromResult(range.Leads(best)));
    }

    private int SecondsAfterLosing(FailedHeirs heirs)
    {
        heirs.Note(Range, "us1", isElected: false);
        var seconds = 0;
        for (; heirs.MustWait(Range, "us1"); seconds++)
            _time.Advance(TimeSpan.FromSeconds(1));
        return seconds;
    }

    /// <summary>Loses the requests for promises of one candidate.</summary>
    private sealed class LostVotes : IIncomingGrainCallFilter
    {
        public (string Node, RangeId Range)? Loser { get; set; }

        public Task Invoke(IIncomingGrainCallContext context)
        {
            var isLost =
                context.MethodName == nameof(IReplicaGrain.PromiseAsync)
                && Loser
                    == (
                        ((PromiseRequest)context.Request.GetArgument(0)!).Candidate.Node,
                        ReplicaKey.Parse(context.TargetId.Key.ToString()).Range
                    );
            return isLost ? throw new TimeoutException() : context.Invoke();
        }
    }
}
