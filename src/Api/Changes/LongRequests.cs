using GrainDb.Api.Errors;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Changes;

/// <summary>
/// Serves requests that can last for hours or days, like streams of events. They do not count as operations, and have a
/// limit of their own.
/// <para>
/// A browser's <c>EventSource</c> never reconnects after an answer other than 200. So a stream that cannot start,
/// because there are too many or a range has no leader, tries again within its time limit (<c>GrainDb-Timeout</c>).
/// </para>
/// </summary>
internal sealed class LongRequests(int limit, string kind, NodeStop stop, TimeProvider time)
{
    /// <summary>The pause between two attempts to start a stream.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private int _running;

    public async Task ServeAsync(
        HttpContext context,
        bool isStream,
        Func<TimeSpan, CancellationToken, Task<Failure?>> serve
    )
    {
        var began = time.GetTimestamp();
        var budget = KeyRequest.ReadTimeout(context.Request.Headers);
        var left = budget;
        Failure? failure;
        bool isTemporary;
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, stop.Token);
        while (true)
        {
            failure = await TryAsync(context, left, serve, ending.Token);
            isTemporary = isStream && failure is { Code: ErrorCode.Overloaded or ErrorCode.Unavailable };
            if (!isTemporary || stop.HasBegun)
                break;
            await Task.Delay(Pause, time, context.RequestAborted);
            left = budget - time.GetElapsedTime(began);
            if (left <= TimeSpan.Zero)
                break;
        }

        if (isTemporary && stop.HasBegun)
        {
            // Answer with a stream that ends at once instead of an error, so that the reader reconnects, to another
            // node.
            EventStream.SetHeaders(context.Response);
            await context.Response.WriteAsync(": this node is stopping\n\n", context.RequestAborted);
        }
        else if (failure is not null)
        {
            await ProblemMapper.WriteAsync(context, failure);
        }
    }

    private async Task<Failure?> TryAsync(
        HttpContext context,
        TimeSpan left,
        Func<TimeSpan, CancellationToken, Task<Failure?>> serve,
        CancellationToken ending
    )
    {
        try
        {
            return Interlocked.Increment(ref _running) > limit ? Overloaded() : await serve(left, ending);
        }
        catch (GrainDbException exception)
        {
            return exception.Failure;
        }
        catch (OperationCanceledException)
            when (stop.HasBegun && !context.Response.HasStarted && !context.RequestAborted.IsCancellationRequested)
        {
            return Failure.NotApplied(ErrorCode.Unavailable, NodeStop.Refusal);
        }
        finally
        {
            Interlocked.Decrement(ref _running);
        }
    }

    private Failure Overloaded() =>
        Failure.NotApplied(
            ErrorCode.Overloaded,
            $"This node already serves {limit} {kind}, which is its limit. Try again later or use another node."
        ) with
        {
            RetryAfter = TimeSpan.FromSeconds(1),
        };
}
