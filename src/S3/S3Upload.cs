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

    public S3Upload(S3Calls calls, string key, Guid id)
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
        _parts = new(calls, key, _uploadId);
        Writer = new(_parts);
    }

    public BackupWriter Writer { get; }

    public static void Abort(S3Calls calls, string key, string uploadId)
    {
        try
        {
            calls.Run($"abort the upload of {key}", S3Calls.UsualTimeout, (s3, token) =>
                s3.AbortMultipartUploadAsync(calls.Bucket, key, uploadId, token)
            );
        }
        catch (FileNotFoundException)
        {
            // It was completed or aborted meanwhile.
        }
    }

    public void Publish()
    {
        var request = new CompleteMultipartUploadRequest
        {
            BucketName = _calls.Bucket,
            Key = _key,
            UploadId = _uploadId,
            PartETags = _parts.Sent,
            IfNoneMatch = "*",
        };
        try
        {
            _calls.Run($"complete {_key}", CompleteTimeout, (s3, token) =>
                s3.CompleteMultipartUploadAsync(request, token)
            );
        }
        catch (IOException)
        {
            // If an answer was lost, the repeated request finds the name taken, or the upload gone.
            if (!IsStored())
                throw;
        }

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

    private bool IsStored()
    {
        try
        {
            var stored = _calls.Run($"read {_key}", S3Calls.UsualTimeout, (s3, token) =>
                s3.GetObjectMetadataAsync(_calls.Bucket, _key, token)
            );
            return stored.Metadata[IdHeader] == _backupId;
        }
        catch (IOException)
        {
            return false;
        }
    }
}
