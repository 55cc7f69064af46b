using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Grains.Backups;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Cluster.Tests.Meta;

/// <summary>In a rolling upgrade nothing is written that a node of an earlier version would not understand.</summary>
public sealed class NodeFormatsTests
{
    private const string Today =
        """{"name":"n1","incarnation":"00000000-0000-0000-0000-000000000001","region":"local","weight":1"""
        + ""","state":"Active","http":null,"recordFormat":8}""";

    /// <summary>As release 5468e57a writes it.</summary>
    private const string Last =
        """{"name":"n2","incarnation":"00000000-0000-0000-0000-000000000002","region":"local","weight":1"""
        + ""","state":"Active","http":null,"recordFormat":7}""";

    /// <summary>As release 1969709 writes it.</summary>
    private const string Earlier =
        """{"name":"n2","incarnation":"00000000-0000-0000-0000-000000000002","region":"local","weight":1"""
        + ""","state":"Active","http":null}""";

    [Fact]
    public void What_is_new_is_written_once_all_nodes_know_it()
    {
        Assert.True(View(Today).AllNodesKnow(NodeRow.CurrentRecordFormat));
        Assert.False(View(Today, Earlier).AllNodesKnow(NodeRow.FormatOf020));
    }

    [Fact]
    public void Terms_and_signatures_are_not_used_beside_the_last_release()
    {
        Assert.True(InUse(Today).LogsStampTerms);
        Assert.False(InUse(Today, Last).LogsStampTerms);
        Assert.Equal((true, false), (InUse(Today).SignsTransactions, InUse(Today, Last).SignsTransactions));
        Assert.False(View(Today).LogsStampTerms); // a node that already votes may have no row yet
    }

    [Fact]
    public void A_put_that_keeps_an_expiry_is_refused_beside_the_last_release()
    {
        var put = new KeyWrite("k"u8.ToArray(), WriteKind.Put, default, "", WriteCondition.None, TimeToLive: null);
        var keeping = put with { KeepsExpiry = true };

        Assert.Null(KeptExpiry.Check(keeping, InUse(Today)));
        Assert.Null(KeptExpiry.Check(put, InUse(Today, Last)));
        Assert.Equal(ErrorCode.Unavailable, KeptExpiry.Check(keeping, InUse(Today, Last))?.Code);
        Assert.Equal(ErrorCode.Unavailable, KeptExpiry.Check(keeping, view: null)?.Code);
    }

    [Fact]
    public void Ranges_move_once_all_nodes_know_it_but_for_those_that_are_lost()
    {
        Assert.True(View(Today).MayMove);
        Assert.False(View(Today, Earlier).MayMove);
        Assert.True(WithLost("n2").MayMove);
    }

    [Fact]
    public void No_backup_or_restore_begins_beside_an_earlier_node()
    {
        BackupJobs.RequireRoom(View(Today), BackupJobKind.Restore);
        Assert.Contains(
            "node n2 runs an earlier version",
            Assert
                .Throws<GrainDbException>(() => BackupJobs.RequireRoom(View(Today, Earlier), BackupJobKind.Backup))
                .Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void A_lost_earlier_node_blocks_only_restores()
    {
        BackupJobs.RequireRoom(WithLost("n2"), BackupJobKind.Backup);
        Assert.Throws<GrainDbException>(() => BackupJobs.RequireRoom(WithLost("n2"), BackupJobKind.Restore));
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

    private static MetaSnapshot WithLost(params string[] lost) =>
        MetaSnapshot.FromRows([
            .. RowsOf(Today, Earlier),
            Row(MetaRows.BalancerKey, MetaRows.Encode(new BalancerRow("planned", IsOff: false) { Lost = lost })),
        ]);

    private static MetaSnapshot InUse(params string[] nodes) =>
        MetaSnapshot.FromRows([
            Row(MetaRows.CatalogKey, MetaRows.Encode(new CatalogRow(Guid.Empty, NextRangeId: 2, 1))),
            .. RowsOf(nodes)[1..],
        ]);

    private static MetaSnapshot View(params string[] nodes) => MetaSnapshot.FromRows(RowsOf(nodes));

    private static ScanItem[] RowsOf(params string[] nodes) =>
        [
            Row(MetaRows.CatalogKey, MetaRows.Encode(new CatalogRow(Guid.Empty, 1, 1))),
            .. nodes.Select((node, index) => Row(MetaRows.NodeKey($"n{index + 1}"), Encoding.UTF8.GetBytes(node))),
        ];

    private static ScanItem Row(string key, byte[] value) =>
        new(MetaRows.Bytes(key), new Timestamp(1), MetaRows.ContentType, value);
}
