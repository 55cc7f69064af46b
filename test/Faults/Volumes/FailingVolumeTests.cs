using GrainDb.Faults.Clusters;
using GrainDb.Support.Processes;

namespace GrainDb.Faults.Volumes;

/// <summary>
/// The volumes of all nodes fail at once under puts, so no replica can make up for another. They are unmounted,
/// disconnected or full, or their flushes fail or hang. The same replicas must then serve without a restart, and after
/// a kill.
/// </summary>
public sealed class FailingVolumeTests
{
    /// <summary>Two laps of the journal.</summary>
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(10);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongTheory]
    [InlineData(1)]
    [InlineData(3)]
    public Task A_volume_is_unmounted(int nodes) =>
        SurviveAsync(
            nodes,
            Outage,
            disk =>
            {
                disk.Unmount();
                disk.Fail(FaultyDisk.Any, FaultyDisk.Any);
            },
            disk =>
            {
                Assert.Empty(Directory.GetFileSystemEntries(disk.MountPoint, "*", SearchOption.AllDirectories));
                disk.Mount();
            }
        );

    [LongTheory]
    [InlineData(1)]
    [InlineData(3)]
    public Task The_daemon_of_a_volume_is_restarted(int nodes) =>
        SurviveAsync(
            nodes,
            Outage,
            disk => disk.Disconnect(),
            disk =>
            {
                disk.Unmount();
                disk.Mount();
            }
        );

    [LongTheory]
    [InlineData("ENOENT")]
    [InlineData("EIO")]
    public Task Paths_and_open_files_fail_and_then_both_work_again(string errnoOfPaths) =>
        SurviveAsync(
            1,
            Outage,
            disk =>
            {
                // The newest rule must strike. A node looks for its mark first, and then writes to no open file.
                disk.Fail("(?!getattr).*", "^/node");
                disk.Fail("getattr", "^/node", errnoOfPaths);
            },
            Heal
        );

    [LongFact]
    public Task Flushes_hang_for_a_minute() =>
        SurviveAsync(3, TimeSpan.FromMinutes(1), disk => disk.Hang("fsync", FaultyDisk.Any), Heal);

    [LongFact]
    public Task One_flush_of_each_journal_fails() =>
        SurviveAsync(3, Outage, disk => disk.Fail("fsync", "/journal$", times: 1), Heal);

    [LongFact]
    public Task All_flushes_fail() =>
        SurviveAsync(3, Outage, disk => disk.Fail("fsync|fsyncdir", FaultyDisk.Any), Heal);

    /// <summary>As on a thin volume, or with copy on write.</summary>
    [LongFact]
    public Task A_full_disk_refuses_even_the_room_that_the_journal_has() =>
        SurviveAsync(1, Outage, disk => disk.Fail("write|create|mkdir", FaultyDisk.Any, "ENOSPC"), Heal);

    [LongFact]
    public async Task The_disks_fill_up_under_the_journals()
    {
        var reason = SmallDisk.WhyNot();
        Assert.SkipWhen(reason is not null, reason ?? "");
        await using var run = await VolumeRun.StartAsync(3, node => node.MountDisk(megabytes: 128));
        await SurviveAsync(
            run,
            Outage,
            node => node.Disk!.Fill(),
            node =>
            {
                Assert.Contains("is full", node.Log, StringComparison.Ordinal);
                node.Disk!.Free();
            }
        );
    }

    private static void Heal(FaultyDisk disk)
    {
        Assert.True(disk.HasStruck, "no call has met the fault");
        disk.Heal();
    }

    private static async Task SurviveAsync(int nodes, TimeSpan outage, Action<FaultyDisk> harm, Action<FaultyDisk> mend)
    {
        await using var run = await VolumeRun.StartOnFaultyDisksAsync(nodes);
        await SurviveAsync(run, outage, node => harm(node.FaultyDisk!), node => mend(node.FaultyDisk!));
    }

    private static async Task SurviveAsync(
        VolumeRun run,
        TimeSpan outage,
        Action<ClusterNode> harm,
        Action<ClusterNode> mend
    )
    {
        await run.CreateAsync("strong");
        await run.CreateAsync("eventual", "eventual");
        var replicas = await run.ServingReplicasAsync();

        await run.UnderPutsAsync(async () =>
        {
            foreach (var node in run.Nodes)
                harm(node);
            await Task.Delay(outage, Token); // the fault's length
            foreach (var node in run.Nodes)
                mend(node);
        });

        await run.FinishAsync(replicas);
    }
}
