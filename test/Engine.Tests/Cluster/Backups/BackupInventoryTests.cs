using GrainDb.Engine.Backups;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Tests.Planning;
using static GrainDb.Engine.Tests.Backups.SavingCluster;

namespace GrainDb.Engine.Tests.Backups;

public sealed class BackupInventoryTests
{
    private readonly SavingCluster _cluster = new();

    [Fact]
    public void Only_chains_that_began_after_an_archived_backup_and_do_not_continue_it_are_deleted()
    {
        var (_, archived) = (_cluster.Save(1), _cluster.Save(2, "by-hand"));
        _cluster.Save(3, change: entry => entry with { Since = archived.Link });
        var later = _cluster.Save(4);
        _cluster.Save(5);
        _cluster.Save(6);
        _cluster.Store.Remove(archived);
        var (hour, now) = (TimeSpan.FromHours(1), At(6.5).ToTime());
        var listing = new BackupListing(_cluster.Store) { Archived = [new(archived.Name, At(2.1).ToTime())] };

        var (next, expired) = BackupInventory.Take(
            null,
            new(hour, hour, hour),
            listing,
            _cluster.Database,
            _cluster.Jobs,
            now
        );

        Assert.Equal([later], expired);
        Assert.Equal("'by-hand'", next.Archived);
    }

    [Fact]
    public void The_longest_time_of_any_member_counts_and_the_status_tells_of_a_shorter_one()
    {
        var catalog = new RegionCatalog(3, "eu");
        catalog.Write(MetaChange.Put(MetaRows.BackupInventoryKey, _cluster.Run(1, 5, keep: 48)));
        Ask("eu1", "00:00:10");
        Ask("eu2", "2.00:00:00");
        Assert.Equal(TimeSpan.FromDays(2), ScheduleSettings.KeepOf(catalog.Snapshot));
        Assert.Null(BackupHistory.StatusOf(catalog.Snapshot, At(5).ToTime())!.ShorterKeep);

        Ask("eu2", "00:00:10");

        var status = BackupHistory.StatusOf(catalog.Snapshot, At(5).ToTime())!;
        Assert.Equal(new(FromSeconds: 48 * 3600, ToSeconds: 10, InSeconds: 24 * 3600), status.ShorterKeep);
        Assert.Equal(At(1).ToTime(), status.RestorableFrom);

        void Ask(string node, string keep) =>
            catalog.Write(
                catalog.Snapshot.FindNode(node)! with
                {
                    Settings = new Dictionary<string, string>(StringComparer.Ordinal)
                    {
                        ["BackupEvery"] = "00:00:10",
                        ["BackupKeep"] = keep,
                    },
                }
            );
    }

    [Fact]
    public void A_shorter_time_takes_effect_after_a_day()
    {
        _cluster.Run(1, 10, keep: 100);

        Assert.Equal(At(1).ToTime(), _cluster.Run(11, 34, keep: 2).RestorableFrom);
        Assert.Equal(34, _cluster.Store.Count);

        var after = _cluster.Run(35, 35, keep: 2);
        Assert.Equal((At(32).ToTime(), 4, null), (after.RestorableFrom, _cluster.Store.Count, after.Shorter));
    }

#if DEBUG
    [Fact]
    public Task A_shorter_time_that_takes_effect_at_once_is_noticed() =>
        Task.Run(
            () =>
            {
                DeliberateError.SwitchOn(BackupFaults.ShortenKeepAtOnce);
                Assert.NotNull(Record.Exception(A_shorter_time_takes_effect_after_a_day));
            },
            TestContext.Current.CancellationToken
        );
#endif

    [Theory]
    [InlineData(100)] // the mistake was mended, and is made again
    [InlineData(50)] // a deliberate change, then a mistake
    public void Each_new_value_waits_a_whole_day(double between)
    {
        _cluster.Run(1, 10, keep: 100);
        _cluster.Run(11, 30, keep: 2);
        _cluster.Run(31, 45, between);
        _cluster.Run(46, 69, keep: 2);

        Assert.Equal(69, _cluster.Store.Count);
    }

    [Fact]
    public void A_stop_or_a_leap_of_the_clocks_does_not_use_up_the_day()
    {
        _cluster.Run(1, 10, keep: 100);
        _cluster.Run(11, 11, keep: 2);

        Assert.Equal(TimeSpan.FromHours(22), _cluster.Run(60, 60, keep: 2).DelayOf(TimeSpan.FromHours(2)));
        Assert.Equal(TimeSpan.FromHours(16), _cluster.Prune(200, keep: 2, every: 24).DelayOf(TimeSpan.FromHours(2)));
        Assert.Equal(12, _cluster.Store.Count);
    }

    [Theory]
    [InlineData(0, 10)] // the bucket was emptied
    [InlineData(0, 2)] // a lifecycle rule has expired the oldest
    [InlineData(4, 1)]
    public void Backups_that_vanish_are_counted_for_a_day(int first, int count)
    {
        _cluster.Run(1, 10, keep: 100);
        _cluster.Store.RemoveRange(first, count);

        var missing = new MissingBackups(count, At(11).ToTime());
        Assert.Equal(missing, _cluster.Run(11, 11, keep: 100).Missing);
        Assert.Equal(_cluster.Store[0].Timestamp.ToTime(), _cluster.Inventory!.RestorableFrom);
        Assert.Equal(missing, _cluster.Run(12, 34, keep: 100).Missing);
        Assert.Null(_cluster.Run(35, 35, keep: 100).Missing);
    }

    [Fact]
    public void A_backup_that_vanishes_before_its_inventory_is_counted_once()
    {
        _cluster.Run(1, 2, keep: 100);
        _cluster.Store.Remove(_cluster.Save(3));

        Assert.Equal(1, _cluster.Run(4, 6, keep: 100).Missing?.Count);
    }

    [Fact]
    public void What_the_schedule_deletes_is_not_missing_also_if_it_dies_meanwhile()
    {
        Assert.Null(_cluster.Run(1, 30, keep: 2).Missing);
        var oldest = _cluster.Store[0];
        _cluster.Run(31, 31, keep: 2);
        _cluster.Store.Add(oldest);

        Assert.Null(_cluster.Run(32, 33, keep: 2).Missing);
        Assert.Equal(4, _cluster.Store.Count);
    }

    [Fact]
    public void Two_clusters_with_one_database_delete_nothing_until_a_day_after_one_has_stopped()
    {
        _cluster.Run(1, 10, keep: 100);
        var staging = _cluster.Copy();
        for (var hour = 11; hour <= 50; hour++)
        {
            _cluster.Run(hour, hour, keep: 100);
            staging.Save(hour + 0.5);
            staging.Prune(hour + 0.5, keep: 2);
        }

        Assert.Equal((90, true), (_cluster.Store.Count, _cluster.Inventory!.HasSecondWriter));
        Assert.False(_cluster.Run(51, 77, keep: 100).HasSecondWriter);
    }
}
