using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Reads the short body of a request of HTTP/2 that was refused before that body had arrived. Otherwise Kestrel resets
/// the stream, the client never ends it, and Kestrel keeps it for five seconds in a list that it walks at each read of
/// the connection. So each refusal would make the next ones dearer, just when an overload brings thousands.
/// </summary>
internal static class RefusedBodies
{
    /// <summary>A longer body costs more than its reset.</summary>
    private const int MaxBytes = 16 << 10;

    /// <summary>For the whole body, because its sender may have no API key.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(3);

    public static Task DrainAsync(HttpContext context, TimeProvider time) =>
        context.Response is { StatusCode: >= StatusCodes.Status400BadRequest, HasStarted: true }
        && context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true }
        && context.Request.ContentLength is null or <= MaxBytes
        && !context.RequestAborted.IsCancellationRequested
            ? ReadAsync(context, time)
            : Task.CompletedTask;

    private static async Task ReadAsync(HttpContext context, TimeProvider time)
    {
        using var late = new CancellationTokenSource(LongestWait, time);
        try
        {
            // Kestrel would end the whole connection because of a slow body.
            context.Features.Get<IHttpMinRequestBodyDataRateFeature>()?.MinDataRate = null;
            await context.Response.CompleteAsync(); // the client does not wait for what follows
            for (long bytes = 0; bytes <= MaxBytes; )
            {
                var result = await context.Request.BodyReader.ReadAsync(late.Token);
                bytes += result.Buffer.Length;
                context.Request.BodyReader.AdvanceTo(result.Buffer.End);
                if (result.IsCompleted)
                    return;
            }
        }
        catch (Exception exception)
            when (exception is IOException or OperationCanceledException or InvalidOperationException)
        {
            // The client has reset the stream or is silent, or the handler has failed within a read. Kestrel ends it.
        }
    }
}
