namespace GrainDb.Engine.Backups;

/// <summary>Follows the links between backups.</summary>
internal static class BackupChain
{
    /// <summary>Returns a backup and all that it continues, the newest first.</summary>
    /// <exception cref="InvalidDataException">One of them is missing, or its manifest is damaged.</exception>
    public static IReadOnlyList<BackupFile> Of(BackupFile newest, Func<string, BackupFile?> find)
    {
        List<BackupFile> chain = [newest];
        while (chain[^1] is { Manifest.Since: { } link } later)
        {
            if (!BackupDirectory.IsName(link.Name))
                throw later.Damaged("the backup that it continues has an invalid name");
            var earlier = find(link.Name)
                ?? throw new InvalidDataException(
                    $"{later.FileName} continues {link.Name}{BackupDirectory.Extension}, "
                        + "which is missing in its directory"
                );
            if (earlier.Manifest.Id != link.Id || earlier.Manifest.Timestamp >= later.Manifest.Timestamp)
                throw new InvalidDataException(
                    $"{later.FileName} continues {earlier.FileName}, but another backup has that name now"
                );
            chain.Add(earlier);
        }

        return chain;
    }

    /// <summary>Reads the manifest of a backup; null if there is no such backup.</summary>
    public static BackupFile? Find(this IBackupStore store, string name)
    {
        try
        {
            return store.Open(name);
        }
        catch (IOException exception) when (exception is not BackupStoreException)
        {
            if (exception is not FileNotFoundException && store.Contains(name))
                throw;
            return null;
        }
    }
}
