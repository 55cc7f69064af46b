using Azure;
using Azure.Storage;
using Azure.Storage.Blobs.Models;
using Azure.Storage.Blobs.Specialized;

namespace GrainDb.Backups.Azure;

/// <summary>
/// A backup as the staged blocks of a blob. The blob exists only once their list is committed, which also drops the
/// blocks that the list omits.
/// </summary>
internal sealed class AzureUpload(AzureCalls calls, string key, Guid id, long expectedBytes)
    : BucketUpload(key, id, Rules, expectedBytes)
{
    /// <summary>A blob can have 100 000 uncommitted blocks, with those of an upload that was given up.</summary>
    public static readonly PartRules Rules = new("Azure", MaxParts: 50_000, MustUseAllParts: false, MayGrowOnce: true);

    /// <summary>Azure allows no hyphen in the name of metadata.</summary>
    private const string IdName = "graindb_backup";

    /// <summary>
    /// All writers of a blob share its staged blocks, and the last block with an id wins. So no id is used twice:
    /// neither another job nor a late request from before a rewind can replace a block of this backup.
    /// </summary>
    protected override string Send(UploadPart part)
    {
        var blockId = Convert.ToBase64String(Guid.NewGuid().ToByteArray());
        var options = new BlockBlobStageBlockOptions
        {
            TransferValidation = new()
            {
                ChecksumAlgorithm = StorageChecksumAlgorithm.MD5,
                PrecalculatedChecksum = part.Md5,
            },
        };
        calls.Run($"upload block {part.Number} of {Key}", BucketTimes.For(part.Length), (container, token) =>
            container.GetBlockBlobClient(Key).StageBlockAsync(blockId, part.Open(), options, token)
        );
        return blockId;
    }

    protected override void Complete(IReadOnlyList<string> tags)
    {
        var options = new CommitBlockListOptions
        {
            Conditions = new() { IfNoneMatch = ETag.All },
            Metadata = new Dictionary<string, string> { [IdName] = BackupId },
        };
        calls.Run($"complete {Key}", BucketTimes.Completion, (container, token) =>
            container.GetBlockBlobClient(Key).CommitBlockListAsync(tags, options, token)
        );
    }

    protected override string? FindStoredId()
    {
        try
        {
            var blob = calls.Run($"read {Key}", BucketTimes.Usual, (container, token) =>
                container.GetBlobClient(Key).GetPropertiesAsync(cancellationToken: token)
            );
            return blob.Value.Metadata.TryGetValue(IdName, out var stored) ? stored : "";
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    /// <summary>
    /// Azure has no request that drops only uncommitted blocks. They expire after a week. To free them earlier, a node
    /// would have to commit and delete an empty blob under a name that another database may be writing.
    /// </summary>
    protected override void Abort() { }
}
