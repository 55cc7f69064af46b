using Amazon.Runtime;
using Amazon.S3.Model;
using GrainDb.Engine.Backups;

namespace GrainDb.Backups.S3;

/// <summary>The backups below one prefix of a bucket, as objects <c>NAME.backup</c>.</summary>
/// <param name="address">The place.</param>
/// <param name="credentials">Null for those that the SDK finds.</param>
/// <param name="configure">See <see cref="WholeAnswers"/>.</param>
internal sealed class S3Store(
    BucketAddress address,
    AWSCredentials? credentials,
    Action<SocketsHttpHandler>? configure = null
) : IBackupStore, IDisposable
{
    /// <summary>An upload that no job of this database names may be that of another one, until it is so old.</summary>
    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromDays(3);

    private readonly S3Calls _calls = new(address, credentials, new(configure));

    public IReadOnlyList<StoredBackup> List() => [.. ListFrom(address.Prefix)];

    /// <summary>The answer to a HEAD would not tell a missing object from a missing bucket.</summary>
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
        catch (BackupStoreException)
        {
            _ = Contains(name);
            return Read();
        }

        BackupFile Read() => new(name + BackupDirectory.Extension, () => new S3Source(_calls, KeyOf(name)));
    }

    public IBackupUpload BeginUpload(BackupLink backup, long expectedBytes) =>
        new S3Upload(_calls, KeyOf(backup.Name), backup.Id, S3Parts.SizeFor(expectedBytes));

    public void DiscardUploads(IReadOnlyList<BackupLink> failed, DateTimeOffset now)
    {
        var request = new ListMultipartUploadsRequest { BucketName = address.Bucket, Prefix = address.Prefix };
        while (true)
        {
            var page = _calls.Run(
                "list its uploads",
                S3Calls.UsualTimeout,
                (s3, token) => s3.ListMultipartUploadsAsync(request, token),
                isBrief: true
            );
            foreach (var upload in page.MultipartUploads?.Where(IsAbandoned) ?? [])
                S3Upload.Abort(_calls, upload.Key, upload.UploadId);
            if (
                page.IsTruncated != true
                || (page.NextKeyMarker, page.NextUploadIdMarker) == (request.KeyMarker, request.UploadIdMarker)
            )
                return;
            (request.KeyMarker, request.UploadIdMarker) = (page.NextKeyMarker, page.NextUploadIdMarker);
        }

        bool IsAbandoned(MultipartUpload upload) =>
            NameOf(upload.Key) is { } name
            && (failed.Any(backup => backup.Name == name) || now.UtcDateTime - upload.Initiated > AbandonedAfter);
    }

    public void Delete(string name) =>
        _calls.Run($"delete {KeyOf(name)}", S3Calls.UsualTimeout, (s3, token) =>
            s3.DeleteObjectAsync(address.Bucket, KeyOf(name), token)
        );

    public void Dispose() => _calls.Dispose();

    private IEnumerable<StoredBackup> ListFrom(string prefix)
    {
        var request = new ListObjectsV2Request
        {
            BucketName = address.Bucket,
            Prefix = prefix,
            Delimiter = "/",
        };
        while (true)
        {
            var page = _calls.Run("list its backups", S3Calls.UsualTimeout, (s3, token) =>
                s3.ListObjectsV2Async(request, token)
            );
            foreach (var item in page.S3Objects ?? [])
            {
                if (NameOf(item.Key) is { } name)
                    yield return new(name, $"{item.Size} {item.ETag}");
            }

            if (page.IsTruncated != true)
                yield break;
            request.ContinuationToken =
                page.NextContinuationToken is { Length: > 0 } next && next != request.ContinuationToken
                    ? next
                    : throw new BackupStoreException($"{address}: the store's list breaks off without a next page");
        }
    }

    private string? NameOf(string key) =>
        key.StartsWith(address.Prefix, StringComparison.Ordinal)
            ? BackupDirectory.NameOf(key[address.Prefix.Length..])
            : null;

    private string KeyOf(string name) =>
        BackupDirectory.IsName(name)
            ? address.Prefix + name + BackupDirectory.Extension
            : throw new ArgumentException("This is no name of a backup.", nameof(name));
}
