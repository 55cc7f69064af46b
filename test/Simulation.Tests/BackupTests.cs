using GrainDb.Engine.Backups;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Backups;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Tests;

/// <summary>Backups, pruning and restores under faults, and proof that the checks notice their errors.</summary>
public sealed class BackupTests
{
    private static readonly int Some = Effort.Of(6, 100);

    [Fact, OnlyInCi]
    public void No_seed_breaks_a_promise()
    {
        var results = Enumerable
            .Range(Effort.FirstSeed, Some)
            .AsParallel()
            .Select(seed => (Seed: seed, Run: BackupRun.One(seed, Trace.None)))
            .ToList();

        Assert.Empty(
            results
                .Where(each => each.Run.Violation is not null)
                .Select(each => $"seed {each.Seed}: {each.Run.Violation}")
        );
        Progress.Exceeds(2 * Some, results.Sum(each => each.Run.Saved), "backups");
        Progress.Exceeds(Some / 2, results.Sum(each => each.Run.Pruned), "pruned backups");
        Progress.Exceeds(Some, results.Sum(each => each.Run.Compared), "compared restores");
        Progress.Exceeds(Some / 10, results.Sum(each => each.Run.Seals), "merged ranges");
        Progress.Exceeds(Some / 10, results.Sum(each => each.Run.Moves), "moves");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_request_waits_for_a_scheduled_backup_that_begins_while_it_is_checked(bool isRestore)
    {
        var world = new World(1, Trace.None);
        var server = new FileServer(world.NewRandom("file server"));
        NodeBackupSettings[] settings = [.. Enumerable.Repeat(new NodeBackupSettings(BackupSetup.Shared, null), 3)];
        var profile = Profile.WithUsualTimes(3) with { Backups = new(server, settings, BytesPerSecond: 256) };
        using var cluster = new SimulatedCluster(world, profile);
        server.Cluster = cluster;
        BackupSetup.CreateDefaults(cluster);
        cluster.Create(new() { Name = ControlKeys.Keyspace });
        new ControlKeys(cluster).Write(10); // so that a backup takes some time
        var (none, hour) = (CancellationToken.None, TimeSpan.FromHours(1));
        cluster.Insist("a backup", node => node.Node.Backups.Requests.BeginBackupAsync(new(To: "first"), null, none));
        Assert.True(cluster.Until(() => cluster.Catalog.RunningJob is null, SimulatedCluster.EndsWithin));
        var leader = cluster[cluster.Leading(RangeId.Meta)!];
        var asked = cluster.Running.First(node => node != leader);
        Task? scheduled = null;
        Task? request = null;

        // The schedule overtakes the write of the request's job.
        cluster.Network.HoldsUp = message =>
        {
            if (message.From != asked.Name || !$"{message.Content}".Contains("RangeWrite", StringComparison.Ordinal))
                return TimeSpan.Zero;
            cluster.Network.HoldsUp = null;
            cluster.Begin(leader, node =>
                scheduled = node.Node.Backups.Requests.BeginScheduledAsync(new(hour, hour, hour), none)
            );
            return TimeSpan.FromMilliseconds(100);
        };
        var backups = asked.Node.Backups.Requests;
        cluster.Begin(asked, _ =>
            request = isRestore
                ? backups.BeginRestoreAsync(new("first", Keyspace: "default", As: "copy"), idempotency: null, none)
                : backups.BeginBackupAsync(new(To: "second"), idempotency: null, none)
        );

        Assert.True(cluster.Until(() => request is { IsCompleted: true }, SimulatedCluster.EndsWithin));
        Assert.Null(request!.Exception);
        Assert.True(scheduled is { IsCompletedSuccessfully: true });
        Assert.True(cluster.Until(() => Jobs() is [_, _, { State: BackupJobState.Done }], SimulatedCluster.EndsWithin));
        Assert.Equal([false, true, false], Jobs().Select(BackupSchedule.IsScheduled));
        Assert.Equal(!isRestore, BackupSchedule.MomentOf(Jobs()[2]) > BackupSchedule.MomentOf(Jobs()[1]));

        BackupJob[] Jobs() => [.. cluster.Catalog.BackupJobs.Select(row => row.Job).OrderBy(job => job.StartedAt)];
    }

    [Theory, OnlyInCi]
    [InlineData(nameof(BackupFaults.ContinuePastThreshold), 4, "the restored keyspace")]
    [InlineData(nameof(BackupFaults.PruneOldestFirst), 1, "which another backup continues")]
    [InlineData(nameof(BackupFaults.PruneYoungChains), 1, "the longest keep")]
    [InlineData(nameof(BackupFaults.ShortenKeepAtOnce), 23, "the longest keep")]
    [InlineData(nameof(BackupFaults.RestoreWithoutFence), 42, "loses the acknowledged write")]
    [InlineData(nameof(BackupFaults.KeepAbandoned), 4, "a failed restore leaves keyspace")]
    public void An_error_is_noticed(string error, int seed, string property)
    {
        using var made = DeliberateErrors.Make(typeof(BackupFaults), error);

        SeedSearch.Notices(
            error,
            seed,
            each => BackupRun.One(each, Trace.None).Violation?.Contains(property, StringComparison.Ordinal) == true,
            maxSeeds: 200
        );
    }

    [Fact]
    public void A_backup_runs_although_its_node_was_cut_off_before_the_catalog_answered()
    {
        var world = new World(seed: 1, Trace.None);
        var server = new FileServer(world.NewRandom("file server"));
        var settings = new NodeBackupSettings(BackupSetup.Shared, Schedule: null);
        using var cluster = new SimulatedCluster(
            world,
            Profile.WithFixedRanges(4) with
            {
                Backups = new(server, [.. Enumerable.Repeat(settings, 4)], BytesPerSecond: 1 << 20),
            }
        );
        server.Cluster = cluster;
        BackupSetup.CreateDefaults(cluster);
        var (asked, told) = (cluster["node4"], default(Outcome?));

        // The node has no replica of the catalog. Its write arrives there, and no answer comes back.
        cluster.OnCatalogWrite = _ => cluster.Cut(asked.Name, bothWays: false);
        cluster.Begin(asked, async node =>
            told = (
                await Assert.ThrowsAsync<GrainDbException>(() =>
                    node.Node.Backups.Requests.BeginBackupAsync(new("monday"), null, CancellationToken.None)
                )
            )
                .Failure
                .Outcome
        );
        cluster.Until(() => told is not null, SimulatedCluster.EndsWithin);
        Assert.NotNull(cluster.Catalog.RunningJob);
        Assert.Equal(Outcome.Unknown, told);

        cluster.OnCatalogWrite = null;
        cluster.HealNetwork();
        cluster.Until(() => cluster.Catalog.RunningJob is null, SimulatedCluster.EndsWithin);
        Assert.Equal(BackupJobState.Done, Assert.Single(cluster.Catalog.BackupJobs).Job.State);
        Assert.Empty(world.Failures);
    }

    [LongFact]
    public void A_seed_says_everything() => Assert.Equal(TraceOf(3), TraceOf(3));

    private static string TraceOf(int seed)
    {
        using var lines = new StringWriter();
        BackupRun.One(seed, new Trace(lines));
        return lines.ToString();
    }
}
