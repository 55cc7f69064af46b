using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Backups;

/// <summary>Writes one backup: each keyspace as a part, then the manifest, then the file's name.</summary>
/// <param name="transfer">Reads the keyspaces.</param>
/// <param name="clock">Tells when an eventual keyspace was read.</param>
/// <param name="snapshot">A view that was fetched after <paramref name="at"/> was chosen.</param>
/// <param name="at">The snapshot of all strong keyspaces.</param>
/// <param name="request">What the caller wants.</param>
/// <param name="previous">The backup that this one continues; null for none.</param>
internal sealed class BackupSteps(
    KeyspaceTransfer transfer,
    HybridLogicalClock clock,
    CatalogSnapshot snapshot,
    Timestamp at,
    BackupRequest request,
    ContinuedBackup? previous
)
{
    /// <summary>
    /// The keyspaces whose changes were collected while an upload read them. Another upload saves them in full at once.
    /// So each upload that must begin again has added one, and the last one takes no bytes back.
    /// </summary>
    private readonly HashSet<string> _collected = new(StringComparer.Ordinal);

    /// <summary>Only the schedule saves the deleted keyspaces that wait for a backup, and lets them go.</summary>
    public bool IsScheduled { get; init; }

    /// <summary>The size of the database's largest backup, as far as the caller knows.</summary>
    public long ExpectedBytes { get; init; }

    /// <summary>The keyspaces that it saves.</summary>
    public IEnumerable<string> Keyspaces => All.Except(request.LeaveOut, StringComparer.Ordinal);

    private IEnumerable<string> All =>
        snapshot
            .KeyspaceRows.Where(row =>
                (row.State == KeyspaceState.Active || (IsScheduled && !row.DeletedAt.IsZero))
                && (!row.Keyspace.IsSystem || SystemKeyspaces.IsBackedUp(row.Keyspace.Name))
            )
            .Select(row => row.Keyspace.Name);

    /// <summary>Describes a keyspace for the manifest.</summary>
    public static BackupPart PartOf(KeyspaceMap map, bool isIncremental, Timestamp historyFrom, BackupExtent blocks) =>
        new(
            map.Keyspace,
            map.Ranges[0].Id.Value,
            [.. map.Ranges.Select(range => range.Start)],
            isIncremental,
            historyFrom,
            blocks
        )
        {
            Lost = [.. LostOf(map)],
            GivenUpAt = map.GivenUpAt,
            DeletedAt = map.DeletedAt,
        };

    /// <summary>
    /// The keyspace's part; null if there is none, if it was saved without keys, or if the keyspace has lost versions
    /// since, by a forced failover or because damaged keys were given up.
    /// </summary>
    public static BackupPart? FindContinued(IEnumerable<BackupPart> parts, KeyspaceMap map) =>
        parts.FirstOrDefault(part =>
            part.Incarnation == map.Ranges[0].Id.Value
            && part.Lost.SequenceEqual(LostOf(map))
            && part.GivenUpAt == map.GivenUpAt
            && part.Keyspace.Backups != KeyspaceBackups.Never
        );

    /// <exception cref="GrainDbException">The request must not leave these keyspaces out.</exception>
    public void CheckLeaveOut()
    {
        if (request.LeaveOut.FirstOrDefault(name => snapshot.FindKeyspace(name) is null) is { } unknown)
            throw BackupFailures.Invalid($"leaveOut has '{unknown}', and there is no such keyspace");
        if (!Keyspaces.Any())
            throw BackupFailures.Invalid("leaveOut has all keyspaces, so there is nothing to save");
        if (
            request.LeaveOut.Contains(SystemKeyspaces.Sagas)
            && Keyspaces.FirstOrDefault(SystemKeyspaces.HasSagas) is { } logs
        )
            throw BackupFailures.Invalid(
                $"the sagas in '{logs}' cannot be restored without their definitions in '{SystemKeyspaces.Sagas}'; "
                    + "leave out both or neither"
            );
    }

    public async Task<BackupManifest> RunAsync(BackupProgress progress, IBackupStore store, ILogger logger)
    {
        DiscardFailed(store, logger);
        var expected = snapshot.BackupJobs.Select(row => row.Job.Bytes).Append(ExpectedBytes).Max();
        var manifest = await UploadAsync(progress, store, expected);
        await progress.FinishAsync(now =>
            now.AwaitingBackup.Where(IsSaved).Select(row => MetaChange.Put(row.Keyspace, KeyspaceState.Deleting))
        );
        return manifest;

        bool IsSaved(KeyspaceRow row) =>
            manifest.Parts.Any(part =>
                part.IsDeletedAt(at) && (part.Keyspace.Name, part.DeletedAt) == (row.Keyspace.Name, row.DeletedAt)
            );
    }

    private void DiscardFailed(IBackupStore store, ILogger logger)
    {
        var failed = snapshot
            .BackupJobs.Select(row => row.Job)
            .Where(job => job is { Kind: BackupJobKind.Backup, State: BackupJobState.Failed });
        try
        {
            store.DiscardUploads([.. failed.Select(BackupSchedule.LinkOf)], at.ToTime());
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            BackupLog.NotCleanedUp(logger, exception.Message);
        }
    }

    private async Task<BackupManifest> UploadAsync(BackupProgress progress, IBackupStore store, long expectedBytes)
    {
        try
        {
            var own = BackupSchedule.LinkOf(progress.Job);
            using var upload = store.BeginUpload(own, expectedBytes);
            var parts = new List<BackupPart>();
            foreach (var name in Keyspaces)
                parts.Add(await SaveOrExplainAsync(progress, upload.Writer, name));
            var catalog = snapshot.Catalog;
            var manifest = new BackupManifest(
                own.Id,
                catalog.DatabaseId,
                at,
                catalog.NextRangeId,
                previous?.Link,
                parts
            )
            {
                LeftOut = [.. All.Intersect(request.LeaveOut, StringComparer.Ordinal)],
                RestoredFrom = snapshot.RestoredFrom?.Origins ?? [],
                Follows = BackupSchedule.Followed(snapshot.BackupJobs.Select(row => row.Job), at, IsScheduled),
            };
            upload.Writer.Finish(manifest);

            // Pruning stops when it sees this job, but may have taken the chain between the request and then.
            if (previous is not null && !store.Contains(previous.Link.Name))
                throw new IOException($"backup '{previous.Link.Name}', which this one continues, was deleted");
            RequireNoneGivenUp(await progress.ConfirmAsync());
            upload.Publish();
            return manifest;
        }
        catch (UploadTooSmallException small)
        {
            progress.Bytes = 0;
            return await UploadAsync(progress, store, small.Bytes);
        }
        catch (PartsLeftOverException)
        {
            progress.Bytes = 0;
            return await UploadAsync(progress, store, expectedBytes);
        }
    }

    /// <summary>A range may have erased keys before this node's view had the row that says so.</summary>
    private void RequireNoneGivenUp(CatalogSnapshot fresh)
    {
        foreach (var name in Keyspaces)
        {
            if (fresh.FindKeyspace(name)?.GivenUpAt > snapshot.FindKeyspace(name)!.GivenUpAt)
                throw KeyspaceTransfer.GivenUp(name);
        }
    }

    private async Task<BackupPart> SaveOrExplainAsync(BackupProgress progress, BackupWriter writer, string name)
    {
        try
        {
            return await SaveAsync(progress, writer, snapshot.FindKeyspace(name)!);
        }
        catch (GrainDbException exception) when (exception.Failure.Code != ErrorCode.BackupConflict)
        {
            throw BackupFailures.Of(
                exception.Failure.Code,
                $"keyspace '{name}' cannot be read: {exception.AsDetail()}; "
                    + "to save the others, name it in leaveOut (--leave-out)"
            );
        }
    }

    private async Task<BackupPart> SaveAsync(BackupProgress progress, BackupWriter writer, KeyspaceMap map)
    {
        if (map.Keyspace.Backups == KeyspaceBackups.Never)
            return PartOf(map, isIncremental: false, Timestamp.Zero, writer.EndPart());

        // The last copy of a deleted keyspace must not depend on a damaged file.
        var standsAlone = map.AwaitsBackup && BackupHistory.OpenDamage(snapshot.BackupJobs) is not null;
        var earlier = standsAlone ? null : FindContinued(previous?.Manifest.Parts ?? [], map);
        if (map.Keyspace.Family == KeyspaceFamily.Strong)
            return await SaveKeysAsync(progress, writer, map, earlier);
        if (earlier is not null && map is { Keyspace.Backups: KeyspaceBackups.Full, AwaitsBackup: false })
            return PartOf(map, isIncremental: true, at, writer.EndPart()) with
            {
                Digest = earlier.Digest,
                ReadAt = earlier.ReadAt.IsZero ? previous!.Manifest.Timestamp : earlier.ReadAt,
            };
        var part = await SaveEventualAsync(progress, writer, map, earlier);
        return part with { ReadAt = clock.Now() };
    }

    private async Task<BackupPart> SaveEventualAsync(
        BackupProgress progress,
        BackupWriter writer,
        KeyspaceMap map,
        BackupPart? earlier
    )
    {
        var digest = await transfer.DigestAsync(progress, map);
        if (digest is not null && digest == earlier?.Digest)
            return PartOf(map, isIncremental: true, at, writer.EndPart()) with { Digest = digest };
        var part = await SaveKeysAsync(progress, writer, map, earlier);

        // The part may have a write from after the digest, which the database can lose again with a disk.
        return digest is not null && digest == await transfer.DigestAsync(progress, map)
            ? part with
            {
                Digest = digest,
            }
            : part;
    }

    private async Task<BackupPart> SaveKeysAsync(
        BackupProgress progress,
        BackupWriter writer,
        KeyspaceMap map,
        BackupPart? earlier
    )
    {
        var hasHistory = request.History && RestorePlan.NeedsHistory(map.Keyspace);
        var tellsChanges = hasHistory || SystemKeyspaces.HasSagas(map.Keyspace.Name);
        if (earlier is not null && !tellsChanges)
            return PartOf(map, !await SaveIfChangedAsync(progress, writer, map, earlier), at, writer.EndPart());
        if (earlier is not null && await TrySaveChangesAsync(progress, writer, map))
            return PartOf(map, isIncremental: true, hasHistory ? earlier.HistoryFrom : at, writer.EndPart());
        var from = await SaveAllAsync(progress, writer, map, hasHistory ? Timestamp.Zero : at);
        return PartOf(map, isIncremental: false, from, writer.EndPart());
    }

    /// <returns>The earliest moment that the part has.</returns>
    private async Task<Timestamp> SaveAllAsync(
        BackupProgress progress,
        BackupWriter writer,
        KeyspaceMap map,
        Timestamp from
    )
    {
        await foreach (var page in transfer.ReadAsync(progress, map, from, at, changesOnly: false))
        {
            from = Timestamp.Later(from, page.GcThreshold);
            writer.Append(page.Versions.Span);
            await progress.PassAsync(page.Versions.Length);
        }

        return from;
    }

    /// <summary>
    /// A keyspace without history cannot tell its changes. If it has the very bytes that the chain has, its part stays
    /// empty. It is compared before anything travels to the store, because not every store can take bytes back. That
    /// reads a changed keyspace twice, so one that keeps changing is saved without a comparison.
    /// </summary>
    private async Task<bool> SaveIfChangedAsync(
        BackupProgress progress,
        BackupWriter writer,
        KeyspaceMap map,
        BackupPart earlier
    )
    {
        if (!previous!.KeepsChanging(earlier))
        {
            var bytes = progress.Bytes;
            using var comparing = new BackupWriter(sink: null);
            await SaveAllAsync(progress, comparing, map, at);
            progress.Bytes = bytes;
            if (comparing.PartHash == previous.FullHashOf(earlier))
                return false;
        }

        await SaveAllAsync(progress, writer, map, at);
        return true;
    }

    private static IEnumerable<LostInterval> LostOf(KeyspaceMap map) =>
        map.Failovers.Select(failover => new LostInterval(failover.UpTo, failover.SwitchedAt));

    /// <returns>
    /// False if a range may have collected tombstones that the previous backup lacks. Their keys would come back.
    /// </returns>
    private async Task<bool> TrySaveChangesAsync(BackupProgress progress, BackupWriter writer, KeyspaceMap map)
    {
        if (_collected.Contains(map.Keyspace.Name))
            return false;
        var since = previous!.Manifest.Timestamp;
        await foreach (var page in transfer.ReadAsync(progress, map, since, at, changesOnly: true))
        {
            if (page.GcThreshold > since && !BackupFaults.ContinuePastThreshold)
            {
                _collected.Add(map.Keyspace.Name);
                writer.RestartPart();
                return false;
            }

            writer.Append(page.Versions.Span);
            await progress.PassAsync(page.Versions.Length);
        }

        return true;
    }
}
