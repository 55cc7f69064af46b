using System.Text;
using System.Text.Json;
using GrainDb.Engine.Backups;
using GrainDb.Engine.Catalog;
using GrainDb.Grains.Access;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Cluster.Tests.Meta;

/// <summary>In a rolling upgrade nothing is written that a node of an earlier version would not understand.</summary>
public sealed class NodeFormatsTests
{
    private const string Today =
        """{"name":"n1","incarnation":"00000000-0000-0000-0000-000000000001","region":"local","weight":1"""
        + ""","state":"Active","http":null,"recordFormat":13}""";

    /// <summary>As release ec070039 writes it.</summary>
    private const string Last =
        """{"name":"n2","incarnation":"00000000-0000-0000-0000-000000000002","region":"local","weight":1"""
        + ""","state":"Active","http":null,"recordFormat":12}""";

    /// <summary>As release 1969709 writes it.</summary>
    private const string Earlier =
        """{"name":"n2","incarnation":"00000000-0000-0000-0000-000000000002","region":"local","weight":1"""
        + ""","state":"Active","http":null}""";

    [Fact]
    public void What_is_new_is_written_once_all_nodes_know_it()
    {
        Assert.True(InUse(Today).AllNodesKnow(NodeRow.FormatOf080));
        Assert.False(InUse(Today, Last).AllNodesKnow(NodeRow.FormatOf080));
        Assert.False(InUse(Today, Earlier).AllNodesKnow(NodeRow.FormatOf080));
    }

    [Fact]
    public void A_key_for_monitoring_waits_until_all_nodes_can_read_its_role()
    {
        ApiKeyStore.RequireKnownRole(InUse(Today), Role.Monitor);
        ApiKeyStore.RequireKnownRole(InUse(Today, Last), Role.Reader);

        Assert.Throws<GrainDbException>(() => ApiKeyStore.RequireKnownRole(InUse(Today, Last), Role.Monitor));
    }

    [Fact]
    public void Nothing_new_is_written_while_a_node_that_votes_may_have_no_row()
    {
        Assert.False(View(Today).AllNodesKnow(NodeRow.FormatOf080));
        Assert.False(InUse().AllNodesKnow(NodeRow.FormatOf080));
    }

    [Theory]
    [InlineData(NodeRow.FormatOf080, NodeState.Active, true)]
    [InlineData(NodeRow.FormatOf070, NodeState.Removed, true)]
    [InlineData(NodeRow.FormatOf070, NodeState.Draining, false)]
    public void The_write_that_leaves_no_older_node_raises_the_format(int format, NodeState state, bool raises)
    {
        var view = InUse(Today, Last);
        var row = view.FindNode("n2")! with { RecordFormat = format, State = state };

        var raised = ClusterFormat.RaiseWith(view, view.Catalog, [MetaChange.Put(MetaRows.NodeKey("n2"), row)]);

        Assert.Equal(raises, raised is not null);
    }

    [Fact]
    public void A_fresh_database_gets_its_format_with_its_first_keyspace()
    {
        var fresh = View(Today);
        Assert.Null(ClusterFormat.RaiseWith(fresh, fresh.Catalog, []));
        Assert.NotNull(ClusterFormat.RaiseWith(fresh, fresh.Catalog with { NextRangeId = 2 }, []));
    }

    [Fact]
    public void A_removed_node_counts_until_the_format_keeps_its_release_out()
    {
        var removed = Last.Replace("Active", "Removed", StringComparison.Ordinal);
        Assert.False(InUse(Today, removed).AllNodesKnow(NodeRow.FormatOf080));
        Assert.False(ClusterFormat.IsTooOld(NodeRow.FormatOf070, InUse(Today, removed)));

        var raised = Using(NodeRow.FormatOf080, Today, removed);

        Assert.True(raised.AllNodesKnow(NodeRow.FormatOf080));
        Assert.True(ClusterFormat.IsTooOld(NodeRow.FormatOf070, raised));
        Assert.Null(ClusterFormat.RaiseWith(raised, raised.Catalog, []));
    }

    [Fact]
    public void No_release_reads_a_catalog_of_a_later_format()
    {
        Assert.Throws<InvalidDataException>(() => Using(NodeRow.CurrentRecordFormat + 1, Today));

        // As releases up to 0.3.0 read the row.
        var row = MetaRows.Encode(new ClusterFormat(NodeRow.FormatOf080));
        Assert.Throws<JsonException>(() => MetaRows.Decode<NodeRow>(row));
        Assert.Contains("needs release 0.8.0", System.Text.Encoding.UTF8.GetString(row), StringComparison.Ordinal);
    }

    [Fact]
    public void A_node_that_is_lost_during_a_restore_makes_the_balancer_plan_again()
    {
        Assert.Empty(RestoreSteps.PlaceAgain(WithLost(), WithLost(), []));
        var row = MetaRows.Decode<BalancerRow>(
            Assert.Single(RestoreSteps.PlaceAgain(WithLost(), WithLost("n2"), [])).Row!
        );
        Assert.Equal(("", "n2"), (row.Basis, Assert.Single(row.Lost!)));
    }

    private static CatalogSnapshot WithLost(params string[] lost) =>
        CatalogSnapshot.FromRows([
            .. RowsOf(Today, Earlier),
            Row(MetaRows.BalancerKey, MetaRows.Encode(new BalancerRow("planned", IsOff: false) { Lost = lost })),
        ]);

    private static CatalogSnapshot InUse(params string[] nodes) =>
        CatalogSnapshot.FromRows([
            Row(MetaRows.CatalogKey, MetaRows.Encode(new CatalogRow(Guid.Empty, NextRangeId: 2, 1))),
            .. RowsOf(nodes)[1..],
        ]);

    private static CatalogSnapshot Using(int format, params string[] nodes) =>
        CatalogSnapshot.FromRows([
            Row(MetaRows.CatalogKey, MetaRows.Encode(new CatalogRow(Guid.Empty, NextRangeId: 2, 1))),
            Row(ClusterFormat.Key, MetaRows.Encode(new ClusterFormat(format))),
            .. RowsOf(nodes)[1..],
        ]);

    private static CatalogSnapshot View(params string[] nodes) => CatalogSnapshot.FromRows(RowsOf(nodes));

    private static ScanItem[] RowsOf(params string[] nodes) =>
        [
            Row(MetaRows.CatalogKey, MetaRows.Encode(new CatalogRow(Guid.Empty, 1, 1))),
            .. nodes.Select((node, index) => Row(MetaRows.NodeKey($"n{index + 1}"), Encoding.UTF8.GetBytes(node))),
        ];

    private static ScanItem Row(string key, byte[] value) =>
        new(MetaRows.Bytes(key), new Timestamp(1), MetaRows.ContentType, value);
}
