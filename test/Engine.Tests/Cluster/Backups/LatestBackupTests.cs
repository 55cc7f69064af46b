using GrainDb.Engine.Backups;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using static GrainDb.Engine.Tests.Backups.SavingCluster;

namespace GrainDb.Engine.Tests.Backups;

/// <summary>Where <c>latest</c> may be wrong, and the cases beside those in which it is not.</summary>
public sealed class LatestBackupTests
{
    private readonly SavingCluster _cluster = new();
    private readonly List<string> _damaged = [];
    private readonly List<ArchivedBackup> _archived = [];

    private BackupListing Listing => new(_cluster.Store) { DamagedNames = _damaged, Archived = _archived };

    [Theory]
    [InlineData(null, 9.0)] // a copy into the store may be much later than the time in its name
    [InlineData("by-hand", 2.1)]
    public void An_archived_backup_stops_only_the_choices_that_it_may_have_won(string? name, double writtenAt)
    {
        var (first, archived, third) = (_cluster.Save(1), _cluster.Save(2, name), _cluster.Save(3));
        _cluster.Store.Remove(archived);
        _archived.Add(new(archived.Name, At(writtenAt).ToTime()));

        Assert.Same(third, InNewCluster());
        Assert.Same(third, InNewCluster(At(2.5)));
        Assert.Same(first, InNewCluster(At(0.5)));
        Assert.Contains(archived.Name, LatestBackup.WarnOfArchived(Listing), StringComparison.Ordinal);
        AssertRefused(() => InNewCluster(At(1.5)), archived, third);
        AssertRefused(() => InNewCluster(At(2.5), "e"), archived, first);
        _cluster.Store.Remove(third);
        AssertRefused(() => InNewCluster(), archived, first);
        AssertRefused(() => LatestBackup.Choose(Listing, _cluster.Database, new("latest")), archived);
        _cluster.Store.Clear();
        AssertRefused(() => InNewCluster(), archived);
    }

    [Fact]
    public void A_store_that_lacks_the_last_backup_does_not_pass_for_the_newest_state()
    {
        var (first, second) = (_cluster.Save(1), _cluster.Save(2));
        var elsewhere = _cluster.Save(3);
        _cluster.Store.Remove(elsewhere);

        AssertRefused(() => InOwnCluster("k"), elsewhere, second);
        AssertRefused(() => InOwnCluster("e", At(3.5)), elsewhere, second);
        Assert.Same(first, InOwnCluster("k", At(0.5)));
        Assert.Same(second, InNewCluster());

        var later = _cluster.Copy().Save(4);
        Assert.Same(later, InOwnCluster("k"));
    }

    [Fact]
    public void An_eventual_keyspace_does_not_go_back_past_missing_backups_that_the_catalog_has_forgotten()
    {
        var monday = _cluster.Save(1);
        var last = Enumerable.Range(2, 40).Select(hour => _cluster.Save(hour)).ToList()[^1];
        _cluster.Store.RemoveAll(entry => entry != monday);
        AssertRefused(() => InOwnCluster("e", At(9.5)), last, monday);

        var next = _cluster.Save(42);

        AssertRefused(() => InOwnCluster("e", At(9.5)), monday, next);
        AssertRefused(() => InNewCluster(At(9.5), "e"), monday, next);
    }

    [Fact]
    public void The_last_backup_of_a_deleted_keyspace_must_be_there_too()
    {
        var first = _cluster.Save(1);
        var last = _cluster.Save(2);
        _cluster.Save(3, change: entry => entry with { Keyspaces = ["other", "e"] });
        Assert.Same(last, InOwnCluster("k"));

        _cluster.Store.Remove(last);

        AssertRefused(() => InOwnCluster("k"), last, first);
    }

    [Fact]
    public void The_backups_of_an_origin_do_not_stand_in_for_those_of_the_restored_database()
    {
        var lost = _cluster.Save(1);
        var restored = new SavingCluster();
        var elsewhere = restored.Save(2);

        AssertRefused(() => Choose(new("latest", Keyspace: "k")), elsewhere, lost);
        Assert.Same(lost, Choose(new("latest", Keyspace: "k") { Database = lost.DatabaseName }));

        BackupEntry Choose(RestoreRequest request) =>
            LatestBackup.Choose(Listing, restored.Database, request, restored.Jobs, [new(lost.Database, At(1))]);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("by-cron-")]
    public void Two_clusters_that_have_saved_side_by_side_are_both_named(string? prefix)
    {
        var common = Save(_cluster, 1);
        var staging = _cluster.Copy();
        Save(_cluster, 2);
        Save(staging, 2.5);
        var (third, other) = (Save(_cluster, 3), Save(staging, 3.5));
        var lastOfProduction = Save(_cluster, 4);
        Save(staging, 4.5);
        var lastOfStaging = Save(staging, 5.5);

        AssertRefused(() => InNewCluster(), lastOfProduction, lastOfStaging);
        AssertRefused(() => InNewCluster(At(2.8)), third, other);
        Assert.Same(common, InNewCluster(At(0.5)));

        // Production itself knows which backups are its own.
        Assert.Same(lastOfProduction, InOwnCluster("k"));
        Assert.Same(third, InOwnCluster("k", At(2.2)));

        BackupEntry Save(SavingCluster cluster, double hour) =>
            cluster.Save(hour, prefix is null ? null : $"{prefix}{hour}");
    }

    [Fact]
    public void A_fork_shows_in_the_chains_of_an_earlier_release()
    {
        var full = _cluster.Save(1);
        var staging = _cluster.Copy();
        var second = Continue(_cluster, 2, full);
        var copy = Continue(staging, 2.5, full);
        var third = Continue(_cluster, 3, second);

        AssertRefused(() => InNewCluster(), copy, third);

        static BackupEntry Continue(SavingCluster cluster, double hour, BackupEntry since) =>
            cluster.Save(hour, change: entry => entry with { Since = since.Link, Follows = Timestamp.Zero });
    }

    [Fact]
    public void Disks_that_were_put_back_and_jobs_that_failed_late_are_no_fork()
    {
        _cluster.Save(1);
        var putBack = _cluster.Copy();
        _cluster.Save(2);
        var abandoned = _cluster.Save(3);
        putBack.Save(4);
        putBack.Save(4.2, "mine");
        putBack.Copy().Save(4.4); // the file is complete, and the catalog has the job as failed
        putBack.Save(4.6, "mine-too");
        var newest = putBack.Save(5);

        Assert.Same(newest, InNewCluster());
        Assert.Same(abandoned, InNewCluster(At(2.5)));
    }

    [Theory]
    [InlineData(3.5, null, null, true)]
    [InlineData(2.5, null, null, false)]
    [InlineData(3.5, "k", 3.2, true)]
    [InlineData(1.8, "k", 1.5, true)]
    [InlineData(1.2, "k", 1.5, false)]
    [InlineData(2.5, "k", 1.5, false)]
    [InlineData(1.2, "e", 1.5, true)]
    [InlineData(1.8, "e", 1.5, false)]
    public void A_damaged_file_counts_where_its_time_would_have_made_it_the_choice(
        double damaged,
        string? keyspace,
        double? at,
        bool isRefused
    )
    {
        Array.ForEach([1, 2, 3], hour => _cluster.Save(hour));
        _damaged.AddRange([BackupSchedule.NameAt(At(damaged)), "monday"]);

        var refusal = Record.Exception(() => InNewCluster(at is null ? default : At(at.Value), keyspace));

        Assert.Equal(isRefused ? ErrorCode.BackupDamaged : null, (refusal as GrainDbException)?.Failure.Code);
        Assert.Equal(isRefused, refusal?.Message.Contains(_damaged[0], StringComparison.Ordinal) == true);
    }

    [Fact]
    public void An_eventual_keyspace_comes_from_the_last_backup_that_had_read_it_before_the_moment()
    {
        var (first, second, third) = (_cluster.Save(1), _cluster.Save(2), _cluster.Save(3));

        Assert.Same(second, InOwnCluster("e", At(2.9)));
        Assert.Same(first, InOwnCluster("e", At(2.05))); // the second was still reading
        Assert.Same(third, InOwnCluster("e", At(9)));
        Assert.Same(third, InOwnCluster("k", At(2.9)));
        AssertRefused(() => InOwnCluster("e", At(0.5)), first);
    }

    [Fact]
    public void A_keyspace_that_was_created_again_points_to_the_earlier_one()
    {
        _cluster.Save(1);
        var old = _cluster.Save(2, change: entry => entry with { Deleted = ["e"] });
        var again = _cluster.Save(3, change: entry => entry with { KeyspacesCreatedAt = [At(0), At(2.5)] });
        _cluster.Save(4, "mine", entry => entry with { Keyspaces = [], LeftOut = ["k", "e"] });

        Assert.Same(again, InOwnCluster("e"));
        Assert.Matches($"until 2026-03-02 02:00.*{old.Name}", LatestBackup.WarnOfEarlierKeyspace(Listing, again, "e"));
        Assert.Null(LatestBackup.WarnOfEarlierKeyspace(Listing, again, "k"));
        Assert.Null(LatestBackup.WarnOfEarlierKeyspace(Listing, old, "e"));
        Assert.Equal([("e", old.Name)], Listing.DeletedKeyspaces().Select(gone => (gone.Name, gone.LastBackup)));

        // The earlier keyspace does not stand in for a moment of the later one.
        Assert.Same(old, InOwnCluster("e", At(2.4)));
        AssertRefused(() => InOwnCluster("e", At(2.9)), again);
    }

    [Fact]
    public void A_keyspace_that_is_no_longer_saved_points_to_its_last_keys()
    {
        var withKeys = _cluster.Save(1);
        _cluster.Save(2, change: entry => entry with { WithoutKeys = ["k"] });
        var newest = _cluster.Save(3, change: entry => entry with { WithoutKeys = ["k"] });

        Assert.Matches(withKeys.Name, LatestBackup.WarnOfEarlierKeys(Listing, newest, "k"));
        Assert.Null(LatestBackup.WarnOfEarlierKeys(Listing, newest, "e"));
    }

    private static void AssertRefused(Func<BackupEntry> choose, params BackupEntry[] named)
    {
        var refusal = Assert.Throws<GrainDbException>(choose);
        Assert.All(named, entry => Assert.Contains($"'{entry.Name}'", refusal.Message, StringComparison.Ordinal));
    }

    private BackupEntry InOwnCluster(string keyspace, Timestamp at = default) =>
        LatestBackup.Choose(Listing, _cluster.Database, new("latest", at, keyspace), _cluster.Jobs);

    private BackupEntry InNewCluster(Timestamp at = default, string? keyspace = null) =>
        LatestBackup.Choose(Listing, Guid.Empty, new("latest", at, keyspace));
}
