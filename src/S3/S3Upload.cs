using System.Net;
using Amazon.S3;
using Amazon.S3.Model;
using GrainDb.Engine.Backups;

namespace GrainDb.Backups.S3;

/// <summary>
/// A backup as a multipart upload. After a crash its parts stay, unlisted, until a later job aborts it.
/// </summary>
internal sealed class S3Upload : IBackupUpload
{
    private const string IdHeader = "x-amz-meta-graindb-backup";

    /// <summary>A store may copy all parts before it answers.</summary>
    private static readonly TimeSpan CompleteTimeout = TimeSpan.FromMinutes(2);

    private readonly S3Calls _calls;
    private readonly S3Parts _parts;
    private readonly string _key;
    private readonly string _backupId;
    private readonly string _uploadId;
    private bool _isPublished;

    public S3Upload(S3Calls calls, string key, Guid id, int partBytes)
    {
        (_calls, _key, _backupId) = (calls, key, id.ToString("N"));
        var request = new InitiateMultipartUploadRequest
        {
            BucketName = calls.Bucket,
            Key = key,
            ContentType = "application/octet-stream",
        };
        request.Metadata[IdHeader] = _backupId;
        _uploadId = calls
            .Run($"begin {key}", S3Calls.UsualTimeout, (s3, token) => s3.InitiateMultipartUploadAsync(request, token))
            .UploadId;
        _parts = new(calls, key, _uploadId, partBytes);
        Writer = new(_parts);
    }

    public BackupWriter Writer { get; }

    public static void Abort(S3Calls calls, string key, string uploadId)
    {
        try
        {
            calls.Run(
                $"abort the upload of {key}",
                S3Calls.UsualTimeout,
                (s3, token) => s3.AbortMultipartUploadAsync(calls.Bucket, key, uploadId, token),
                isBrief: true
            );
        }
        catch (FileNotFoundException)
        {
            // It was completed or aborted meanwhile.
        }
    }

    /// <summary>Only the stored object proves success: a store can answer 200, and fail afterwards.</summary>
    public void Publish()
    {
        try
        {
            if (!TryComplete(condition: "*") && FindStoredId() is null)
                TryComplete(condition: null);
        }
        catch (IOException)
        {
            // If an answer was lost, the repeated request finds the name taken, or the upload gone.
            if (FindStoredId() != _backupId)
                throw;
        }

        if (FindStoredId() is var stored && stored != _backupId)
            throw new BackupStoreException(
                $"cannot complete {_key}: "
                    + (stored is null ? "the store has not stored it" : "another backup has taken the name")
            );
        _isPublished = true;
    }

    public void Dispose()
    {
        Writer.Dispose();
        try
        {
            if (!_isPublished)
                Abort(_calls, _key, _uploadId);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The job keeps its first error, and the next job aborts the upload.
        }
    }

    /// <returns>False if the store knows no conditions.</returns>
    private bool TryComplete(string? condition) => _calls.Run($"complete {_key}", CompleteTimeout, async (s3, token) =>
        {
            try
            {
                var request = new CompleteMultipartUploadRequest
                {
                    BucketName = _calls.Bucket,
                    Key = _key,
                    UploadId = _uploadId,
                    PartETags = _parts.Sent,
                    IfNoneMatch = condition,
                };
                await s3.CompleteMultipartUploadAsync(request, token);
                return true;
            }
            catch (AmazonS3Exception refusal) when (condition is not null && S3Calls.IsNotImplemented(refusal))
            {
                return false;
            }
        });

    /// <returns>The id of the backup that has the name; empty for another object, and null for none.</returns>
    private string? FindStoredId() => _calls.Run<string?>($"read {_key}", S3Calls.UsualTimeout, async (s3, token) =>
        {
            try
            {
                return (await s3.GetObjectMetadataAsync(_calls.Bucket, _key, token)).Metadata[IdHeader] ?? "";
            }
            catch (AmazonS3Exception refusal) when (refusal.StatusCode == HttpStatusCode.NotFound)
            {
                return null;
            }
        });
}
