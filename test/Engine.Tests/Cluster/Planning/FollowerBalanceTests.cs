using GrainDb.Engine.Ring;
using GrainDb.Engine.Topology;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Tests.Planning;

public sealed class FollowerBalanceTests
{
    /// <remarks>
    /// A node holds each range once at most. What is too much for a heavy one is shared by the others.
    /// </remarks>
    [Theory]
    [InlineData(40, new[] { 1.0, 1, 1, 1 }, new[] { 30, 30, 30, 30 })]
    [InlineData(70, new[] { 1.0, 1, 1, 1, 1, 1, 1 }, new[] { 30, 30, 30, 30, 30, 30, 30 })]
    [InlineData(200, new[] { 1.0, 2, 0.5, 1 }, new[] { 160, 200, 80, 160 })]
    [InlineData(100, new[] { 8.0, 1, 1, 1 }, new[] { 100, 67, 67, 67 })]
    public void EveryNodeHasItsShareAndKeepsItsLeaders(int count, double[] weights, int[] shares)
    {
        var ring = new HashRing(1, weights.Select((weight, index) => new RingNode($"n{index}", weight)).ToArray());
        var before = Place(ring, count, _ => []);

        var targets = Even(ring, before, [.. before.Select(range => range.ToArray())]);

        var replicas = targets.SelectMany(target => target).CountBy(name => name).ToDictionary();
        Assert.All(shares.Index(), share =>
            Assert.InRange(replicas[$"n{share.Index}"], (share.Item * 0.9) - 1, (share.Item * 1.1) + 1)
        );
        Assert.All(targets, target => Assert.Equal(3, target.Distinct().Count()));
        Assert.Equal(before.Select(range => range[0]), targets.Select(target => target[0]));
    }

    [Fact]
    public void WhatIsEvenStaysAsItIs()
    {
        var ring = new HashRing(1, Enumerable.Range(0, 5).Select(index => new RingNode($"n{index}", 1)).ToArray());
        var placed = Even(ring, Place(ring, 60, _ => []), Place(ring, 60, _ => []));

        var again = Even(ring, placed, Place(ring, 60, index => placed[index]));

        Assert.Equal(placed.Select(range => range.Order()), again.Select(range => range.Order()));
    }

    private static List<string[]> Even(HashRing ring, List<string[]> holders, List<string[]> wanted)
    {
        FollowerBalance.Even(
            ring,
            [.. holders.Zip(wanted, (held, target) => ((IReadOnlyCollection<string>)held, target))]
        );
        return wanted;
    }

    /// <summary>As keyspaces of one range each, whose followers chance puts somewhere.</summary>
    private static List<string[]> Place(HashRing ring, int count, Func<int, string[]> holders) =>
        [
            .. Enumerable
                .Range(0, count)
                .Select(index =>
                    TargetPlacement
                        .Spread(
                            ring,
                            [new RingRange(new RangeId(index + 1), HashRing.Token($"range {index}"), holders(index))],
                            3
                        )[0]
                        .ToArray()
                ),
        ];
}
