using GrainDb.Engine.Catalog;
using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Tests.Planning;

public sealed class NodesThatLeaveTests
{
    private static readonly OperationRow Removal = new(
        "removal",
        OperationKind.Decommission,
        "node4",
        DateTimeOffset.UnixEpoch
    );

    private static CatalogSnapshot Cluster(NodeState state, bool isLeaving) =>
        CatalogSnapshot.FromRows(
            new (string Key, byte[] Row)[]
            {
                (MetaRows.CatalogKey, MetaRows.Encode(new CatalogRow(Guid.NewGuid(), 1, 1))),
                (
                    MetaRows.NodeKey("node4"),
                    MetaRows.Encode(
                        new NodeRow("node4", Guid.NewGuid(), "local", 1, state, null) { IsLeaving = isLeaving }
                    )
                ),
                (MetaRows.OperationKey(Removal.Id), MetaRows.Encode(Removal)),
            }.Select(row => new ScanItem(MetaRows.Bytes(row.Key), new Timestamp(1), MetaRows.ContentType, row.Row))
        );

    /// <summary>
    /// Only a node that leaves for good is ever removed: the operation would wait for that without end.
    /// </summary>
    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void A_removal_ends_when_the_node_is_only_to_be_drained(bool isLeaving, bool ends)
    {
        var snapshot = Cluster(NodeState.Draining, isLeaving: true);
        NodeRow[] nodes = [snapshot.FindNode("node4")! with { IsLeaving = isLeaving }];

        var changes = OperationRows.Begin(
            snapshot,
            nodes,
            PlacementPlanner.Plan(snapshot, nodes, spreads: false, _ => default),
            new OperationRow("next", OperationKind.Drain, "node4", DateTimeOffset.UnixEpoch)
        );

        var ended = changes
            .Where(change => change.Key == MetaRows.OperationKey(Removal.Id))
            .Select(change => MetaRows.Decode<OperationRow>(change.Row).State);
        Assert.Equal(ends ? [OperationState.Cancelled] : [], ended);
    }

    [Fact]
    public void A_plan_brings_no_removed_node_back()
    {
        var request = new RingPlanRequest([], ["node4"], new Dictionary<string, double>());

        Assert.Equal(
            NodeState.Draining,
            Assert.Single(RingPlans.Apply(Cluster(NodeState.Active, isLeaving: false), request)).State
        );
        var refused = Assert.Throws<GrainDbException>(() =>
            RingPlans.Apply(Cluster(NodeState.Removed, isLeaving: true), request)
        );

        Assert.Contains("no node 'node4'", refused.Message, StringComparison.Ordinal);
    }
}
