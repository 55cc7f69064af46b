using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;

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

    public static Task DrainAsync(HttpContext context) =>
        context.Response is { StatusCode: >= StatusCodes.Status400BadRequest, HasStarted: true }
        && context.Request.ContentLength is null or (> 0 and <= MaxBytes)
        && !context.RequestAborted.IsCancellationRequested
            ? ReadAsync(context)
            : Task.CompletedTask;

    private static async Task ReadAsync(HttpContext context)
    {
        try
        {
            await context.Response.CompleteAsync(); // the client does not wait for what follows
            for (long bytes = 0; bytes <= MaxBytes; )
            {
                var result = await BodyPauses.ReadAsync(context);
                bytes += result.Buffer.Length;
                context.Request.BodyReader.AdvanceTo(result.Buffer.End);
                if (result.IsCompleted)
                    return;
            }
        }
        catch (Exception exception)
            when (exception
                    is IOException
                        or OperationCanceledException
                        or GrainDbException
                        or InvalidOperationException
            )
        {
            // The client has reset the stream or is silent, or the handler has failed within a read. Kestrel ends it.
        }
    }
}
