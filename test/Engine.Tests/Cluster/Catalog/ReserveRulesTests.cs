using GrainDb.Engine.Catalog;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Tests.Planning;
using GrainDb.Interfaces.Keyspaces;
using Xunit;

namespace GrainDb.Engine.Tests.Catalog;

public sealed class ReserveRulesTests
{
    private readonly RegionCatalog _catalog = new(3, "eu");

    public ReserveRulesTests() =>
        _catalog.Create(
            new()
            {
                Name = "shop",
                Partitions = 3,
                SplitKeys = ["d"u8.ToArray(), "t"u8.ToArray()],
                Indexes = [new("price", [], [], """["$.price"]""")],
            }
        );

    private CatalogSnapshot Snapshot => _catalog.Snapshot;

    private KeyspaceDescriptor Shop => _catalog.Keyspace("shop");

    private MetaChange Hiding => MetaChange.Put(Shop, KeyspaceState.Deleting);

    [Theory]
    [InlineData("hides a keyspace", true)]
    [InlineData("closes a keyspace", true)]
    [InlineData("removes a keyspace", true)]
    [InlineData("shortens a retention", true)]
    [InlineData("deletes an index", true)]
    [InlineData("merges a sealed range", true)]
    [InlineData("divides a range whose split is logged", true)]
    [InlineData("ends a split", true)]
    [InlineData("begins a split", false)]
    [InlineData("lengthens a retention", false)]
    [InlineData("creates a keyspace", false)]
    [InlineData("changes a range", false)]
    [InlineData("notes a backup", false)]
    public void Only_a_write_that_frees_or_finishes_something_may_use_the_reserve(string write, bool may)
    {
        var map = Snapshot.FindKeyspace("shop")!;
        var range = map.Ranges[1];
        var split = SplitRow.Plan(Snapshot, range, "k"u8.ToArray(), range.Replicas, new(1), _ => true, Guid.NewGuid);
        IEnumerable<MetaChange> rows = write switch
        {
            "hides a keyspace" => [Hiding],
            "closes a keyspace" => [MetaChange.Put(Shop, KeyspaceState.Closed)],
            "removes a keyspace" => KeyspaceRemoval.Next(Snapshot, map).Rows,
            "shortens a retention" => Active(Shop with { Retention = Shop.Retention / 2 }),
            "deletes an index" => Active(Shop with { Indexes = null }),
            "merges a sealed range" => MergeRules.RowsOf(Snapshot, range.Id, new(new(40), new(10))),
            "divides a range whose split is logged" => split.Divide(Snapshot, range, DateTimeOffset.UnixEpoch),
            "ends a split" => [MetaChange.Delete(MetaRows.SplitKey(range.Id))],
            "begins a split" => [MetaChange.Put(MetaRows.SplitKey(range.Id), split)],
            "lengthens a retention" => Active(Shop with { Retention = Shop.Retention * 2 }),
            "creates a keyspace" => Active(Shop with { Name = "other", Retention = KeyspaceLimits.MinRetention }),
            "changes a range" => [MetaChange.Put(MetaRows.RangeKey(range.Id), range)],
            _ => [new(MetaRows.BackupJobKey("1"), [])],
        };

        Assert.Equal(may, ReserveRules.MayUseReserve(Snapshot, Snapshot.Catalog, rows));

        static MetaChange[] Active(KeyspaceDescriptor keyspace) => [MetaChange.Put(keyspace, KeyspaceState.Active)];
    }

    [Fact]
    public void A_backup_may_use_it_while_a_deleted_keyspace_waits_for_one()
    {
        _catalog.Write(MetaChange.Put(Shop, KeyspaceState.Deleting, deletedAt: new(1)));

        Assert.True(ReserveRules.MayUseReserve(Snapshot, Snapshot.Catalog, [new(MetaRows.BackupJobKey("1"), [])]));
    }

    [Fact]
    public void A_write_that_adds_ranges_may_not_use_it() =>
        Assert.False(ReserveRules.MayUseReserve(Snapshot, Snapshot.Catalog with { NextRangeId = 99 }, [Hiding]));

    [Fact]
    public void No_write_asks_for_it_beside_a_node_of_the_last_release()
    {
        var old = Snapshot.FindNode("eu3")! with { RecordFormat = NodeRow.FormatOf050 };
        _catalog.Write(MetaChange.Put(MetaRows.NodeKey(old.Name), old));

        Assert.False(ReserveRules.MayUseReserve(Snapshot, Snapshot.Catalog, [Hiding]));
    }
}
