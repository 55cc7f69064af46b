using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Jobs;
using GrainDb.Grains.Node;
using GrainDb.Grains.Nodes;

namespace GrainDb.Cluster.Tests.Nodes;

/// <summary>Who leads is what the nodes report, not what the order of the replicas suggests.</summary>
public sealed class LeaderViewTests
{
    [Theory]
    [InlineData("n2")]
    [InlineData(null)]
    public async Task A_key_is_located_with_the_node_that_leads_its_range(string? leader)
    {
        var location = await ViewOf(new FakeRanges("n4") { LeadingNode = leader })
            .LocateAsync("wide", "a"u8.ToArray(), 3, TestContext.Current.CancellationToken);

        Assert.Equal(["n1", "n2", "n3"], location.Replicas);
        Assert.Equal(leader, location.Leader);
    }

    [Fact]
    public async Task Nodes_are_listed_with_the_number_of_ranges_that_they_lead()
    {
        var nodes = await ViewOf(new FakeRanges("n4") { LeadingNode = "n1" })
            .GetNodesAsync(TestContext.Current.CancellationToken);

        Assert.Equal([("n1", 2)], nodes.Select(node => (node.Name, node.Leads)));
    }

    private static ClusterView ViewOf(FakeRanges ranges) =>
        new(
            new NodeOptions
            {
                Name = "n4",
                DataDirectory = "",
                BootstrapNodes = ["n1"],
            },
            ranges.Requests,
            membership: null!,
            storage: null!,
            volume: null!,
            memory: null!,
            clocks: null!,
            clock: null!,
            ranges.Live,
            ranges.Health,
            sizes: null!,
            new CopyRoom(ranges.Nodes, ranges.Time),
            majorities: null!,
            ranges.Elections,
            ranges.Grains,
            silo: null!,
            ranges.Time
        );
}
