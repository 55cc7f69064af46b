using GrainDb.Engine.Backups;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Backups;

public sealed class BackupScheduleTests
{
    private static readonly DateTimeOffset Start = new(2026, 3, 2, 0, 0, 0, TimeSpan.Zero);
    private static readonly BackupSchedule Schedule = new(Minutes(5), Minutes(20), Minutes(60));
    private static readonly Guid Ours = Guid.NewGuid(),
        Theirs = Guid.NewGuid(),
        Fresh = Guid.NewGuid();

    [Fact, OnlyInCi]
    public void Pruning_that_is_killed_in_a_shared_store_takes_nothing_that_a_kept_moment_needs() =>
        Assert.All(Enumerable.Range(Effort.FirstSeed, Effort.Of(20, 1000)), seed => Assert.Null(Run(seed)));

#if DEBUG
    [Theory]
    [InlineData(nameof(BackupFaults.PruneYoungChains), "a kept moment")]
    [InlineData(nameof(BackupFaults.PruneOldestFirst), "is continued")]
    [InlineData(nameof(BackupFaults.PruneContinued), "is continued")]
    [InlineData(nameof(BackupFaults.PruneAnyDatabase), "is not its own")]
    [InlineData(nameof(BackupFaults.ContinueBroken), "lacks a file")]
    [InlineData(nameof(BackupFaults.ContinueAnyHistory), "never had")]
    public async Task A_broken_schedule_is_noticed(string fault, string words) =>
        await Task.Run(
            () =>
            {
                DeliberateError.SwitchOn((DeliberateError)typeof(BackupFaults).GetField(fault)!.GetValue(null)!);
                Assert.Contains(Enumerable.Range(1, 20), seed =>
                    Run(seed)?.Contains(words, StringComparison.Ordinal) == true
                );
            },
            TestContext.Current.CancellationToken
        );
#endif

    [Theory]
    [InlineData(BackupJobState.Done, 4, false)]
    [InlineData(BackupJobState.Done, 5, true)]
    [InlineData(BackupJobState.Failed, 2.5, false)]
    [InlineData(BackupJobState.Failed, 3, true)]
    [InlineData(BackupJobState.Running, 60, false)]
    [InlineData(BackupJobState.Done, -0.5, false)]
    [InlineData(BackupJobState.Done, -600, true)]
    [InlineData(BackupJobState.Failed, 0.5, true)] // a node whose clock is ahead has ended it
    public void The_last_scheduled_job_tells_what_is_due(BackupJobState state, double now, bool isDue) =>
        Assert.Equal(
            isDue,
            Schedule.IsDue(
                [Job(0, 2, state), Job(2, 2, BackupJobState.Done) with { Backup = "auto-mine" }],
                Start + Minutes(now)
            )
        );

    [Fact]
    public void Collection_waits_for_the_backup_after_a_long_one_but_not_for_a_store_that_stays_away()
    {
        var (slow, next) = (Job(0, 30, BackupJobState.Done), Job(30, 30, BackupJobState.Running));
        Assert.Equal(At(0), Free(30.5, slow));
        Assert.Equal(At(0), Free(40, slow, next));
        Assert.Equal(Timestamp.Max, Free(32, slow));
        Assert.Equal(At(80), Free(92, slow, Job(90, 91, BackupJobState.Failed), Job(92, 92, BackupJobState.Running)));
        Assert.Equal(At(0), Free(60.5, Job(0, 1, BackupJobState.Done), Job(5, 60, BackupJobState.Failed)));
        Assert.Equal(Timestamp.Zero, Free(40, slow, next with { Backup = "mine" }));

        // The schedule waits for the restore of another keyspace, unless it had stopped long before.
        Assert.Equal(At(0), Free(80, slow, Restore(33, 0, BackupJobState.Running)));
        Assert.Equal(At(0), Free(80.5, slow, Restore(33, 80, BackupJobState.Done)));
        Assert.Equal(Timestamp.Max, Free(82, slow, Restore(33, 80, BackupJobState.Done)));
        Assert.Equal(Timestamp.Max, Free(80, slow, Restore(70, 0, BackupJobState.Running)));
        Assert.Equal(Timestamp.Max, Free(80, Restore(33, 0, BackupJobState.Running)));

        static BackupJob Restore(double from, double to, BackupJobState state) =>
            Job(from, to, state) with
            {
                Kind = BackupJobKind.Restore,
                Keyspaces = ["copy"],
            };

        static Timestamp Free(double now, params BackupJob[] jobs) =>
            BackupSchedule.CollectableUpTo(jobs, "k", Minutes(10), Start + Minutes(now));
    }

    [Fact]
    public void A_chain_ends_with_its_age_or_with_a_full_backup_of_the_operator()
    {
        var full = Entry(Ours, 0, null);
        var next = Entry(Ours, 5, full);
        BackupJob[] done = [JobOf(next)],
            failed = [JobOf(next), Job(20, 21, BackupJobState.Failed)];
        Assert.Equal([next, full], Schedule.ChainToContinue(new([full, next, Entry(Theirs, 6, null)]), done, At(19)));
        Assert.Empty(Schedule.ChainToContinue(new([full, next]), done, At(20)));
        Assert.Empty(Schedule.ChainToContinue(new([full, next]), done, At(10), damageFoundAt: At(7).ToTime()));
        Assert.Equal([next, full], Schedule.ChainToContinue(new([full, next]), failed, At(22)));
        Assert.Empty(Schedule.ChainToContinue(new([full, next, Entry(Ours, 6, null, "mine")]), done, At(10)));
    }

    [Fact]
    public void A_leap_of_the_clocks_costs_one_chain()
    {
        List<BackupEntry> all = [.. Enumerable.Range(0, 5).Select(chain => Entry(Ours, 20 * chain, null))];
        Assert.Empty(Schedule.Expired(new(all), Ours, At(80).ToTime()));
        Assert.Empty(Schedule.Expired(new(all), Ours, At(9000).ToTime(), continued: all[0].Name));
        Assert.Equal([all[0]], Schedule.Expired(new(all), Ours, At(9000).ToTime()));
        Assert.Equal([all[1]], Schedule.Expired(new([.. all[1..], Entry(Ours, 9000, null)]), Ours, At(9001).ToTime()));
    }

    [Fact]
    public void A_deleted_keyspace_waits_for_an_hour_unless_it_stops_the_backups()
    {
        Assert.True(GivesUp(BackupJobState.Failed, unreadable: 3, waited: 4));
        Assert.False(GivesUp(BackupJobState.Failed, unreadable: 2, waited: 60));
        Assert.True(GivesUp(BackupJobState.Failed, unreadable: 0, waited: 61));
        Assert.False(GivesUp(BackupJobState.Done, unreadable: 0, waited: 61));
        Assert.False(GivesUp(BackupJobState.Running, unreadable: 0, waited: 61));

        static bool GivesUp(BackupJobState last, int unreadable, double waited) =>
            BackupSchedule.GivesUpDeleted([Job(0, 90, last)], unreadable, Minutes(waited), At(90).ToTime());
    }

    [Fact]
    public void A_span_ends_where_a_keyspace_has_vanished_unsaved()
    {
        var (before, after) = (Entry(Ours, 5, null) with { Keyspaces = ["k", "orders"] }, Entry(Ours, 10, null));
        Assert.Equal(2, new BackupListing([before, after]).Spans().Count());
        Assert.Single(new BackupListing([before with { Deleted = ["orders"] }, after]).Spans());
    }

    [Fact]
    public void Latest_passes_over_a_new_cluster_and_does_not_guess_between_databases()
    {
        List<BackupEntry> all =
        [
            Entry(Ours, 5, null),
            Entry(Ours, 10, null),
            Entry(Fresh, 21, null) with
            {
                KeyspacesCreatedAt = [At(20)],
            },
        ];
        Assert.Same(all[1], Latest(Fresh, new("latest")));
        Assert.Throws<GrainDbException>(() => Latest(Fresh, new("latest", Keyspace: "k")));

        // An abandoned attempt, the restore of an earlier moment, and a restore of all that was saved.
        all.Add(Entry(Fresh, 25, null) with { KeyspacesCreatedAt = [At(22)] });
        Assert.Throws<GrainDbException>(() => Latest(Guid.Empty, new("latest")));
        Assert.Same(all[1], Latest(Guid.Empty, new("latest") { Database = all[0].DatabaseName }));
        all[3] = all[3] with { RestoredFrom = [new(Ours, At(7))] };
        Assert.Same(all[3], Latest(Fresh, new("latest", Keyspace: "k")));
        Assert.Throws<GrainDbException>(() => Latest(Guid.Empty, new("latest")));
        all[3] = all[3] with { RestoredFrom = [new(Ours, At(10))] };
        Assert.Same(all[3], Latest(Guid.Empty, new("latest")));
        Assert.Same(all[0], Latest(Guid.Empty, new("latest", At(5))));
        Assert.Same(all[1], Latest(Fresh, new("latest", At(6), "k")));

        all.Add(Entry(Theirs, 26, null));
        Assert.Throws<GrainDbException>(() => Latest(Fresh, new("latest", Keyspace: "k")));
        Assert.Equal(
            ErrorCode.BackupConflict,
            Assert.Throws<GrainDbException>(() => Latest(Guid.Empty, new("latest"))).Failure.Code
        );

        // With a wrong prefix, a new cluster finds only itself.
        Assert.Throws<GrainDbException>(() => LatestBackup.Choose(new([all[2]]), Fresh, new("latest")));

        BackupEntry Latest(Guid own, RestoreRequest request) => LatestBackup.Choose(new(all), own, request);
    }

    [Fact]
    public void Latest_takes_an_operators_backup_for_a_moment_in_a_gap_of_the_schedule()
    {
        var withoutHistory = Entry(Ours, 11, null, "quick") with { HistoryFrom = At(11) };
        var own = Entry(Ours, 12, null, "mine") with { HistoryFrom = At(2) };
        var afterGap = Entry(Ours, 20, null) with { HistoryFrom = At(10) };
        var listing = new BackupListing([withoutHistory, own, afterGap]);

        Assert.Same(own, LatestBackup.Choose(listing, Ours, new("latest", At(5), "k")));
        Assert.Same(afterGap, LatestBackup.Choose(listing, Ours, new("latest", At(10.5), "k")));
    }

    [Fact]
    public void Latest_refuses_to_restore_everything_without_a_keyspace()
    {
        var before = Entry(Ours, 5, null) with { Keyspaces = ["k", "orders"], KeyspacesCreatedAt = [At(0), At(0)] };
        var deleted = Entry(Ours, 10, null);
        var createdAgain = deleted with { Keyspaces = before.Keyspaces, KeyspacesCreatedAt = [At(0), At(9)] };
        AssertRefused(deleted, At(7));
        AssertRefused(createdAgain, At(7));
        AssertRefused(Entry(Ours, 10, null, "mine") with { LeftOut = ["orders"] }, Timestamp.Zero);
        Assert.Same(deleted, Latest(deleted, new("latest")));
        Assert.Same(deleted, Latest(deleted, new("latest", At(7), "k")));
        Assert.Same(createdAgain, Latest(createdAgain, new("latest", At(9.5))));

        BackupEntry Latest(BackupEntry next, RestoreRequest request) =>
            LatestBackup.Choose(new([before, next]), Fresh, request);

        void AssertRefused(BackupEntry next, Timestamp at) =>
            Assert.Matches("'orders'", Assert.Throws<GrainDbException>(() => Latest(next, new("latest", at))).Message);
    }

    /// <summary>
    /// Two databases with skewed clocks share a store with their operators. Time leaps, files get lost, disks are put
    /// back, and pruning dies. Returns the first broken promise.
    /// </summary>
    private static string? Run(int seed)
    {
        var (random, store, time) = (new Random(seed), new List<BackupEntry>(), 0.0);
        var history = new List<BackupEntry>();
        for (var step = 0; step < 150; step++)
        {
            time += random.Next(30) == 0 ? 100 : random.NextDouble() * 4;
            var (database, now) = (random.Next(2) == 0 ? Ours : Theirs, time + (random.NextDouble() * 3));
            var own = store.FindAll(entry => entry.Database == database && entry.Timestamp < At(now));
            var some = own.ElementAtOrDefault(random.Next(own.Count + 1));
            switch (random.Next(20))
            {
                case 0:
                    store.Add(Entry(database, now, some, $"auto-mine-{step}"));
                    break;
                case 1 when some is not null:
                    store.Remove(some);
                    break;
                case 2 when some is not null:
                    history.RemoveAll(entry => entry.Database == database && entry.Timestamp >= some.Timestamp);
                    break;
                case > 4:
                    var jobs = history.FindAll(entry => entry.Database == database).ConvertAll(JobOf);
                    var chain = Schedule.ChainToContinue(new(store), jobs, At(now));
                    if (!chain.All(history.Contains))
                        return $"seed {seed}: the new chain has writes that the database never had";
                    store.Add(Entry(database, now, chain is [var last, ..] ? last : null));
                    history.Add(store[^1]);
                    if (ChainOf(store[^1])[^1].Since is not null)
                        return $"seed {seed}: the new chain lacks a file";
                    break;
            }

            if (Prune(database, now, diesAfter: random.Next(6)) is { } broken)
                return $"seed {seed}: {broken}";
        }

        store.RemoveAll(IsManual);
        store.AddRange(Enumerable.Range(0, 4).Select(chain => Entry(Ours, time + 10 + (20 * chain), null)));
        return Prune(Ours, time + 100, int.MaxValue)
            ?? (store.Count(entry => entry.Database == Ours) == 4 ? null : $"seed {seed}: old chains stay");

        static bool IsManual(BackupEntry entry) => entry.Name.Contains("mine", StringComparison.Ordinal);

        List<BackupEntry> ChainOf(BackupEntry? entry) =>
            entry is null ? [] : [entry, .. ChainOf(store.Find(other => other.Link == entry.Since))];

        string? Prune(Guid database, double now, int diesAfter)
        {
            // A moment needs the first backup at or after it. The newest whole backup is needed at any age.
            var own = store.FindAll(entry => entry.Database == database && !IsManual(entry));
            var newest = own.Where(entry => ChainOf(entry)[^1].Since is null).MaxBy(entry => entry.Timestamp);
            var needed = own.Where(entry => entry.Timestamp >= At(now - 60))
                .Append(newest)
                .SelectMany(ChainOf)
                .ToList();
            foreach (var entry in Schedule.Expired(new(store), database, At(now).ToTime()).Take(diesAfter))
            {
                if (!own.Contains(entry))
                    return $"{entry.Name} is not its own";
                if (needed.Contains(entry))
                    return $"a kept moment needs {entry.Name}";
                if (store.Exists(other => other.Since == entry.Link))
                    return $"{entry.Name} is continued";
                store.Remove(entry);
            }

            return null;
        }
    }

    private static TimeSpan Minutes(double count) => TimeSpan.FromMinutes(count);

    private static Timestamp At(double minute) => Timestamp.FromTime(Start + Minutes(minute));

    private static BackupEntry Entry(Guid database, double minute, BackupEntry? since, string? name = null) =>
        new(new(name ?? BackupSchedule.NameAt(At(minute)), Guid.NewGuid()), database, At(minute), since?.Link)
        {
            Keyspaces = ["k"],
            KeyspacesCreatedAt = [Timestamp.Zero],
        };

    private static BackupJob JobOf(BackupEntry entry) =>
        Job(0, 0, BackupJobState.Done) with
        {
            Id = $"{entry.Link.Id:N}",
            Backup = entry.Name,
            Timestamp = $"{entry.Timestamp}",
        };

    private static BackupJob Job(double from, double to, BackupJobState state) =>
        new(
            $"{from}",
            BackupJobKind.Backup,
            BackupSchedule.NameAt(At(from)),
            "n",
            $"{At(from)}",
            ["k"],
            Start + Minutes(from)
        )
        {
            State = state,
            EndedAt = state == BackupJobState.Running ? null : Start + Minutes(to),
        };
}
