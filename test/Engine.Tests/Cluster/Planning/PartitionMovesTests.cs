using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs.Moves;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Tests.Planning;

/// <summary>The steps of one partition on node1, node2 and node3, of a cluster of five nodes.</summary>
public sealed class PartitionMovesTests
{
    private static readonly ReplicaDescriptor[] Before = [On(1), On(2), On(3)];
    private static readonly RangeId Partition = new(1);

    private static ReplicaDescriptor On(int node) => new($"node{node}", new Guid(node, 0, 0, new byte[8]));

    private static MoveRow To(params string[] target) =>
        new(Partition, "op", target) { Source = ["node1", "node2", "node3"] };

    /// <summary>The rows of range and move after the next step; null where it leaves one as it is.</summary>
    private static (RangeDescriptor? Range, MoveRow? Move) Next(
        MoveRow move,
        string[]? lost = null,
        string[]? copies = null,
        long? comparedUnder = null,
        params ReplicaDescriptor[] complete
    )
    {
        var keyspace = new KeyspaceDescriptor
        {
            Name = "wide",
            Family = KeyspaceFamily.Eventual,
            Partitioning = KeyspacePartitioning.Hash,
            ReplicationFactor = 3,
        };
        keyspace = copies is null ? keyspace : keyspace with { Regions = new KeyspaceRegions { Copies = copies } };
        string RegionOf(int node) => copies is not null && node == 3 ? "far" : "local";
        (string Key, byte[] Row)[] rows =
        [
            (MetaRows.CatalogKey, MetaRows.Encode(new CatalogRow(Guid.Empty, 2, 1))),
            (MetaRows.KeyspaceKey("wide"), MetaRows.Encode(new KeyspaceRow(keyspace, KeyspaceState.Active))),
            (
                MetaRows.RangeKey(Partition),
                MetaRows.Encode(new RangeDescriptor(Partition, "wide", [], null, 7, Before))
            ),
            (MetaRows.MoveKey(Partition), MetaRows.Encode(move)),
            (MetaRows.BalancerKey, MetaRows.Encode(new BalancerRow("", IsOff: false) { Lost = lost })),
            .. Enumerable
                .Range(1, 5)
                .Select(i =>
                    (
                        MetaRows.NodeKey($"node{i}"),
                        MetaRows.Encode(
                            new NodeRow($"node{i}", Guid.NewGuid(), RegionOf(i), 1, NodeState.Active, null)
                            {
                                RecordFormat = NodeRow.CurrentRecordFormat,
                            }
                        )
                    )
                ),
        ];
        var snapshot = CatalogSnapshot.FromRows(
            rows.Select(row => new ScanItem(MetaRows.Bytes(row.Key), new Timestamp(1), MetaRows.ContentType, row.Row))
        );
        var reports = complete.ToDictionary(
            replica => replica.Id,
            replica => new ReplicaReport
            {
                Range = Partition,
                Replica = replica.Id,
                Bytes = 10,
                ComparedUnder = comparedUnder,
                Eventual = new EventualReplicaReport(0, IsJoined: true, NeedsRepair: false, 0, 0, 0, 0, null),
            }
        );
        var changes = PartitionMoves
            .Next(snapshot, reports, name => !(lost ?? []).Contains(name), Guid.NewGuid)
            .ToDictionary(change => change.Key, change => change.Row!);
        return (
            changes.TryGetValue(MetaRows.RangeKey(Partition), out var range)
                ? MetaRows.Decode<RangeDescriptor>(range)
                : null,
            changes.TryGetValue(MetaRows.MoveKey(Partition), out var moved) ? MetaRows.Decode<MoveRow>(moved) : null
        );
    }

    [Fact]
    public void Old_and_new_replicas_count_under_a_new_version_until_each_newcomer_is_complete()
    {
        var (range, begun) = Next(To("node1", "node2", "node4"));
        Assert.Equal((8, 3), (range!.Generation, range.Replicas.Length));
        Assert.Equal(["node1", "node2", "node4"], begun!.Incoming!.Select(replica => replica.Node));

        Assert.Equal((null, null), Next(begun)); // nobody says that the newcomer is complete
        var (moved, done) = Next(begun, complete: begun.Incoming![2]);
        Assert.Equal(["node1", "node2", "node4"], moved!.Nodes);
        Assert.Equal((true, 10L, null), (done!.IsReached, done.Moved, done.Incoming));
        Assert.Equal([On(3)], done.Leaving!);
        Assert.Equal(["node1", "node2", "node4"], moved.Coordinators!);
    }

    [Fact]
    public void When_other_nodes_are_wanted_the_old_replicas_count_alone_again()
    {
        var (_, begun) = Next(To("node1", "node2", "node4"));
        var (range, back) = Next(begun! with { Target = ["node1", "node2", "node5"] }, complete: begun!.Incoming![2]);
        Assert.Equal(Before, range!.Replicas);
        Assert.Null(back!.Incoming);
        Assert.Equal([begun.Incoming![2]], back.Leaving!);
    }

    [Fact]
    public void A_node_gets_no_new_replica_before_its_old_one_is_deleted() =>
        Assert.Equal((null, null), Next(To("node1", "node2", "node4") with { Leaving = [On(4)] }));

    [Fact]
    public void A_move_waits_for_a_lost_region_until_the_keyspace_no_longer_names_it()
    {
        Assert.Equal((null, null), Next(To("node1", "node4", "node3"), lost: ["node3"], copies: ["local", "far"]));
        Assert.NotNull(Next(To("node1", "node2"), lost: ["node3"], copies: ["local"]).Move);
        Assert.Equal(
            (null, null),
            Next(To("node4", "node5"), lost: ["node1", "node2", "node3"], copies: ["elsewhere"])
        );
    }

    [Fact]
    public void A_region_leaves_when_each_replica_that_stays_was_compared_under_the_joint_configuration()
    {
        var (joint, local) = (To("node1", "node2") with { Incoming = [On(1), On(2)] }, (string[])["local"]);

        Assert.Equal((null, null), Next(joint, copies: local, comparedUnder: 6, complete: [On(1), On(2)]));
        Assert.Equal((null, null), Next(joint, copies: local, comparedUnder: 7, complete: On(1)));
        var (moved, done) = Next(joint, copies: local, comparedUnder: 7, complete: [On(1), On(2)]);
        Assert.Equal(["node1", "node2"], moved!.Nodes);
        Assert.Equal([On(3)], done!.Leaving!);
    }

    [Fact]
    public void A_region_leaves_without_the_comparison_of_a_lost_node()
    {
        var (joint, local) = (To("node1", "node2") with { Incoming = [On(1), On(2)] }, (string[])["local"]);

        Assert.NotNull(Next(joint, lost: ["node2"], local, comparedUnder: 7, complete: On(1)).Range);
        Assert.Equal((null, null), Next(joint, lost: ["node1", "node2"], local));
    }

    [Fact]
    public void Where_too_few_old_replicas_are_left_nothing_begins()
    {
        Assert.NotNull(Next(To("node1", "node2", "node4"), lost: ["node3"]).Move);
        Assert.Equal((null, null), Next(To("node1", "node4", "node5"), lost: ["node2", "node3"]));
    }
}
