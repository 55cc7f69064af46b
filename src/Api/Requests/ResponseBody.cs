using System.IO.Pipelines;
using GrainDb.Interfaces.Values;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Requests;

/// <summary>
/// Sends a part of an answer, and waits while the reader is behind. Kestrel's own <c>WriteAsync</c> copies into blocks
/// of 4 KiB, and under TLS each block becomes a record and a system call. So this asks Kestrel for one larger buffer.
/// </summary>
internal static class ResponseBody
{
    /// <summary>
    /// The most bytes in one buffer. Kestrel rents it from the shared pool, which must keep no larger arrays than
    /// <see cref="BufferPool"/> gives it, and adds some bytes if the answer is chunked.
    /// </summary>
    public const int MaxBufferBytes = BufferPool.MaxSharedBytes - 1024;

    private const int BlockBytes = 4096;

    /// <exception cref="OperationCanceledException">The reader has left.</exception>
    public static async ValueTask SendAsync(HttpContext context, ReadOnlyMemory<byte> bytes)
    {
        do
        {
            var part = bytes[..Math.Min(bytes.Length, MaxBufferBytes)];
            bytes = bytes[part.Length..];
            var sent = await (
                part.Length <= BlockBytes
                    ? context.Response.BodyWriter.WriteAsync(part, context.RequestAborted)
                    : WriteAsOneBufferAsync(context, part)
            );
            await SocketThreadMiddleware.LeaveAsync(); // the socket ends the wait for a slow reader
            if (sent.IsCompleted)
                throw new OperationCanceledException(context.RequestAborted);
        } while (!bytes.IsEmpty);
    }

    private static async ValueTask<FlushResult> WriteAsOneBufferAsync(HttpContext context, ReadOnlyMemory<byte> part)
    {
        // Before the headers are written, Kestrel only lends a buffer, and later copies it into blocks after all.
        if (!context.Response.HasStarted)
            await context.Response.StartAsync(context.RequestAborted);
        var body = context.Response.BodyWriter;
        part.CopyTo(body.GetMemory(part.Length));
        body.Advance(part.Length);
        return await body.FlushAsync(context.RequestAborted);
    }
}
