using GrainDb.Engine.Backups;

namespace GrainDb.Backups;

/// <summary>One page of a listing, which may be empty although more follow.</summary>
/// <param name="Objects">The objects.</param>
/// <param name="HasMore">Whether the listing goes on.</param>
/// <param name="Next">The store's token for the next page.</param>
internal sealed record ObjectPage(IEnumerable<ListedObject> Objects, bool HasMore, string? Next);

/// <summary>An object in a listing.</summary>
/// <param name="Key">Its whole name.</param>
/// <param name="Fingerprint">See <see cref="StoredBackup"/>.</param>
/// <param name="WrittenAt">When the store got it. A change of the tier keeps that time.</param>
internal sealed record ListedObject(string Key, string Fingerprint, DateTimeOffset? WrittenAt);

/// <summary>
/// The backups below one prefix of a bucket, as objects <c>NAME.backup</c>. Azure calls a bucket a container, and an
/// object a blob. The packages of both stores compile this folder.
/// </summary>
internal abstract class BucketStore(BucketAddress address) : IBucketStore
{
    public virtual string? Account => null;

    protected BucketAddress Address => address;

    public IReadOnlyList<StoredBackup> List() => [.. ListFrom(address.Prefix)];

    /// <summary>S3's answer to a HEAD would not tell a missing object from a missing bucket.</summary>
    public bool Contains(string name) => ListFrom(KeyOf(name)).Any(stored => stored.Name == name);

    /// <summary>
    /// One object that the store has lost must not delay every listing by a minute. So only the call between the two
    /// brief attempts waits for a store that is away.
    /// </summary>
    public BackupFile Open(string name)
    {
        try
        {
            return Read();
        }
        catch (BackupStoreException exception) when (exception is not BackupArchivedException)
        {
            _ = Contains(name);
            return Read();
        }

        BackupFile Read()
        {
            var fetch = ReaderOf(KeyOf(name));
            return new(name + BackupDirectory.Extension, () => new BucketSource(fetch));
        }
    }

    public abstract IBackupUpload BeginUpload(BackupLink backup, long expectedBytes);

    public abstract void DiscardUploads(IReadOnlyList<BackupLink> failed, DateTimeOffset now);

    public abstract void Delete(string name);

    public abstract void Dispose();

    /// <summary>Lists the keys that begin with the prefix, and have no slash after it.</summary>
    protected abstract ObjectPage ListPage(string prefix, string? token);

    /// <summary>All reads of one opened backup go through the result.</summary>
    protected abstract FetchWindow ReaderOf(string key);

    protected string? NameOf(string key) =>
        key.StartsWith(address.Prefix, StringComparison.Ordinal)
            ? BackupDirectory.NameOf(key[address.Prefix.Length..])
            : null;

    protected string KeyOf(string name) =>
        BackupDirectory.IsName(name)
            ? address.Prefix + name + BackupDirectory.Extension
            : throw new ArgumentException("This is no name of a backup.", nameof(name));

    private IEnumerable<StoredBackup> ListFrom(string prefix)
    {
        string? token = null;
        while (true)
        {
            var page = ListPage(prefix, token);
            foreach (var (key, fingerprint, written) in page.Objects)
            {
                // An archived object without a time may continue any chain.
                if (NameOf(key) is { } name)
                    yield return new(name, fingerprint) { WrittenAt = written ?? DateTimeOffset.MaxValue };
            }

            if (!page.HasMore)
                yield break;
            token =
                page.Next is { Length: > 0 } next && next != token
                    ? next
                    : throw new BackupStoreException($"{address}: the store's list breaks off without a next page");
        }
    }
}
