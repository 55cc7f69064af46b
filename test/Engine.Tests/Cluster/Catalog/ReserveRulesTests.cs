using GrainDb.Engine.Backups;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Tests.Planning;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;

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
    [InlineData("claims a split", true)]
    [InlineData("shortens a retention and names split keys", false)]
    [InlineData("lengthens a retention", false)]
    [InlineData("creates a keyspace", false)]
    [InlineData("changes a range", false)]
    [InlineData("notes a backup", false)]
    public void Only_a_write_that_frees_or_finishes_something_may_use_the_reserve(string write, bool may)
    {
        var map = Snapshot.FindKeyspace("shop")!;
        var range = map.Ranges[1];
        var split = SplitRow.Plan(Snapshot, range, "k"u8.ToArray(), range.Replicas, new(1), _ => true, Guid.NewGuid);
        var shorter = new KeyspacePatch(Shop.Retention / 2);
        IEnumerable<MetaChange> rows = write switch
        {
            "hides a keyspace" => [Hiding],
            "closes a keyspace" => [MetaChange.Put(Shop, KeyspaceState.Closed)],
            "removes a keyspace" => KeyspaceRemoval.Next(Snapshot, map).Rows,
            "shortens a retention" => Active(KeyspacePatches.Apply(Snapshot, "shop", shorter)),
            "shortens a retention and names split keys" => Active(
                KeyspacePatches.Apply(Snapshot, "shop", shorter with { SplitKeys = [] })
            ),
            "deletes an index" => Active(Shop with { Indexes = null }),
            "merges a sealed range" => MergeRules.RowsOf(Snapshot, range.Id, new(new(40), new(10))),
            "divides a range whose split is logged" => split.Divide(Snapshot, range, DateTimeOffset.UnixEpoch),
            "ends a split" => [MetaChange.Delete(MetaRows.SplitKey(range.Id))],
            "claims a split" => [MetaChange.Put(MetaRows.SplitKey(range.Id), split)],
            "lengthens a retention" => Active(Shop with { Retention = Shop.Retention * 2 }),
            "creates a keyspace" => Active(Shop with { Name = "other", Retention = KeyspaceLimits.MinRetention }),
            "changes a range" => [MetaChange.Put(MetaRows.RangeKey(range.Id), range)],
            _ => [Backup(isScheduled: true, BackupJobState.Running)],
        };

        Assert.Equal(may, ReserveRules.MayUseReserve(Snapshot, Snapshot.Catalog, rows));

        static MetaChange[] Active(KeyspaceDescriptor keyspace) => [MetaChange.Put(keyspace, KeyspaceState.Active)];
    }

    [Theory]
    [InlineData(true, BackupJobState.Running, true)]
    [InlineData(true, BackupJobState.Done, true)]
    [InlineData(false, BackupJobState.Running, false)]
    [InlineData(false, BackupJobState.Failed, true)]
    public void While_a_deleted_keyspace_waits_a_scheduled_backup_may_use_it_and_another_job_only_to_end(
        bool isScheduled,
        BackupJobState state,
        bool may
    )
    {
        _catalog.Write(MetaChange.Put(Shop, KeyspaceState.Deleting, deletedAt: new(1)));

        Assert.Equal(may, ReserveRules.MayUseReserve(Snapshot, Snapshot.Catalog, [Backup(isScheduled, state)]));
    }

    [Fact]
    public void A_write_that_adds_ranges_may_not_use_it() =>
        Assert.False(ReserveRules.MayUseReserve(Snapshot, Snapshot.Catalog with { NextRangeId = 99 }, [Hiding]));

    private static MetaChange Backup(bool isScheduled, BackupJobState state)
    {
        var (at, now) = (new Timestamp(1), DateTimeOffset.UnixEpoch);
        var name = isScheduled ? BackupSchedule.NameAt(at) : "by-hand";
        var job = new BackupJob("1", BackupJobKind.Backup, name, "eu1", at.ToString(), ["shop"], now) { State = state };
        return MetaChange.Put(MetaRows.BackupJobKey(job.Id), new BackupJobRow(job, "silo", now));
    }
}
