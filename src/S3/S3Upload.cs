using System.Net;
using Amazon.S3;
using Amazon.S3.Model;
using GrainDb.Engine.Backups;

namespace GrainDb.Backups.S3;

/// <summary>
/// A backup as a multipart upload. After a crash its parts stay, unlisted, until a later job aborts it.
/// </summary>
internal sealed class S3Upload : BucketUpload
{
    /// <summary>Amazon's S3 drops the parts that a completion omits, but Ceph refuses it with InvalidPart.</summary>
    public static readonly PartRules Rules = new("S3", MaxParts: 10_000, MustUseAllParts: true, MayGrowOnce: false);

    private const string IdHeader = "x-amz-meta-graindb-backup";

    private readonly S3Calls _calls;
    private readonly string _uploadId;

    public S3Upload(S3Calls calls, string key, Guid id, long expectedBytes, ServerSideEncryption? encryption)
        : base(key, id, Rules, expectedBytes)
    {
        _calls = calls;
        var request = new InitiateMultipartUploadRequest
        {
            BucketName = calls.Bucket,
            Key = key,
            ContentType = "application/octet-stream",
        };
        request.Metadata[IdHeader] = BackupId;

        // The parts inherit the encryption of their upload, and a read needs no header.
        if (encryption is not null)
        {
            request.ServerSideEncryptionMethod = ServerSideEncryptionMethod.FindValue(encryption.Method);
            request.ServerSideEncryptionKeyManagementServiceKeyId = encryption.KmsKey;
        }

        _uploadId = calls
            .Run($"begin {key}", BucketTimes.Usual, (s3, token) => s3.InitiateMultipartUploadAsync(request, token))
            .UploadId;
    }

    public static void Abort(S3Calls calls, string key, string uploadId)
    {
        try
        {
            calls.Run(
                $"abort the upload of {key}",
                BucketTimes.Usual,
                (s3, token) => s3.AbortMultipartUploadAsync(calls.Bucket, key, uploadId, token),
                isBrief: true
            );
        }
        catch (FileNotFoundException)
        {
            // It was completed or aborted meanwhile.
        }
    }

    protected override void Abort() => Abort(_calls, Key, _uploadId);

    protected override string Send(UploadPart part) =>
        _calls
            .Run($"upload part {part.Number} of {Key}", BucketTimes.For(part.Length), (s3, token) => s3.UploadPartAsync(
                    new()
                    {
                        BucketName = _calls.Bucket,
                        Key = Key,
                        UploadId = _uploadId,
                        PartNumber = part.Number,
                        PartSize = part.Length,
                        InputStream = part.Open(),
                        MD5Digest = Convert.ToBase64String(part.Md5),
                        UseChunkEncoding = false,
                    },
                    token
                ))
            .ETag;

    protected override void Complete(IReadOnlyList<string> tags)
    {
        List<PartETag> parts = [.. tags.Select((tag, index) => new PartETag(index + 1, tag))];
        if (!TryComplete(parts, condition: "*") && FindStoredId() is null)
            TryComplete(parts, condition: null);
    }

    protected override string? FindStoredId() =>
        _calls.Run<string?>($"read {Key}", BucketTimes.Usual, async (s3, token) =>
        {
            try
            {
                return (await s3.GetObjectMetadataAsync(_calls.Bucket, Key, token)).Metadata[IdHeader] ?? "";
            }
            catch (AmazonS3Exception refusal) when (refusal.StatusCode == HttpStatusCode.NotFound)
            {
                return null;
            }
        });

    /// <returns>False if the store knows no conditions, as is said of Google Cloud Storage and Backblaze B2.</returns>
    private bool TryComplete(List<PartETag> parts, string? condition) =>
        _calls.Run($"complete {Key}", BucketTimes.Completion, async (s3, token) =>
        {
            try
            {
                var request = new CompleteMultipartUploadRequest
                {
                    BucketName = _calls.Bucket,
                    Key = Key,
                    UploadId = _uploadId,
                    PartETags = parts,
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
}
