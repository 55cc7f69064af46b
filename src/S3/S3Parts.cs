using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Amazon.S3.Model;
using GrainDb.Engine.Backups;

namespace GrainDb.Backups.S3;

/// <summary>
/// Cuts a backup into the parts of a multipart upload. It holds at most two in memory: the present one, and the
/// beginning of the one with the mark. After a rewind, new parts replace those with the same numbers.
/// </summary>
internal sealed class S3Parts(S3Calls calls, string key, string uploadId, int size) : IBackupSink
{
    /// <summary>S3's bound.</summary>
    private const int MaxParts = 10_000;

    private const int MinSize = 8 << 20;
    private const int MaxSize = 128 << 20;

    private readonly MemoryStream _present = new();
    private int _markedPart;
    private int _markedLength;
    private byte[] _beforeMark = [];

    public List<PartETag> Sent { get; } = [];

    public void Write(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            if (_present.Length == size)
                Send();
            var length = (int)_present.Length;
            var count = Math.Min(bytes.Length, size - length);
            if (length + count > size / 8)
                _present.Capacity = size; // doubling would overshoot
            _present.Write(bytes[..count]);
            bytes = bytes[count..];
        }
    }

    public void Mark() => (_markedPart, _markedLength, _beforeMark) = (Sent.Count, (int)_present.Length, []);

    public void Rewind()
    {
        if (Sent.Count > _markedPart)
        {
            Sent.RemoveRange(_markedPart, Sent.Count - _markedPart);
            _present.SetLength(0);
            _present.Write(_beforeMark);
        }

        _present.SetLength(_markedLength);
    }

    public void Finish() => Send();

    public void Dispose() => _present.Dispose();

    /// <summary>
    /// Some stores need equal parts, so the size is chosen beforehand. It allows four times the expected bytes.
    /// </summary>
    public static int SizeFor(long expectedBytes) => (int)Math.Clamp(4 * expectedBytes / MaxParts, MinSize, MaxSize);

    [SuppressMessage("Security", "CA5351", Justification = "Content-MD5 is the checksum that all stores verify")]
    private void Send()
    {
        if (Sent.Count == MaxParts && size < MaxSize)
            throw new UploadTooSmallException((long)MaxParts * size);
        if (Sent.Count == MaxParts)
            throw new IOException(
                $"{key} is above {((long)MaxParts * size) >> 30} GiB, "
                    + "the most for one backup in S3; back up to a directory"
            );
        var (bytes, length, number) = (_present.GetBuffer(), (int)_present.Length, Sent.Count + 1);
        if (Sent.Count == _markedPart)
            _beforeMark = bytes[.._markedLength];
        var digest = Convert.ToBase64String(MD5.HashData(bytes.AsSpan(0, length)));
        var answer = calls.Run($"upload part {number} of {key}", S3Calls.TimeoutFor(length), (s3, token) =>
            s3.UploadPartAsync(
                new()
                {
                    BucketName = calls.Bucket,
                    Key = key,
                    UploadId = uploadId,
                    PartNumber = number,
                    PartSize = length,
                    InputStream = new MemoryStream(bytes, 0, length, writable: false),
                    MD5Digest = digest,
                    UseChunkEncoding = false,
                },
                token
            )
        );
        Sent.Add(new(number, answer.ETag));
        _present.SetLength(0);
    }
}
