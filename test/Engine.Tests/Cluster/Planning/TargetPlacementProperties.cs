using CsCheck;
using GrainDb.Engine.Ring;
using GrainDb.Engine.Tests.Ring;
using GrainDb.Engine.Topology;

namespace GrainDb.Engine.Tests.Planning;

public sealed class TargetPlacementProperties
{
    /// <summary>
    /// A ring, ranges that lie on some of its nodes and on some that leave, and a number of replicas.
    /// </summary>
    private static readonly Gen<(HashRing Ring, RingRange[] Ranges, int Replicas)> Cases = Gen.Select(
            RingGen.Rings(1, 7),
            Gen.Int[1, 60],
            Gen.Int[1, 5],
            Gen.Int[0, 9].HashSet[1, 5].Array[60]
        )
        .Select(
            (ring, count, replicas, holders) =>
                (
                    ring,
                    RingGen.Ranges(count, i =>
                        [
                            .. holders[i]
                                .Select(node => node < ring.Nodes.Count ? ring.Nodes[node].Name : $"leaving{node}"),
                        ]
                    ),
                    replicas
                )
        );

    private static IReadOnlyList<IReadOnlyList<string>> Kept(HashRing ring, RingRange[] ranges, int replicas) =>
        [.. ranges.Select(range => TargetPlacement.Keep(ring, range, replicas))];

    private static void AssertSafe(
        HashRing ring,
        RingRange[] ranges,
        int replicas,
        IReadOnlyList<IReadOnlyList<string>> targets
    ) => Assert.All(ranges.Zip(targets), pair =>
        {
            var (range, target) = pair;
            Assert.Equal(target.Count, target.Distinct().Count());
            Assert.True(target.Count <= replicas);
            Assert.True(
                target.Count >= Math.Min(replicas, Math.Max(ring.Nodes.Count, range.Replicas.Count)),
                "it would have fewer replicas than it has or could have"
            );
            var stays = target.Where(name => !ring.TryGetIndex(name, out _)).ToList();
            Assert.All(stays, name => Assert.Contains(name, range.Replicas));
            Assert.True(
                stays.Count == 0 || ring.Nodes.Count < replicas,
                "a node that leaves keeps a range that another one could hold"
            );
        });

    [Fact]
    public void Spreading_never_loses_replicas_and_empties_nodes_that_leave() =>
        Cases.Sample(
            (ring, ranges, replicas) =>
                AssertSafe(ring, ranges, replicas, TargetPlacement.Spread(ring, ranges, replicas))
        );

    [Fact]
    public void Keeping_never_loses_replicas_and_empties_nodes_that_leave() =>
        Cases.Sample((ring, ranges, replicas) => AssertSafe(ring, ranges, replicas, Kept(ring, ranges, replicas)));

    [Fact]
    public void Keeping_moves_nothing_between_nodes_that_stay() =>
        Cases.Sample((ring, ranges, replicas) => Assert.All(ranges.Zip(Kept(ring, ranges, replicas)), pair =>
                {
                    var staying = pair.First.Replicas.Where(name => ring.TryGetIndex(name, out _)).Take(replicas);
                    Assert.Equal(staying, pair.Second.Take(staying.Count()));
                }));

    [Fact]
    public void What_is_where_it_should_be_stays_there() =>
        Cases.Sample(
            (ring, ranges, replicas) =>
            {
                var targets = TargetPlacement.Spread(ring, ranges, replicas);
                RingRange[] moved = [.. ranges.Select((range, i) => range with { Replicas = targets[i] })];
                Assert.Equal(targets, TargetPlacement.Spread(ring, moved, replicas));
                Assert.Equal(targets, Kept(ring, moved, replicas));
            }
        );
}
