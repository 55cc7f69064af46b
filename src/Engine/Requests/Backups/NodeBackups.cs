using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Backups;

/// <summary>Checks requests against this node's store of backups and the cluster, and begins their jobs.</summary>
internal sealed class NodeBackups(
    INodeSettings node,
    INodes nodes,
    StoredBackups stored,
    ICatalog catalog,
    TimeProvider time,
    MetaRequests meta,
    CoordinatorContext context,
    BackupJobs jobs,
    JobRunner runner,
    KeyspaceTransfer transfer,
    RestoreSteps restore,
    IReadOnlyList<KeyspaceDescriptor> sagaKeyspaces,
    ILogger<BackupJobs> logger
) : IBackups
{
    /// <summary>Whether the database has created its own keyspaces.</summary>
    public bool IsSetUp(CatalogSnapshot snapshot) =>
        snapshot.Catalog.HadCache
        && !BackupCleanUp.MissingDefaults(snapshot).Any()
        && sagaKeyspaces.All(keyspace => snapshot.FindActive(keyspace.Name) is not null);

    public Task<BegunJob> BeginBackupAsync(
        BackupRequest request,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    ) => BeginAsync(() => PrepareBackupAsync(request, cancellationToken), idempotency, cancellationToken);

    private async Task<PreparedJob> PrepareBackupAsync(BackupRequest request, CancellationToken cancellationToken)
    {
        if (request is { Since: not null, History: false })
            throw BackupFailures.Invalid(
                "an incremental backup is the history since the previous one, so it cannot be taken without history"
            );
        var store = stored.Store;
        var chain = request.Since is null ? null : await OpenChainAsync("since", request.Since, cancellationToken);
        var previous = chain is null ? null : new ContinuedBackup(chain[0].Manifest, [.. chain.Select(BackupEntry.Of)]);
        if (request.To is { } to && await ContainsAsync(CheckName("to", to), cancellationToken))
            throw BackupFailures.Of(
                ErrorCode.BackupConflict,
                $"backup '{to}' exists, and backups are never overwritten; choose another name"
            );
        var at = await PresentSnapshot.SettleAsync(context, cancellationToken);
        var snapshot = await jobs.WaitForRoomAsync(cancellationToken);
        if (previous?.Manifest is { } last && (last.Database != snapshot.Catalog.DatabaseId || last.Timestamp >= at))
            throw BackupFailures.Invalid(
                $"since: '{request.Since}' is no earlier backup of this database; take a full backup"
            );
        if (previous is not null && !await MayContinueAsync(previous, snapshot, cancellationToken))
        {
            BackupLog.NotContinued(logger, previous.Link.Name);
            previous = null;
        }

        var steps = new BackupSteps(transfer, context.Clock, snapshot, at, request, previous);
        steps.CheckLeaveOut();
        var job = NewJob(BackupJobKind.Backup, request.To ?? BackupSchedule.TimeName(at), at, steps.Keyspaces);
        return new(job, NextRangeId: 0, progress => steps.RunAsync(progress, store, logger));
    }

    /// <summary>
    /// Begins a backup if one is due. Only the job touches the store, so its row tells all nodes if the store fails.
    /// </summary>
    public async Task BeginScheduledAsync(BackupSchedule schedule, CancellationToken stopping)
    {
        var at = await PresentSnapshot.SettleAsync(context, stopping);
        var snapshot = await meta.RefreshAsync(stopping);
        List<BackupJob> past = [.. snapshot.BackupJobs.Select(row => row.Job)];
        if (!schedule.IsDue(past, time.GetUtcNow(), snapshot.AwaitingBackup.Any()))
            return;
        var job = NewJob(BackupJobKind.Backup, BackupSchedule.NameAt(at), at, StepsAfter(previous: null).Keyspaces);
        await runner.BeginAsync(job, nextRangeId: 0, idempotency: null, RunAsync).WaitAsync(stopping);

        BackupSteps StepsAfter(ContinuedBackup? previous, long expectedBytes = 0) =>
            new(transfer, context.Clock, snapshot, at, new(To: null), previous)
            {
                IsScheduled = true,
                ExpectedBytes = expectedBytes,
            };

        async Task RunAsync(BackupProgress progress)
        {
            var listing = await stored.ListAsync(progress.Stopping);
            var damageFoundAt = BackupHistory.LastDamage(snapshot.BackupJobs)?.StartedAt;
            var chain = BackupHistory.KeepsFailingToContinue(snapshot.BackupJobs)
                ? []
                : schedule.ChainToContinue(listing, past, at, damageFoundAt);
            var previous =
                chain is [var newest, ..] && stored.Find(stored.Store, newest.Name) is { } file
                    ? new ContinuedBackup(file.Manifest, chain)
                    : null;
            if (previous is not null && schedule.IsOver(chain[^1], at, damageFoundAt))
                await progress.AmendAsync(row => row with { IsStopgap = true });
            var own = listing.Entries.Where(entry => entry.Database == snapshot.Catalog.DatabaseId);
            var steps = StepsAfter(previous, own.Select(entry => entry.Bytes).DefaultIfEmpty().Max());
            Timestamp from;
            try
            {
                from = RestorePlan.EarliestMoment(await steps.RunAsync(progress, stored.Store, logger));
            }
            catch (Exception exception)
                when (previous is not null && exception is not (GrainDbException or OperationCanceledException))
            {
                // A keyspace that cannot be read does not count, because a full backup needs it too. If the
                // catalog refuses this write, the job still fails with the error of the store.
                await progress.AmendAsync(row => row with { FailedToContinue = true }).Quietly();
                throw;
            }

            if (
                BackupSchedule.LastScheduled(past) is { } last
                && BackupSchedule.MomentOf(last) is var saved
                && saved < from
                && snapshot.FindKeyspace(SystemKeyspaces.Sagas)?.Keyspace.CreatedAt < saved // not restored since
            )
                BackupLog.Gap(logger, saved.ToTime(), from.ToTime());
        }
    }

    public Task<BegunJob> BeginRestoreAsync(
        RestoreRequest request,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    ) => BeginAsync(() => PrepareRestoreAsync(request, cancellationToken), idempotency, cancellationToken);

    private async Task<PreparedJob> PrepareRestoreAsync(RestoreRequest request, CancellationToken cancellationToken)
    {
        var (name, ofChoice) = await ResolveAsync(request, cancellationToken);
        var chain = await OpenChainAsync("from", name, cancellationToken);
        var snapshot = await jobs.WaitForRoomAsync(cancellationToken);
        if (!IsSetUp(snapshot))
            throw BackupFailures.Of(
                ErrorCode.Unavailable,
                "the database is creating its own keyspaces; try again in a moment"
            );
        var plan = await ReadFilesAsync(() => Task.FromResult(RestorePlan.Of(request, chain, snapshot, node.Region)));
        var manifest = chain[0].Manifest;
        if (request.Database is { } database && BackupEntry.Of(chain[0]).DatabaseName != database)
            throw BackupFailures.Invalid($"backup '{name}' is of another database");
        await restore.CheckAsync(plan, snapshot, cancellationToken);
        var job = NewJob(BackupJobKind.Restore, name, plan.At, plan.Keyspaces.Select(pair => pair.Target.Name));
        if (plan.Warnings().Concat(ofChoice).OfType<string>().ToList() is [_, ..] warnings)
            job = job with { Warnings = warnings };
        return new(job, manifest.NextRangeId, progress => restore.RunAsync(progress, plan));
    }

    public async Task<BackupList> ListAsync(CancellationToken cancellationToken)
    {
        var snapshot = await meta.RefreshAsync(cancellationToken);
        var listing = node.BackupDirectory is null
            ? new([])
            : await ReadFilesAsync(() => stored.ListAsync(cancellationToken));
        var broken = listing
            .Entries.Where(entry => !listing.IsWhole(entry))
            .Select(entry =>
                $"{entry.Name}{BackupDirectory.Extension} continues a backup that is missing or not whole"
            );
        var archived = listing.Archived.Select(backup =>
            $"{backup.Name}{BackupDirectory.Extension} is in the archive tier, and cannot be read"
        );
        return new(
            [.. listing.Entries.Where(listing.IsWhole).Reverse().Select(ViewOf)],
            [.. listing.Damaged, .. listing.Unread.Select(CannotRead), .. archived, .. broken],
            [.. snapshot.BackupJobs.Select(row => row.Job).OrderByDescending(job => job.StartedAt)]
        )
        {
            Spans = [.. listing.Spans()],
            DeletedKeyspaces = [.. listing.DeletedKeyspaces()],
        };
    }

    public BackupStatus? GetStatus() =>
        catalog.Current is { } snapshot ? BackupHistory.StatusOf(snapshot, time.GetUtcNow()) : null;

    public async Task<BackupJob?> GetJobAsync(string id, CancellationToken cancellationToken) =>
        (await meta.RefreshAsync(cancellationToken)).FindJob(id);

    public async Task<BackupJob?> CancelAsync(string id, CancellationToken cancellationToken)
    {
        await jobs.FailAsync(id, BackupFailureCause.Cancelled, "the job was cancelled", cancellationToken);
        return await GetJobAsync(id, cancellationToken);
    }

    /// <summary>Begins the job of an operator's request.</summary>
    private async Task<BegunJob> BeginAsync(
        Func<Task<PreparedJob>> prepare,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    )
    {
        if (await jobs.FindRepeatedAsync(idempotency, cancellationToken) is { } repeated)
            return repeated;
        for (var isFirst = true; ; isFirst = false)
        {
            var (job, nextRangeId, steps) = await prepare();
            try
            {
                return await runner.BeginAsync(job, nextRangeId, idempotency, steps).WaitAsync(cancellationToken);
            }
            catch (GrainDbException conflict) when (isFirst && conflict.Failure.Code == ErrorCode.BackupConflict)
            {
                // Another job has begun meanwhile, and the next preparation waits for it if it is a scheduled backup.
                // The times must be new too, because the schedule and the status order the jobs by them.
            }
        }
    }

    private BackupJob NewJob(BackupJobKind kind, string backup, Timestamp at, IEnumerable<string> keyspaces) =>
        new(nodes.NewId().ToString("N"), kind, backup, node.Name, at.ToString(), [.. keyspaces], time.GetUtcNow());

    private static BackupView ViewOf(BackupEntry entry) =>
        new(
            entry.Name,
            entry.Timestamp.ToString(),
            entry.Timestamp.ToTime(),
            entry.Since?.Name,
            entry.Bytes,
            entry.Keyspaces
        )
        {
            LeftOut = entry.LeftOut,
            Database = entry.DatabaseName,
        };

    /// <summary>
    /// Whether the catalog has the backup as a success, or one that continues it. After disks were put back from a
    /// copy, other backups of the same database have writes that it never had. Damage ends a chain too.
    /// </summary>
    private async Task<bool> MayContinueAsync(
        ContinuedBackup backup,
        CatalogSnapshot snapshot,
        CancellationToken cancellationToken
    )
    {
        if (backup.Chain[^1].Timestamp.ToTime() < BackupHistory.LastDamage(snapshot.BackupJobs)?.StartedAt)
            return false;
        var known = snapshot
            .BackupJobs.Where(row => row.Job is { Kind: BackupJobKind.Backup, State: BackupJobState.Done })
            .Select(row => BackupSchedule.LinkOf(row.Job))
            .ToHashSet();
        if (known.Contains(backup.Link))
            return true;
        var listing = await ReadFilesAsync(() => stored.ListAsync(cancellationToken));
        return listing
            .Entries.Where(entry => known.Contains(entry.Link))
            .SelectMany(listing.ChainOf)
            .Any(entry => entry.Link == backup.Link);
    }

    /// <summary>A backup that an operator has named <c>latest</c> keeps that name.</summary>
    private async Task<(string Name, string?[] Warnings)> ResolveAsync(
        RestoreRequest request,
        CancellationToken cancellationToken
    )
    {
        if (request.From != LatestBackup.Name || await ContainsAsync(request.From, cancellationToken))
            return (request.From, []);
        var snapshot = await meta.RefreshAsync(cancellationToken);
        if (request.Keyspace is { } keyspace && snapshot.FindKeyspace(keyspace) is { AwaitsBackup: true })
            throw BackupFailures.Of(
                ErrorCode.Unavailable,
                $"deleted keyspace '{keyspace}' waits for its last backup; try again, "
                    + "or restore an earlier backup under a new name"
            );
        var listing = await ReadFilesAsync(() => stored.ListAsync(cancellationToken));
        if (listing.Unread is [var why, ..])
            throw BackupFailures.Of(ErrorCode.BackupConflict, $"{CannotRead(why)}; name the backup to restore");
        var chosen = LatestBackup.Choose(
            listing,
            snapshot.Catalog.DatabaseId,
            request,
            [.. snapshot.BackupJobs.Select(row => row.Job)],
            snapshot.RestoredFrom?.Origins
        );
        return (
            chosen.Name,
            [
                LatestBackup.WarnOfEarlierKeys(listing, chosen, request.Keyspace),
                LatestBackup.WarnOfEarlierKeyspace(listing, chosen, request.Keyspace),
                LatestBackup.WarnOfArchived(listing),
            ]
        );
    }

    private Task<bool> ContainsAsync(string name, CancellationToken cancellationToken) =>
        ReadFilesAsync(() => stored.ReadAsync(store => store.Contains(name), cancellationToken));

    private async Task<IReadOnlyList<BackupFile>> OpenChainAsync(
        string member,
        string name,
        CancellationToken cancellationToken
    ) =>
        await ReadFilesAsync(() => stored.FindChainAsync(CheckName(member, name), cancellationToken))
        ?? throw BackupFailures.Of(
            ErrorCode.BackupNotFound,
            $"node {node.Name} has no file {name}{BackupDirectory.Extension} in its directory for backups; "
                + "if the nodes do not share it, ask the node that has the file"
        );

    private static string CheckName(string member, string name) =>
        BackupDirectory.IsName(name)
            ? name
            : throw BackupFailures.Invalid(
                $"{member} must be the name of a backup, not a path: "
                    + $"1 to {BackupDirectory.MaxNameLength} of a-z A-Z 0-9 - _ . beginning with a letter or digit"
            );

    private string CannotRead(string why) => $"node {node.Name} cannot read its backups: {why}";

    private async Task<T> ReadFilesAsync<T>(Func<Task<T>> read)
    {
        try
        {
            return await read();
        }
        catch (InvalidDataException exception)
        {
            throw BackupFailures.Of(ErrorCode.BackupDamaged, exception.Message);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw BackupFailures.Of(ErrorCode.Unavailable, CannotRead(exception.Message));
        }
    }

    private sealed record PreparedJob(BackupJob Job, long NextRangeId, Func<BackupProgress, Task> Steps);
}
