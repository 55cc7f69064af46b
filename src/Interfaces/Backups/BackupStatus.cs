namespace GrainDb.Interfaces.Backups;

/// <summary>How the backups of a cluster go. It comes from the catalog, and asks no store.</summary>
public sealed record BackupStatus
{
    /// <summary>Name of the last backup that succeeded; null before the first.</summary>
    public string? Newest { get; init; }

    /// <summary>Seconds since the moment that it saved.</summary>
    public long? AgeSeconds { get; init; }

    /// <summary>Seconds between scheduled backups; null without a schedule.</summary>
    public long? EverySeconds { get; init; }

    /// <summary>Why the last attempt, or an overdue full backup, failed; null if neither did.</summary>
    public string? LastError { get; init; }

    /// <summary>The damage that a restore has found since the last backup; null for none.</summary>
    public string? Damage { get; init; }

    /// <summary>Keyspaces whose retention ends before the next scheduled backup.</summary>
    public IReadOnlyList<string> ShortRetention { get; init; } = [];

    /// <summary>The oldest moment that the scheduled backups restore; null if there is none.</summary>
    public DateTimeOffset? RestorableFrom { get; init; }

    /// <summary>
    /// Scheduled backups that have vanished from the store or are damaged. They count for a day.
    /// </summary>
    public int MissingBackups { get; init; }

    /// <summary>When the last of those was missed; null if there are none.</summary>
    public DateTimeOffset? MissedAt { get; init; }

    /// <summary>A shorter BackupKeep that is not in force yet; null if there is none.</summary>
    public BackupKeepChange? ShorterKeep { get; init; }

    /// <summary>Whether a cluster that runs on a copy of the disks saves into the same store.</summary>
    public bool HasSecondWriter { get; init; }

    /// <summary>A text that names the backups in the archive tier, which nobody can read; null for none.</summary>
    public string? Archived { get; init; }

    /// <summary>Keyspaces whose keys no backup saves, because their setting says so.</summary>
    public IReadOnlyList<string> NeverSaved { get; init; } = [];

    /// <summary>Deleted keyspaces that keep their disk space until the next scheduled backup.</summary>
    public IReadOnlyList<string> AwaitingBackup { get; init; } = [];
}

/// <summary>A change of the time for which the schedule keeps backups.</summary>
/// <param name="FromSeconds">The time that is in force.</param>
/// <param name="ToSeconds">The longest time that any node asks for.</param>
/// <param name="InSeconds">For how long at least the schedule must still run before that takes effect.</param>
public sealed record BackupKeepChange(long FromSeconds, long ToSeconds, long InSeconds);
