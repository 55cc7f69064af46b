using System.Net;
using Azure;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using GrainDb.Engine.Backups;

namespace GrainDb.Backups.Azure;

/// <summary>Keeps backups in Azure Blob Storage, as block blobs.</summary>
internal sealed class AzureStore(BucketAddress address, Func<BlobContainerClient> connect) : BucketStore(address)
{
    /// <summary>The SDK holds a whole page as XML. Azure's default of 5 000 blobs would take several MiB.</summary>
    private const int PageBlobs = 1000;

    private readonly AzureCalls _calls = new(address, connect);

    /// <summary>Uses the account that the variables of this process name.</summary>
    public AzureStore(BucketAddress address)
        : this(address, () => AzureLogin.Of(Environment.GetEnvironmentVariable).Connect(address.Bucket)) { }

    public override string? Account => _calls.Account;

    public override IBackupUpload BeginUpload(BackupLink backup, long expectedBytes) =>
        new AzureUpload(_calls, KeyOf(backup.Name), backup.Id, expectedBytes);

    /// <summary>Azure drops uncommitted blocks by itself, a week after the last one of their blob.</summary>
    public override void DiscardUploads(IReadOnlyList<BackupLink> failed, DateTimeOffset now) { }

    public override void Delete(string name)
    {
        try
        {
            _calls.Run($"delete {KeyOf(name)}", BucketTimes.Usual, (container, token) =>
                container.DeleteBlobAsync(KeyOf(name), cancellationToken: token)
            );
        }
        catch (FileNotFoundException)
        {
            // It is gone, perhaps by an attempt whose answer was lost. DeleteIfExists would hide a missing container.
        }
    }

    public override void Dispose() => _calls.Dispose();

    protected override ObjectPage ListPage(string prefix, string? token)
    {
        var page = _calls.Run("list its backups", BucketTimes.Usual, (container, limit) =>
            container
                .GetBlobsByHierarchyAsync(BlobTraits.None, BlobStates.None, "/", prefix, limit)
                .AsPages(token, PageBlobs)
                .FirstAsync(limit)
                .AsTask()
        );
        var blobs = page.Values.Where(item => item.IsBlob).Select(item => item.Blob);
        return new(blobs.Select(Describe), !string.IsNullOrEmpty(page.ContinuationToken), page.ContinuationToken);

        // A change of the tier keeps the ETag.
        static ListedObject Describe(BlobItem blob) =>
            new(
                blob.Name,
                $"{blob.Properties.ContentLength} {blob.Properties.ETag} {blob.Properties.AccessTier}",
                blob.Properties.LastModified
            );
    }

    /// <summary>
    /// Later reads demand the ETag of the first one. Otherwise a blob that somebody has replaced would look damaged.
    /// </summary>
    protected override FetchWindow ReaderOf(string key)
    {
        ETag? version = null;
        return (from, end, isBrief) =>
        {
            var (window, found) = _calls.Run(
                $"read {key}",
                BucketTimes.For(end - from),
                (container, token) => GetAsync(container.GetBlobClient(key), from, end, version, token),
                isBrief
            );
            version ??= found;
            return window;
        };
    }

    private static async Task<(ObjectWindow Window, ETag? Version)> GetAsync(
        BlobClient blob,
        long from,
        long end,
        ETag? version,
        CancellationToken token
    )
    {
        try
        {
            var options = new BlobDownloadOptions
            {
                Range = new(from, end - from),
                Conditions = new() { IfMatch = version },
            };
            using var answer = (await blob.DownloadStreamingAsync(options, token)).Value;
            var window = await ObjectWindow.ReadAsync(
                (from, end),
                answer.Details.ContentRange,
                answer.Details.ContentLength,
                answer.Content,
                token
            );
            return (window, answer.Details.ETag);
        }
        catch (RequestFailedException refusal) when (refusal.Status == (int)HttpStatusCode.RequestedRangeNotSatisfiable)
        {
            return (ObjectWindow.PastEnd(from), null);
        }
    }
}
