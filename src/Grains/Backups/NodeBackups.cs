using System.Globalization;
using GrainDb.Engine.Backups;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Transactions;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Hosting;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Backups;

/// <summary>Checks requests against this node's backup directory and the cluster, and begins their jobs.</summary>
internal sealed class NodeBackups(
    NodeOptions node,
    IWalFileSystem files,
    MetaRequests meta,
    CoordinatorContext context,
    BackupJobs jobs,
    JobRunner runner,
    KeyspaceTransfer transfer,
    RestoreSteps restore
) : IBackups
{
    private BackupDirectory Directory =>
        node.BackupDirectory is { } path
            ? new(files, path)
            : throw BackupFailures.Of(
                ErrorCode.BackupConflict,
                $"node {node.Name} has no directory for backups; start it with --backups DIR"
            );

    public async Task<BegunJob> BeginBackupAsync(
        BackupRequest request,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    )
    {
        if (await jobs.FindRepeatedAsync(idempotency, cancellationToken) is { } repeated)
            return repeated;
        if (request is { Since: not null, History: false })
            throw BackupFailures.Invalid(
                "an incremental backup is the history since the previous one, so it cannot be taken without history"
            );
        var previous = request.Since is null ? null : ReadFiles(() => OpenChain("since", request.Since))[0].Manifest;
        var at = await PresentSnapshot.SettleAsync(context, cancellationToken);
        var name = CheckName(
            "to",
            request.To ?? at.ToTime().ToString("yyyyMMdd'T'HHmmss.fff'Z'", CultureInfo.InvariantCulture)
        );
        if (Directory.Contains(name))
            throw BackupFailures.Of(
                ErrorCode.BackupConflict,
                $"backup '{name}' exists, and backups are never overwritten; choose another name"
            );
        var snapshot = await meta.RefreshAsync(cancellationToken);
        BackupJobs.RequireRoom(snapshot);
        if (previous is not null && (previous.Database != snapshot.Catalog.DatabaseId || previous.Timestamp >= at))
            throw BackupFailures.Invalid(
                $"since: '{request.Since}' is no earlier backup of this database; take a full backup"
            );
        var steps = new BackupSteps(transfer, snapshot, at, request, previous);
        steps.CheckLeaveOut();
        var job = NewJob(BackupJobKind.Backup, name, at, steps.Keyspaces);
        return await runner
            .BeginAsync(job, nextRangeId: 0, idempotency, run => steps.RunAsync(run, Directory))
            .WaitAsync(cancellationToken);
    }

    public async Task<BegunJob> BeginRestoreAsync(
        RestoreRequest request,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    )
    {
        if (await jobs.FindRepeatedAsync(idempotency, cancellationToken) is { } repeated)
            return repeated;
        var chain = ReadFiles(() => OpenChain("from", request.From));
        var snapshot = await meta.RefreshAsync(cancellationToken);
        BackupJobs.RequireRoom(snapshot);
        if (
            !snapshot.Catalog.HadCache
            || BackupCleanUp.MissingDefaults(snapshot).Any()
            || SystemKeyspaces.Later.Any(keyspace => snapshot.FindActive(keyspace.Name) is null)
        )
            throw BackupFailures.Of(
                ErrorCode.Unavailable,
                "the database is creating its own keyspaces; try again in a moment"
            );
        var plan = ReadFiles(() => RestorePlan.Of(request, chain, snapshot, node.Region));
        var manifest = chain[0].Manifest;
        if (!context.Clock.TryReceive(manifest.Timestamp))
            throw BackupFailures.Invalid(
                $"the backup was taken at {manifest.Timestamp.ToTime():u}, which is ahead of this cluster's clocks, "
                    + "so versions would go back; correct the clocks, or wait"
            );
        var job = NewJob(BackupJobKind.Restore, request.From, plan.At, plan.Keyspaces.Select(pair => pair.Target.Name));
        return await runner
            .BeginAsync(job, manifest.NextRangeId, idempotency, run => restore.RunAsync(run, plan))
            .WaitAsync(cancellationToken);
    }

    public async Task<BackupList> ListAsync(CancellationToken cancellationToken)
    {
        var snapshot = await meta.RefreshAsync(cancellationToken);
        var (found, problems) = (new List<(string Name, BackupManifest Manifest)>(), new List<string>());
        foreach (var name in node.BackupDirectory is null ? [] : ReadFiles(Directory.Names))
        {
            cancellationToken.ThrowIfCancellationRequested();
            try
            {
                found.Add((name, ReadFiles(() => Directory.Open(name)).Manifest));
            }
            catch (GrainDbException exception)
            {
                problems.Add(exception.Detail);
            }
        }

        var (whole, views) = (new HashSet<BackupLink>(), new Stack<BackupView>());
        foreach (var (name, manifest) in found.OrderBy(backup => backup.Manifest.Timestamp))
        {
            if (manifest.Since is { } since && !whole.Contains(since))
            {
                problems.Add($"{name}{BackupDirectory.Extension} continues a backup that is missing or not whole");
                continue;
            }

            whole.Add(new(name, manifest.Id));
            var (at, parts) = (manifest.Timestamp, manifest.Parts);
            views.Push(
                new(
                    name,
                    at.ToString(),
                    at.ToTime(),
                    manifest.Since?.Name,
                    parts.Sum(part => part.Blocks.Length),
                    [.. parts.Select(part => part.Keyspace.Name)]
                )
                {
                    LeftOut = manifest.LeftOut,
                }
            );
        }

        return new(
            [.. views],
            problems,
            [.. snapshot.BackupJobs.Select(row => row.Job).OrderByDescending(job => job.StartedAt)]
        );
    }

    public async Task<BackupJob?> GetJobAsync(string id, CancellationToken cancellationToken) =>
        (await meta.RefreshAsync(cancellationToken)).FindJob(id);

    public async Task<BackupJob?> CancelAsync(string id, CancellationToken cancellationToken)
    {
        await jobs.FailAsync(id, "the job was cancelled", cancellationToken);
        return await GetJobAsync(id, cancellationToken);
    }

    private BackupJob NewJob(BackupJobKind kind, string backup, Timestamp at, IEnumerable<string> keyspaces) =>
        new(
            Guid.NewGuid().ToString("N"),
            kind,
            backup,
            node.Name,
            at.ToString(),
            [.. keyspaces],
            context.Time.GetUtcNow()
        );

    private IReadOnlyList<BackupFile> OpenChain(string member, string name) =>
        Directory.Contains(CheckName(member, name))
            ? Directory.ChainOf(Directory.Open(name))
            : throw BackupFailures.Of(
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

    private T ReadFiles<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (InvalidDataException exception)
        {
            throw BackupFailures.Of(ErrorCode.BackupDamaged, exception.Message);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw BackupFailures.Of(
                ErrorCode.Unavailable,
                $"node {node.Name} cannot read its backups: {exception.Message}"
            );
        }
    }
}
