using System.Net;
using System.Net.Http.Headers;
using Amazon.S3;
using Amazon.S3.Model;
using GrainDb.Engine.Backups;

namespace GrainDb.Backups.S3;

/// <summary>
/// Reads an object in ranges, and keeps no connection between them. A manifest usually takes one or two requests.
/// </summary>
internal sealed class S3Source(S3Calls calls, string key) : IBackupSource
{
    private const int EdgeBytes = 8 << 10;
    private const int ReadAheadBytes = 4 << 20;

    private Window? _head;
    private Window? _last;

    public long Length => (_head ??= Fetch(0, EdgeBytes, isBrief: true)).ObjectLength;

    public int Read(long offset, Span<byte> destination, long upTo)
    {
        var end = offset + destination.Length;
        var window =
            _head?.Has(offset, end) == true ? _head
            : _last?.Has(offset, end) == true ? _last
            : end == _head?.ObjectLength ? Fetch(Math.Clamp(end - EdgeBytes, 0, offset), end, isBrief: true)
            : Fetch(offset, Math.Max(end, Math.Min(upTo, offset + ReadAheadBytes)), isBrief: upTo == 0);
        if (!ReferenceEquals(window, _head))
            _last = window;
        var rest = window.Bytes.AsSpan((int)Math.Min(offset - window.Offset, window.Bytes.Length));
        var count = Math.Min(rest.Length, destination.Length);
        rest[..count].CopyTo(destination);
        return count;
    }

    public void Dispose() => (_head, _last) = (null, null);

    private Window Fetch(long from, long end, bool isBrief) =>
        calls.Run(
            $"read {key}",
            S3Calls.TimeoutFor(end - from),
            async (s3, token) =>
            {
                try
                {
                    var request = new GetObjectRequest
                    {
                        BucketName = calls.Bucket,
                        Key = key,
                        ByteRange = new(from, end - 1),
                    };
                    using var answer = await s3.GetObjectAsync(request, token);
                    var range = answer.ContentRange is { Length: > 0 } text
                        ? ContentRangeHeaderValue.Parse(text)
                        : null;
                    if ((range?.From ?? 0) != from)
                        throw new IOException("the store has sent other bytes than those of the request");
                    var length = range?.Length ?? answer.ContentLength;
                    var bytes = new byte[Math.Min(end, length) - from];
                    await answer.ResponseStream.ReadExactlyAsync(bytes, token);
                    return new Window(from, bytes, length);
                }
                catch (AmazonS3Exception refusal)
                    when (refusal.StatusCode == HttpStatusCode.RequestedRangeNotSatisfiable)
                {
                    return new Window(from, [], from);
                }
            },
            isBrief
        );

    private sealed record Window(long Offset, byte[] Bytes, long ObjectLength)
    {
        public bool Has(long from, long end) => Offset <= from && end <= Offset + Bytes.Length;
    }
}
