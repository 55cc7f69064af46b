using GrainDb.Engine.Planning;
using GrainDb.Engine.Ring;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Tests.Planning;

public sealed class KeyspacePlacementTests
{
    private static readonly HashRing Ring = new(
        1,
        Enumerable.Range(1, 5).Select(number => new RingNode($"node{number}", 1))
    );

    private static RingRange[] Ranges =>
        [.. Enumerable.Range(0, 64).Select(index => new RingRange(new RangeId(index + 1), (ulong)index << 58, []))];

    [Fact]
    public void With_all_nodes_up_it_is_the_rings_own_placement()
    {
        var expected = RangePlacement.Assign(Ring, Ranges, 3).Select(range => range.Replicas);
        Assert.Equal(expected, KeyspacePlacement.Assign(Ring, Ranges, 3, _ => true));
    }

    [Fact]
    public void A_node_that_is_down_gets_nothing_while_enough_others_are_up()
    {
        var placed = KeyspacePlacement.Assign(Ring, Ranges, 3, name => name != "node4");
        Assert.All(placed, nodes =>
        {
            Assert.Equal(3, nodes.Distinct().Count());
            Assert.DoesNotContain("node4", nodes);
        });
        Assert.All(placed.CountBy(nodes => nodes[0]), led => Assert.Equal(Ranges.Length / 4, led.Value));
    }

    [Fact]
    public void Nodes_that_are_down_share_the_places_that_are_left_and_come_last()
    {
        string[] up = ["node1", "node3"];
        var placed = KeyspacePlacement.Assign(Ring, Ranges, 3, up.Contains);
        Assert.All(placed, nodes =>
        {
            Assert.Equal(3, nodes.Distinct().Count());
            Assert.Equal(up, nodes.Take(2).Order(StringComparer.Ordinal));
        });
        Assert.Equal(
            ["node2", "node4", "node5"],
            placed.Select(nodes => nodes[2]).Distinct().Order(StringComparer.Ordinal)
        );
    }

    [Theory]
    [InlineData(KeyspaceFamily.Strong, 1, 1)]
    [InlineData(KeyspaceFamily.Strong, 2, 2)]
    [InlineData(KeyspaceFamily.Strong, 3, 2)]
    [InlineData(KeyspaceFamily.Strong, 5, 3)]
    [InlineData(KeyspaceFamily.Eventual, 3, 1)]
    public void A_strong_range_needs_a_majority_at_once(KeyspaceFamily family, int factor, int required) =>
        Assert.Equal(required, KeyspacePlacement.RequiredReplicas(family, factor));
}
