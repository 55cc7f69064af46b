namespace GrainDb.Engine.Backups;

/// <summary>
/// A backup that the store lists, but has moved to an archive tier. That is no outage, and may last for years. Only
/// its name and its time are known, so it may be of any database, and may continue any chain that began before it.
/// </summary>
/// <param name="Name">The backup's name.</param>
/// <param name="WrittenAt">When the store got the file.</param>
internal sealed record ArchivedBackup(string Name, DateTimeOffset WrittenAt)
{
    /// <summary>The backup's moment if its name tells it; otherwise a later time.</summary>
    public DateTimeOffset Time => BackupSchedule.TimeIn(Name) ?? WrittenAt;

    /// <summary>Describes the files that the store has refused to read for that reason, the oldest first.</summary>
    public static List<ArchivedBackup> Of(IEnumerable<StoredBackup> refused) =>
        [
            .. refused
                .Select(file => new ArchivedBackup(file.Name, file.WrittenAt))
                .OrderBy(backup => backup.Time)
                .ThenBy(backup => backup.Name, StringComparer.Ordinal),
        ];

    /// <summary>Names the last ones of a list that is not empty.</summary>
    public static string Describe(IReadOnlyList<ArchivedBackup> backups)
    {
        const int named = 5;
        var names = string.Join(", ", backups.TakeLast(named).Select(backup => $"'{backup.Name}'"));
        return backups.Count > named ? $"{names} and {backups.Count - named} older ones" : names;
    }
}
