using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Backups;

/// <summary>What a backup holds (docs/formats/backup.md).</summary>
/// <param name="Id">Tells it from other backups that had its name.</param>
/// <param name="Database">The database that was saved.</param>
/// <param name="Timestamp">The snapshot of all strong keyspaces.</param>
/// <param name="NextRangeId">Above the ids of all ranges of that database.</param>
/// <param name="Since">The backup that it continues; null for a full one.</param>
/// <param name="Parts">One for each keyspace, in the order of the file.</param>
internal sealed record BackupManifest(
    Guid Id,
    Guid Database,
    Timestamp Timestamp,
    long NextRangeId,
    BackupLink? Since,
    IReadOnlyList<BackupPart> Parts
)
{
    /// <summary>Keyspaces that existed, and that its request has left out.</summary>
    public IReadOnlyList<string> LeftOut { get; init; } = [];

    /// <summary>The database from which this one was restored, then that one's origin, and so on.</summary>
    public IReadOnlyList<BackupOrigin> RestoredFrom { get; init; } = [];

    /// <summary>
    /// The moment of its cluster's previous backup, whether it continues that one or not. The backups of the schedule
    /// and those of operators are counted apart. Zero for the first one, and in a backup of 0.5.0 or earlier.
    /// </summary>
    public Timestamp Follows { get; init; }
}

/// <summary>What a restore of everything has taken.</summary>
/// <param name="Database">The saved database.</param>
/// <param name="At">The restored moment.</param>
internal sealed record BackupOrigin(Guid Database, Timestamp At);

/// <summary>Names an earlier backup in the same directory.</summary>
internal sealed record BackupLink(string Name, Guid Id);

/// <summary>One keyspace in a backup.</summary>
/// <param name="Keyspace">Its configuration.</param>
/// <param name="Incarnation">
/// The id of its first range, which no other keyspace has or had. A restore finds the continued part by it alone.
/// </param>
/// <param name="Starts">The first routing key of each range.</param>
/// <param name="IsIncremental">Whether it has only the versions above the timestamp of the previous backup.</param>
/// <param name="HistoryFrom">
/// The earliest moment that it can restore, together with the parts that it continues.
/// </param>
/// <param name="Blocks">Where its versions are.</param>
internal sealed record BackupPart(
    KeyspaceDescriptor Keyspace,
    long Incarnation,
    IReadOnlyList<byte[]> Starts,
    bool IsIncremental,
    Timestamp HistoryFrom,
    BackupExtent Blocks
)
{
    /// <summary>The times whose writes forced failovers have taken from it, oldest first.</summary>
    public IReadOnlyList<LostInterval> Lost { get; init; } = [];

    /// <summary>When damaged keys of the keyspace were last given up; zero if none were.</summary>
    public Timestamp GivenUpAt { get; init; }

    /// <summary>Of an eventual keyspace whose replicas agreed, see <see cref="PartitionDigests"/>; else null.</summary>
    public string? Digest { get; init; }

    /// <summary>When the keyspace was deleted; zero if it was not.</summary>
    public Timestamp DeletedAt { get; init; }

    /// <summary>
    /// Of an eventual keyspace: when the reading of its keys ended, so that it has no later write. Zero for a strong
    /// keyspace, and in a backup of 0.5.0 or earlier.
    /// </summary>
    public Timestamp ReadAt { get; init; }

    internal bool IsDeletedAt(Timestamp at) => !DeletedAt.IsZero && DeletedAt <= at;
}

/// <summary>A time whose writes a forced failover has taken back. Backups from before it may have them.</summary>
/// <param name="After">The last moment that was kept.</param>
/// <param name="UpTo">The moment of the failover.</param>
internal readonly record struct LostInterval(Timestamp After, Timestamp UpTo);

/// <summary>Consecutive blocks of a file.</summary>
/// <param name="Offset">Position of the first one.</param>
/// <param name="Length">Bytes of all.</param>
/// <param name="Sha256">Hash of these bytes, in lower-case hex digits.</param>
internal sealed record BackupExtent(long Offset, long Length, string Sha256);
