using GrainDb.Engine.Backups;

namespace GrainDb.Backups;

/// <summary>
/// A backup that goes to a bucket in parts, and becomes an object with one last request. The object's metadata has
/// the id of the backup, which tells a lost answer from a name that another backup has taken.
/// </summary>
internal abstract class BucketUpload : IBackupUpload
{
    private readonly BucketParts _parts;
    private bool _isPublished;

    protected BucketUpload(string key, Guid id, PartRules rules, long expectedBytes)
    {
        (Key, BackupId) = (key, id.ToString("N"));
        _parts = new(key, rules, expectedBytes, Send);
        Writer = new(_parts);
    }

    public BackupWriter Writer { get; }

    protected string Key { get; }

    protected string BackupId { get; }

    /// <summary>Only the stored object proves success: a store can answer 200, and fail afterwards.</summary>
    public void Publish()
    {
        try
        {
            Complete(_parts.Tags);
        }
        catch (IOException)
        {
            // If an answer was lost, the repeated request finds the name taken, or the upload gone.
            if (FindStoredId() is null)
                throw;
        }

        // Amazon's S3 is said to respond with 200 to a completion that then fails, so the metadata must confirm it.
        if (FindStoredId() is var stored && stored != BackupId)
            throw new BackupStoreException(
                $"cannot complete {Key}: " + (stored is null ? "the store has not stored it" : StoreRefusal.NameTaken)
            );
        _isPublished = true;
    }

    public void Dispose()
    {
        Writer.Dispose();
        try
        {
            if (!_isPublished)
                Abort();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The job keeps its first error, and the next job aborts the upload.
        }
    }

    /// <returns>The tag by which <see cref="Complete"/> names the part.</returns>
    protected abstract string Send(UploadPart part);

    /// <summary>Makes an object of these parts, unless the name is taken.</summary>
    protected abstract void Complete(IReadOnlyList<string> tags);

    /// <returns>The id of the backup that has the name; empty for another object, and null for none.</returns>
    protected abstract string? FindStoredId();

    /// <summary>Frees the parts of an upload that was not completed.</summary>
    protected abstract void Abort();
}
