using GrainDb.Engine.Catalog;
using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Tests.Planning;

public sealed class PlacementPlannerTests
{
    private static CatalogSnapshot Cluster(int nodes, int ranges, int replicas, bool isDefault = false)
    {
        var keyspace = new KeyspaceDescriptor
        {
            Name = "shop",
            Partitioning = KeyspacePartitioning.Hash,
            Partitions = ranges,
            ReplicationFactor = replicas,
            HasDefaultReplicationFactor = isDefault,
        };
        var rows = new List<(string Key, byte[] Row)>
        {
            (MetaRows.CatalogKey, MetaRows.Encode(new CatalogRow(Guid.NewGuid(), ranges + 1, 1))),
            (MetaRows.KeyspaceKey("shop"), MetaRows.Encode(new KeyspaceRow(keyspace, KeyspaceState.Active))),
        };
        rows.AddRange(
            Enumerable
                .Range(1, nodes)
                .Select(i =>
                    (
                        MetaRows.NodeKey($"node{i}"),
                        MetaRows.Encode(new NodeRow($"node{i}", Guid.NewGuid(), "local", 1, NodeState.Active, null))
                    )
                )
        );
        rows.AddRange(
            Enumerable
                .Range(1, ranges)
                .Select(i =>
                    (
                        MetaRows.RangeKey(new RangeId(i)),
                        MetaRows.Encode(
                            new RangeDescriptor(
                                new RangeId(i),
                                "shop",
                                i == 1 ? [] : [(byte)(i * 256 / (ranges + 1))],
                                null,
                                1,
                                [
                                    .. Enumerable
                                        .Range(0, replicas)
                                        .Select(k => new ReplicaDescriptor(
                                            $"node{((i + k) % Math.Min(nodes, Math.Max(3, replicas))) + 1}",
                                            Guid.NewGuid()
                                        )),
                                ]
                            )
                        )
                    )
                )
        );
        return CatalogSnapshot.FromRows(
            rows.Select(row => new ScanItem(MetaRows.Bytes(row.Key), new Timestamp(1), MetaRows.ContentType, row.Row))
        );
    }

    private static PlacementPlan Plan(CatalogSnapshot snapshot, IReadOnlyList<NodeRow> nodes, bool spreads = true) =>
        PlacementPlanner.Plan(snapshot, nodes, spreads, _ => default);

    [Theory]
    [InlineData(1)] // with three, the old nodes have every range and could not get one
    [InlineData(3)]
    public void A_fourth_node_gets_a_quarter_and_nothing_moves_between_the_others(int replicas)
    {
        var snapshot = Cluster(nodes: 4, ranges: 40, replicas);
        var plan = Plan(snapshot, snapshot.Nodes);
        Assert.All(plan.Ranges.Where(planned => planned.Moves), planned => Assert.Equal(["node4"], planned.To));
        var leads = snapshot.Ranges.CountBy(range =>
            plan.Ranges.FirstOrDefault(planned => planned.Range == range)?.Target[0] ?? range.Replicas[0].Node
        );
        Assert.All(leads, node => Assert.Equal(10, node.Value));
    }

    [Theory]
    [InlineData(4)]
    [InlineData(6)]
    public void After_splits_all_nodes_get_their_share_of_that_keyspace_alone(int nodes)
    {
        var snapshot = Cluster(nodes, ranges: 12, replicas: 3);
        Assert.Empty(PlacementPlanner.PlanAfterSplits(snapshot, ["other"], _ => default).Ranges);

        var plan = PlacementPlanner.PlanAfterSplits(snapshot, ["shop"], _ => default);

        var targets = snapshot
            .Ranges.Select(range =>
                plan.Ranges.FirstOrDefault(planned => planned.Range == range)?.Target ?? [.. range.Nodes]
            )
            .ToList();
        Assert.All(targets.CountBy(target => target[0]), node => Assert.Equal(12 / nodes, node.Value));
        Assert.All(targets.SelectMany(target => target).CountBy(name => name), node =>
            Assert.Equal(36 / nodes, node.Value)
        );
    }

    [Fact]
    public void A_node_that_leaves_holds_nothing_afterwards_whether_or_not_ranges_are_spread()
    {
        var snapshot = Cluster(nodes: 4, ranges: 40, replicas: 3);
        NodeRow[] nodes =
        [
            .. snapshot.Nodes.Select(node => node.Name == "node2" ? node with { State = NodeState.Draining } : node),
        ];
        foreach (var spreads in new[] { true, false })
        {
            var plan = Plan(snapshot, nodes, spreads);
            Assert.DoesNotContain(plan.Ranges, planned => planned.Target.Contains("node2"));
            Assert.All(snapshot.Ranges.Where(range => range.On("node2") is not null), range =>
                Assert.Contains(plan.Ranges, planned => planned.Range == range)
            );
        }
    }

    [Fact]
    public void Too_few_others_keep_a_node_that_should_leave()
    {
        var snapshot = Cluster(nodes: 3, ranges: 4, replicas: 3);
        NodeRow[] nodes =
        [
            .. snapshot.Nodes.Select(node => node.Name == "node2" ? node with { State = NodeState.Draining } : node),
        ];
        Assert.All(Plan(snapshot, nodes).Ranges, planned => Assert.Equal(3, planned.Target.Length));
    }

    [Fact]
    public void A_default_of_one_replica_becomes_three_when_there_are_three_nodes_and_a_wish_for_one_stays()
    {
        Assert.Empty(
            Plan(
                Cluster(nodes: 2, ranges: 2, replicas: 1, isDefault: true),
                Cluster(nodes: 2, ranges: 2, replicas: 1).Nodes
            ).Raised
        );
        var snapshot = Cluster(nodes: 3, ranges: 2, replicas: 1, isDefault: true);
        var plan = Plan(snapshot, snapshot.Nodes);
        Assert.Equal(3, Assert.Single(plan.Raised).ReplicationFactor);
        Assert.All(plan.Ranges, planned => Assert.Equal(3, planned.Target.Length));
        Assert.Empty(Plan(Cluster(nodes: 3, ranges: 2, replicas: 1), snapshot.Nodes).Raised);
    }
}
