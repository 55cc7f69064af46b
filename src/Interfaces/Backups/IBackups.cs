using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Backups;

/// <summary>What to back up.</summary>
/// <param name="To">Name of the new backup; null for a name made of the present time.</param>
/// <param name="History">Whether old versions are saved too.</param>
/// <param name="Since">The backup that this one continues; null for a full one.</param>
public sealed record BackupRequest(string? To, bool History = true, string? Since = null)
{
    /// <summary>Keyspaces that are not saved, for example because a range of theirs is lost.</summary>
    public IReadOnlyList<string> LeaveOut { get; init; } = [];
}

/// <summary>What to restore.</summary>
/// <param name="From">Name of the backup, or <c>latest</c>.</param>
/// <param name="At">The moment; zero for that of the backup.</param>
/// <param name="Keyspace">One keyspace; null for all.</param>
/// <param name="As">A new name for this keyspace; null for the old one.</param>
public sealed record RestoreRequest(string From, Timestamp At = default, string? Keyspace = null, string? As = null)
{
    /// <summary>Whose backups <c>latest</c> means, as in <see cref="BackupView.Database"/>; null for any.</summary>
    public string? Database { get; init; }
}

/// <summary>The result of a request that begins a job.</summary>
/// <param name="Job">The job.</param>
/// <param name="IsRepeated">Whether an earlier request with the same idempotency key began it.</param>
public sealed record BegunJob(BackupJob Job, bool IsRepeated);

/// <summary>
/// Backups in the directory or bucket of this node. A cluster runs one backup or restore at a time, on the node that
/// was asked. Failures are <see cref="Errors.GrainDbException"/>.
/// </summary>
public interface IBackups
{
    /// <summary>Begins a backup. It has everything that strong keyspaces acknowledged before this call.</summary>
    Task<BegunJob> BeginBackupAsync(
        BackupRequest request,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    );

    /// <summary>Begins a restore. Its keyspaces appear together when it is done.</summary>
    Task<BegunJob> BeginRestoreAsync(
        RestoreRequest request,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    );

    /// <summary>Lists the backups of this node, and the jobs of the cluster.</summary>
    Task<BackupList> ListAsync(CancellationToken cancellationToken);

    /// <summary>Returns null if the cluster has no schedule, and has never tried a backup.</summary>
    BackupStatus? GetStatus();

    /// <summary>Returns a job of any node; null if there is none, or it ended long ago.</summary>
    Task<BackupJob?> GetJobAsync(string id, CancellationToken cancellationToken);

    /// <summary>Lets a running job fail. Returns the job as it is then; null if there is none.</summary>
    Task<BackupJob?> CancelAsync(string id, CancellationToken cancellationToken);
}
