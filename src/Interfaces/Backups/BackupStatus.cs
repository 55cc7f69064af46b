namespace GrainDb.Interfaces.Backups;

/// <summary>How the backups of a cluster go. It comes from the jobs in the catalog, and asks no store.</summary>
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
}
