using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Backups;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Carries out the <see cref="BackupSchedule"/> on the first live node that has one. Two nodes may both take themselves
/// for it: the catalog admits one job, and both would delete the same files in the same order.
/// </summary>
internal sealed class ScheduledBackups(
    INodeSettings node,
    INodes nodes,
    MetaRequests catalog,
    NodeBackups backups,
    StoredBackups stored,
    TimeProvider time,
    ILogger<ScheduledBackups> logger
) : IJob
{
    private IReadOnlyList<string> _warnedOf = [];
    private volatile Pruning? _pruning;

    public RunsOn RunsOn => RunsOn.EachNode;

    public TimeSpan Interval => TimeSpan.FromSeconds(1);

    /// <summary>Pruning must not delay a backup.</summary>
    public int MaxAtOnce => 2;

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot)
    {
        if (ScheduleSettings.Of(node) is not { } schedule || !IsRunner(snapshot) || !backups.IsSetUp(snapshot))
            yield break;
        List<BackupJob> jobs = [.. snapshot.BackupJobs.Select(row => row.Job)];
        var now = time.GetUtcNow();
        if (schedule.IsDue(jobs, now, snapshot.AwaitingBackup.Any()))
            yield return new(
                "backup",
                stopping => BeginAsync(schedule, snapshot, stopping),
                why => BackupLog.NotBegun(logger, why)
            );

        // Also after a job that failed, because a full store may be the reason.
        if (jobs.Where(job => job.EndedAt <= now).MaxBy(job => job.EndedAt) is { } last && IsPruningDue(last))
            yield return new(
                "prune",
                stopping => PruneAsync(schedule, last, stopping),
                why => BackupLog.NotPruned(logger, why)
            );
    }

    private bool IsRunner(CatalogSnapshot snapshot) =>
        snapshot.FirstLive(
            name => nodes.IsUp(name) && ScheduleSettings.EveryOf(snapshot.FindNode(name)) is not null,
            nodes.HasLinkedRegions
        ) == nodes.Self;

    private bool IsPruningDue(BackupJob last) =>
        _pruning is not { } pruning
        || pruning.AfterJob != last.Id
        || (!pruning.IsDone && time.GetElapsedTime(pruning.BeganAt) >= BackupSchedule.RetryPause);

    private Task BeginAsync(BackupSchedule schedule, CatalogSnapshot snapshot, CancellationToken stopping)
    {
        List<string> keyspaces = [.. ScheduleSettings.ShortRetention(snapshot, schedule.Every)];
        foreach (var keyspace in keyspaces.Except(_warnedOf, StringComparer.Ordinal))
            BackupLog.ShortRetention(logger, keyspace);
        _warnedOf = keyspaces;
        return backups.BeginScheduledAsync(schedule, stopping);
    }

    /// <summary>
    /// Takes the <see cref="BackupInventory"/>, and deletes the backups that have expired. It stops at any job of an
    /// operator that the listing may lack, because that job may read or continue an old chain.
    /// </summary>
    private async Task PruneAsync(BackupSchedule schedule, BackupJob last, CancellationToken stopping)
    {
        var pruning = _pruning = new(last.Id, time.GetTimestamp(), IsDone: false);
        var before = await catalog.RefreshAsync(stopping);
        var listing = await stored.ListAsync(stopping);
        if (listing.Unread is [var why, ..])
            throw new IOException(why);

        // This node's own row may still have the settings of its last start.
        var keep = ScheduleSettings.KeepOf(before);
        var (inventory, expired) = BackupInventory.Take(
            before.BackupInventory,
            keep > schedule.Keep ? schedule with { Keep = keep.Value } : schedule,
            listing,
            before.Catalog.DatabaseId,
            [.. before.BackupJobs.Select(row => row.Job)],
            time.GetUtcNow()
        );

        if (!await TryRecordAsync(before, inventory, stopping))
            return;
        var deleted = 0;
        foreach (var backup in expired)
        {
            if ((await catalog.RefreshAsync(stopping)).BackupJobs.Any(row => MayNeedOldChain(row.Job)))
                break;
            await nodes.Scheduler.RunLongAsync(() => stored.Store.Delete(backup.Name)).WaitAsync(stopping);
            deleted++;
        }

        if (deleted > 0)
            BackupLog.Pruned(logger, deleted);
        _pruning = pruning with { IsDone = true };

        bool MayNeedOldChain(BackupJob job) =>
            !BackupSchedule.IsScheduled(job) && before.FindJob(job.Id) is null or { State: BackupJobState.Running };
    }

    /// <returns>False if another node has taken an inventory meanwhile, or has changed its setting.</returns>
    private async Task<bool> TryRecordAsync(CatalogSnapshot before, BackupInventory next, CancellationToken stopping)
    {
        var (last, keep) = (before.BackupInventory, ScheduleSettings.KeepOf(before));
        if (!await catalog.UpdateAsync(Decide, stopping))
            return false;
        if (next.Missing is { } missing && missing != last?.Missing)
            BackupLog.Missing(logger, missing.Count);
        if (next.Shorter is { } shorter && shorter.Keep != last?.Shorter?.Keep)
            BackupLog.KeepShortened(logger, next.Keep, shorter.Keep);
        if (next.HasSecondWriter && last?.HasSecondWriter != true)
            BackupLog.SecondWriter(logger);
        return true;

        MetaUpdate<bool> Decide(CatalogSnapshot now) =>
            now.BackupInventory == last && ScheduleSettings.KeepOf(now) == keep
                ? new(true, [MetaChange.Put(MetaRows.BackupInventoryKey, next)])
                : new(now.BackupInventory == next);
    }

    private sealed record Pruning(string AfterJob, long BeganAt, bool IsDone);
}
