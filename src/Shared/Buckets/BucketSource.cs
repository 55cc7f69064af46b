using System.Net.Http.Headers;
using GrainDb.Engine.Backups;

namespace GrainDb.Backups;

/// <summary>Gets the bytes of an object up to <paramref name="end"/>, or to its own end if that comes first.</summary>
internal delegate ObjectWindow FetchWindow(long from, long end, bool isBrief);

/// <summary>
/// Reads an object in ranges, and keeps no connection between them. A manifest usually takes one or two requests.
/// </summary>
internal sealed class BucketSource(FetchWindow fetch) : IBackupSource
{
    private const int EdgeBytes = 8 << 10;
    private const int ReadAheadBytes = 4 << 20;

    private ObjectWindow? _head;
    private ObjectWindow? _last;

    public long Length => (_head ??= fetch(0, EdgeBytes, isBrief: true)).ObjectLength;

    public int Read(long offset, Span<byte> destination, long upTo)
    {
        var end = offset + destination.Length;
        var window =
            _head?.Has(offset, end) == true ? _head
            : _last?.Has(offset, end) == true ? _last
            : end == _head?.ObjectLength ? fetch(Math.Clamp(end - EdgeBytes, 0, offset), end, isBrief: true)
            : fetch(offset, Math.Max(end, Math.Min(upTo, offset + ReadAheadBytes)), isBrief: upTo == 0);
        if (!ReferenceEquals(window, _head))
            _last = window;
        var rest = window.Bytes.AsSpan((int)Math.Min(offset - window.Offset, window.Bytes.Length));
        var count = Math.Min(rest.Length, destination.Length);
        rest[..count].CopyTo(destination);
        return count;
    }

    public void Dispose() => (_head, _last) = (null, null);
}

/// <summary>The bytes that one ranged get has returned.</summary>
internal sealed record ObjectWindow(long Offset, byte[] Bytes, long ObjectLength)
{
    /// <summary>For a range that begins at or after the object's end, which a store answers with 416.</summary>
    public static ObjectWindow PastEnd(long from) => new(from, [], from);

    /// <summary>Reads the body of the answer. Without <paramref name="contentRange"/> it is the whole object.</summary>
    public static async Task<ObjectWindow> ReadAsync(
        (long From, long End) wanted,
        string? contentRange,
        long contentLength,
        Stream body,
        CancellationToken cancellationToken
    )
    {
        var range = string.IsNullOrEmpty(contentRange) ? null : ContentRangeHeaderValue.Parse(contentRange);
        if ((range?.From ?? 0) != wanted.From)
            throw new IOException("the store has sent other bytes than those of the request");
        var length = range?.Length ?? contentLength;
        var bytes = new byte[Math.Min(wanted.End, length) - wanted.From];
        await body.ReadExactlyAsync(bytes, cancellationToken);
        return new(wanted.From, bytes, length);
    }

    public bool Has(long from, long end) => Offset <= from && end <= Offset + Bytes.Length;
}
