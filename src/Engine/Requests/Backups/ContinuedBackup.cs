namespace GrainDb.Engine.Backups;

/// <summary>The backup that a new one continues.</summary>
/// <param name="Chain">It and those that it continues, the newest first.</param>
internal sealed record ContinuedBackup(BackupManifest Manifest, IReadOnlyList<BackupEntry> Chain)
{
    public BackupLink Link => Chain[0].Link;

    /// <summary>The hash of the full part with which one of its parts begins.</summary>
    public string? FullHashOf(BackupPart part) =>
        Chain.Select(entry => HashIn(entry, part)).FirstOrDefault(hash => hash is not null);

    /// <summary>Whether the last two backups have each saved a changed copy of a keyspace.</summary>
    public bool KeepsChanging(BackupPart part) =>
        Chain.Take(3).Select(entry => HashIn(entry, part)).ToList() is [{ } last, { } before, { } first]
        && last != before
        && before != first;

    private static string? HashIn(BackupEntry entry, BackupPart part) =>
        entry.FullParts.FirstOrDefault(full => full.Key == part.Incarnation).Value;
}
