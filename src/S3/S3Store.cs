using System.Net;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using GrainDb.Engine.Backups;

namespace GrainDb.Backups.S3;

/// <summary>Keeps backups in S3.</summary>
/// <param name="address">The place.</param>
/// <param name="credentials">Null for those that the SDK finds.</param>
/// <param name="configure">See <see cref="WholeAnswers"/>.</param>
internal sealed class S3Store(
    BucketAddress address,
    AWSCredentials? credentials,
    Action<SocketsHttpHandler>? configure = null
) : BucketStore(address)
{
    /// <summary>An upload that no job of this database names may be that of another one, until it is so old.</summary>
    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromDays(3);

    private readonly S3Calls _calls = new(address, credentials, new(configure));

    /// <summary>The failed jobs whose uploads are known to be gone.</summary>
    private volatile IReadOnlyList<BackupLink> _discarded = [];

    public override IBackupUpload BeginUpload(BackupLink backup, long expectedBytes) =>
        new S3Upload(_calls, KeyOf(backup.Name), backup.Id, expectedBytes, Address.Encryption);

    /// <summary>MinIO lists the uploads of an exact key, but none for a prefix. So this asks in both ways.</summary>
    public override void DiscardUploads(IReadOnlyList<BackupLink> failed, DateTimeOffset now)
    {
        AbortUploads(Address.Prefix, IsAbandoned);
        foreach (var name in failed.Except(_discarded).Select(backup => backup.Name).Distinct())
            AbortUploads(KeyOf(name), IsAbandoned);
        _discarded = failed;

        bool IsAbandoned(MultipartUpload upload) =>
            NameOf(upload.Key) is { } name
            && (failed.Any(backup => backup.Name == name) || now.UtcDateTime - upload.Initiated > AbandonedAfter);
    }

    public override void Delete(string name) =>
        _calls.Run($"delete {KeyOf(name)}", BucketTimes.Usual, (s3, token) =>
            s3.DeleteObjectAsync(Address.Bucket, KeyOf(name), token)
        );

    public override void Dispose() => _calls.Dispose();

    protected override ObjectPage ListPage(string prefix, string? token)
    {
        var request = new ListObjectsV2Request
        {
            BucketName = Address.Bucket,
            Prefix = prefix,
            Delimiter = "/",
            ContinuationToken = token,
        };
        var page = _calls.Run("list its backups", BucketTimes.Usual, (s3, limit) =>
            s3.ListObjectsV2Async(request, limit)
        );
        var objects = page.S3Objects?.Select(item => new ListedObject(
            item.Key,
            $"{item.Size} {item.ETag} {item.StorageClass?.Value}",
            item.LastModified?.ToUniversalTime()
        ));
        return new(objects ?? [], page.IsTruncated == true, page.NextContinuationToken);
    }

    protected override FetchWindow ReaderOf(string key) =>
        (from, end, isBrief) =>
            _calls.Run(
                $"read {key}",
                BucketTimes.For(end - from),
                (s3, token) => GetAsync(s3, key, from, end, token),
                isBrief
            );

    private async Task<ObjectWindow> GetAsync(IAmazonS3 s3, string key, long from, long end, CancellationToken token)
    {
        try
        {
            var request = new GetObjectRequest
            {
                BucketName = Address.Bucket,
                Key = key,
                ByteRange = new(from, end - 1),
            };
            using var answer = await s3.GetObjectAsync(request, token);
            return await ObjectWindow.ReadAsync(
                (from, end),
                answer.ContentRange,
                answer.ContentLength,
                answer.ResponseStream,
                token
            );
        }
        catch (AmazonS3Exception refusal) when (refusal.StatusCode == HttpStatusCode.RequestedRangeNotSatisfiable)
        {
            return ObjectWindow.PastEnd(from);
        }
    }

    private void AbortUploads(string prefix, Func<MultipartUpload, bool> isAbandoned)
    {
        var request = new ListMultipartUploadsRequest { BucketName = Address.Bucket, Prefix = prefix };
        while (true)
        {
            var page = _calls.Run(
                "list its uploads",
                BucketTimes.Usual,
                (s3, token) => s3.ListMultipartUploadsAsync(request, token),
                isBrief: true
            );
            foreach (var upload in page.MultipartUploads?.Where(isAbandoned) ?? [])
                S3Upload.Abort(_calls, upload.Key, upload.UploadId);
            if (
                page.IsTruncated != true
                || (page.NextKeyMarker, page.NextUploadIdMarker) == (request.KeyMarker, request.UploadIdMarker)
            )
                return;
            (request.KeyMarker, request.UploadIdMarker) = (page.NextKeyMarker, page.NextUploadIdMarker);
        }
    }
}
