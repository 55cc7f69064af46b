using System.Text;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Cluster.Tests.Ring;

public sealed class PlacementByWeightTests
{
    private const int Ranges = 700;

    [LongFact]
    public async Task Weights_1_2_and_a_half_place_ranges_2_to_4_to_1()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1, 2, 0.5], new StorageOptions());
        var wide = new KeyspaceDescriptor
        {
            Name = "wide",
            Partitioning = KeyspacePartitioning.Hash,
            Partitions = Ranges,
            ReplicationFactor = 1,
        };

        await cluster.Keyspaces(0).CreateAsync(wide, TestContext.Current.CancellationToken);

        // Wake every range: where the activations really are is what counts, not what the descriptors wish.
        var map = (
            await cluster.Service<MetaRequests>(0).RefreshAsync(TestContext.Current.CancellationToken)
        ).FindActive("wide")!;
        var asleep = Enumerable
            .Range(0, int.MaxValue)
            .Select(number => $"key-{number}")
            .DistinctBy(key => map.Find(map.RoutingKeyOf(Encoding.UTF8.GetBytes(key)).Span).Id)
            .Take(Ranges)
            .ToList();
        await cluster.UntilAsync(async () =>
        {
            var written = await Task.WhenAll(
                asleep.Select((key, index) => cluster.PutAsync(index % 3, "wide", key, "v"))
            );
            asleep = [.. asleep.Where((_, index) => written[index].Failure is not null)];
            return asleep.Count == 0;
        });

        // A node that does not report in time shows none of its leaders.
        IReadOnlyList<RangeStatus> ranges = [];
        await cluster.UntilAsync(async () =>
            (
                ranges = await cluster
                    .View(0)
                    .GetRangesAsync("wide", unhealthyOnly: false, TestContext.Current.CancellationToken)
            ).All(range => range.Leader is not null)
        );
        var leaders = ranges.CountBy(range => range.Leader!).ToDictionary();
        Assert.Equal(
            (2 * Ranges / 7, 4 * Ranges / 7, Ranges / 7),
            (leaders["Silo_0"], leaders["Silo_1"], leaders["Silo_2"])
        );
        Assert.All(ranges, range => Assert.Equal(range.Leader, range.Descriptor.Replicas[0].Node));
    }

    [LongFact]
    public async Task A_fourth_equal_node_would_take_a_quarter_and_nothing_moves_between_the_others()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1, 1, 1], new StorageOptions());
        var keyspace = new KeyspaceDescriptor
        {
            Name = "wide",
            Partitioning = KeyspacePartitioning.Hash,
            Partitions = 120,
        };
        await cluster.Keyspaces(0).CreateAsync(keyspace, TestContext.Current.CancellationToken);

        var plan = await cluster
            .View(1)
            .PlanAsync(
                new RingPlanRequest([new PlannedNode("Silo_3", "local", 1)], [], new Dictionary<string, double>()),
                TestContext.Current.CancellationToken
            );

        Assert.InRange(plan.Fractions.Primaries, 0.22, 0.28);
        Assert.All(plan.Fractions.Flows, flow => Assert.Equal("Silo_3", flow.To));
        var wide = (
            await cluster.View(1).GetRangesAsync("wide", unhealthyOnly: false, TestContext.Current.CancellationToken)
        )
            .Select(range => range.Descriptor.Id.Value)
            .ToHashSet();
        // To a whole replica.
        Assert.InRange(plan.Moves.Count(move => wide.Contains(move.Range)), (3 * 120 / 4) - 1, (3 * 120 / 4) + 1);
        Assert.All(plan.Moves, move => Assert.Equal("Silo_3", move.To));
        Assert.Equal(3, plan.Before.Regions.Single().Nodes.Count);
        Assert.Equal(4, plan.After.Regions.Single().Nodes.Count);
        Assert.Equal(
            3,
            (await cluster.View(1).GetRingAsync(TestContext.Current.CancellationToken)).Regions.Single().Nodes.Count
        );
    }
}
