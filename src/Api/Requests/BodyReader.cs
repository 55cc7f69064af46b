using System.Buffers;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Requests;

/// <summary>
/// Reads a request body of limited size into one array. Refuses a too large Content-Length without reading. The caller
/// then continues in the thread pool.
/// </summary>
internal static class BodyReader
{
    /// <summary>Size of the first array for a body without Content-Length. It doubles up to the limit.</summary>
    private const int FirstGuess = 4096;

    /// <exception cref="GrainDbException">
    /// <paramref name="tooLarge"/>: the body is longer than <paramref name="limit"/>.
    /// </exception>
    public static async ValueTask<byte[]> ReadAsync(HttpContext context, int limit, ErrorCode tooLarge)
    {
        var announced = context.Request.ContentLength;
        if (announced > limit)
            throw TooLarge(tooLarge, limit, announced);
        try
        {
            return announced switch
            {
                0 => [],
                { } length => await ReadKnownAsync(context, (int)length),
                null => await ReadUnknownAsync(context, limit, tooLarge),
            };
        }
        catch (IOException exception) when (exception is not BadHttpRequestException)
        {
            // After a client's reset, each call of the reader throws before Kestrel has cancelled the request. That
            // would count as an error of the node.
            throw BadInput.Request("The client broke off the request before the end of its body.");
        }
    }

    private static async ValueTask<byte[]> ReadKnownAsync(HttpContext context, int length)
    {
        var reader = context.Request.BodyReader;
        var bytes = Resize([], length);
        var filled = 0;
        while (true)
        {
            var result = await BodyPauses.ReadAsync(context);
            // Kestrel ends the body at its Content-Length, so this never exceeds the array.
            result.Buffer.CopyTo(bytes.AsSpan(filled));
            filled += (int)result.Buffer.Length;
            reader.AdvanceTo(result.Buffer.End);
            if (filled == length)
            {
                if (!SocketThreadMiddleware.IsShortBegin(context))
                    await SocketThreadMiddleware.LeaveAsync();
                return bytes;
            }

            if (result.IsCompleted)
                throw BadInput.Request($"The body ended after {filled} of {length} bytes.");
        }
    }

    private static async ValueTask<byte[]> ReadUnknownAsync(HttpContext context, int limit, ErrorCode tooLarge)
    {
        var reader = context.Request.BodyReader;
        var bytes = Array.Empty<byte>();
        var filled = 0;
        while (true)
        {
            var result = await BodyPauses.ReadAsync(context);
            var more = result.Buffer.Length;
            if (filled + more > limit)
            {
                reader.AdvanceTo(result.Buffer.End);
                throw TooLarge(tooLarge, limit, announced: null);
            }

            Grow(ref bytes, filled, (int)more, limit);
            result.Buffer.CopyTo(bytes.AsSpan(filled));
            filled += (int)more;
            reader.AdvanceTo(result.Buffer.End);
            if (context.Features.Get<OpenEndedBody>() is { } share)
                await share.ContinueAsync(filled);
            if (!result.IsCompleted)
                continue;
            await SocketThreadMiddleware.LeaveAsync();
            return filled == bytes.Length ? bytes : Resize(bytes, filled);
        }
    }

    private static void Grow(ref byte[] bytes, int filled, int more, int limit)
    {
        if (filled + more <= bytes.Length)
            return;
        var size = Math.Min(
            limit,
            Math.Max(Math.Max(FirstGuess, filled + more), (int)Math.Min(bytes.Length * 2L, limit))
        );
        bytes = Resize(bytes, Math.Max(size, filled + more));
    }

    /// <summary>If memory runs out here, it is still certain that the request has no effect.</summary>
    private static byte[] Resize(ReadOnlySpan<byte> bytes, int length)
    {
        try
        {
            var resized = GC.AllocateUninitializedArray<byte>(length);
            bytes[..Math.Min(bytes.Length, length)].CopyTo(resized);
            return resized;
        }
        catch (OutOfMemoryException)
        {
            throw BadInput.Of(ErrorCode.Unavailable, $"The node has no memory for a body of {length} bytes.");
        }
    }

    private static GrainDbException TooLarge(ErrorCode code, int limit, long? announced)
    {
        var what = code == ErrorCode.ValueTooLarge ? "The value" : "The body";
        return BadInput.Of(
            code,
            announced is { } length
                ? $"{what} has {length} bytes; the limit is {limit}."
                : $"{what} has more than {limit} bytes, which is the limit."
        );
    }
}
