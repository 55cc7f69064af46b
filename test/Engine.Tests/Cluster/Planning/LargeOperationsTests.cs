using GrainDb.Engine.Catalog;
using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Tests.Planning;

/// <summary>An operation that moves more ranges than can be written at once, while balancing is off.</summary>
[OnlyInCi]
public sealed class LargeOperationsTests
{
    private const int Ranges = 4000;

    private readonly Dictionary<string, byte[]> _rows = [];

    public LargeOperationsTests()
    {
        var keyspace = new KeyspaceDescriptor
        {
            Name = "shop",
            Partitioning = KeyspacePartitioning.Hash,
            Partitions = Ranges,
            ReplicationFactor = 1,
        };
        Apply([
            MetaChange.Put(MetaRows.CatalogKey, new CatalogRow(Guid.NewGuid(), Ranges + 1, 1)),
            MetaChange.Put(MetaRows.BalancerKey, new BalancerRow("", IsOff: true)),
            MetaChange.Put(MetaRows.KeyspaceKey("shop"), new KeyspaceRow(keyspace, KeyspaceState.Active)),
            .. Enumerable
                .Range(1, 2)
                .Select(i =>
                    MetaChange.Put(
                        MetaRows.NodeKey($"node{i}"),
                        new NodeRow($"node{i}", Guid.NewGuid(), "local", i == 1 ? 1 : 3, NodeState.Active, null)
                    )
                ),
            .. Enumerable
                .Range(1, Ranges)
                .Select(i =>
                    MetaChange.Put(
                        MetaRows.RangeKey(new RangeId(i)),
                        new RangeDescriptor(
                            new RangeId(i),
                            "shop",
                            i == 1 ? [] : [(byte)(i >> 8), (byte)i],
                            null,
                            1,
                            [new ReplicaDescriptor("node1", Guid.NewGuid())]
                        )
                    )
                ),
        ]);
    }

    private CatalogSnapshot Snapshot =>
        CatalogSnapshot.FromRows(
            _rows.Select(row => new ScanItem(
                MetaRows.Bytes(row.Key),
                new Timestamp(1),
                MetaRows.ContentType,
                row.Value
            ))
        );

    [LongTheory]
    [InlineData(OperationKind.Weight)]
    [InlineData(OperationKind.Plan)]
    public void It_goes_on_until_all_ranges_are_where_it_wants_them(OperationKind kind)
    {
        var operation = new OperationRow("large", kind, Node: null, DateTimeOffset.UnixEpoch);
        var wanted = Begin(operation).Ranges.ToDictionary(planned => planned.Range.Id, planned => planned.Target[0]);
        Assert.Equal(Ranges * 3 / 4, wanted.Count);

        Arrive();
        Assert.False(OperationRows.IsDone(Snapshot, operation));
        Assert.Equal(operation, OperationRows.FindUnfinished(Snapshot));
        Begin(operation);
        Assert.Equal(operation, Assert.Single(Snapshot.Operations));
        Assert.False(OperationRows.IsDone(Snapshot, operation));

        Arrive();
        Assert.True(OperationRows.IsDone(Snapshot, operation));
        Assert.Null(OperationRows.FindUnfinished(Snapshot));
        Assert.All(Snapshot.Ranges, range =>
            Assert.Equal(wanted.GetValueOrDefault(range.Id, "node1"), range.Replicas[0].Node)
        );
        Assert.Equal(wanted.Count, OperationRows.View(Snapshot, operation, waitingFor: null).Ranges);
    }

    [Fact]
    public void Another_operation_takes_over_when_the_nodes_have_changed()
    {
        Begin(new OperationRow("large", OperationKind.Weight, Node: null, DateTimeOffset.UnixEpoch));
        Apply([MetaChange.Put(MetaRows.BalancerKey, Snapshot.Balancer! with { IsPartial = true })]);
        Assert.NotNull(OperationRows.FindUnfinished(Snapshot));

        Apply([
            MetaChange.Put(
                MetaRows.NodeKey("node3"),
                new NodeRow("node3", Guid.NewGuid(), "local", 1, NodeState.Active, null)
            ),
        ]);
        Assert.Null(OperationRows.FindUnfinished(Snapshot));
    }

    private PlacementPlan Begin(OperationRow operation)
    {
        var snapshot = Snapshot;
        var plan = PlacementPlanner.Plan(snapshot, snapshot.Nodes, OperationRows.Spreads(snapshot, operation), _ =>
            default
        );
        Apply(OperationRows.Begin(snapshot, snapshot.Nodes, plan, operation));
        return plan;
    }

    /// <summary>All ranges that move are there.</summary>
    private void Arrive()
    {
        var snapshot = Snapshot;
        foreach (var move in snapshot.Moves.Where(move => !move.IsReached))
        {
            var range = snapshot.FindRange(move.Range)!;
            Apply([
                MetaChange.Put(MetaRows.MoveKey(move.Range), move with { IsReached = true }),
                MetaChange.Put(
                    MetaRows.RangeKey(move.Range),
                    range with
                    {
                        Replicas = [.. move.Target.Select(node => new ReplicaDescriptor(node, Guid.NewGuid()))],
                    }
                ),
            ]);
        }
    }

    private void Apply(IEnumerable<MetaChange> changes)
    {
        foreach (var change in changes.ToList())
        {
            if (change.Row is null)
                _rows.Remove(change.Key);
            else
                _rows[change.Key] = change.Row;
        }
    }
}
