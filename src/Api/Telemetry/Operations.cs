using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using GrainDb.Api.Access;
using GrainDb.Api.Errors;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Shared.Admission;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Api.Telemetry;

/// <summary>Handles a request: writes the answer and returns null, or writes nothing and returns the failure.</summary>
internal delegate ValueTask<Failure?> Operation(HttpContext context);

/// <summary>
/// Runs data operations: limits their number and the bytes of their bodies, writes failures as problem documents, and
/// measures the duration. The routes are plain request delegates, because parameter binding by reflection would cost
/// more than the operation.
/// </summary>
internal sealed class Operations(ApiOptions options, ApiInstruments instruments, TimeProvider time)
{
    /// <summary>So many operations of one name may run, except under overload.</summary>
    public const int LeastRunning = 32;

    /// <summary>With more, dear operations that several nodes pass to one leader could all be late.</summary>
    private const int LeastInOverload = 8;

    /// <summary>A body is also in memory as a record, in a batch, and in the messages to the other replicas.</summary>
    private const int CopiesOfBody = 4;

    /// <summary>The limit of operations is enough for bodies up to this size.</summary>
    private const int UncountedBodyBytes = 1024;

    private static readonly Failure NotAdmitted = Failure.NotApplied(
        ErrorCode.Overloaded,
        "This node gets more such requests than the cluster can handle. Try again later, and send less at once."
    );

    private readonly TransitRoom _transit = new(options.TransitBytes / CopiesOfBody, time);
    private readonly StrongBox<int> _running = new();

    // By name, because an operation can have several routes, and also comes in bundles.
    private readonly ConcurrentDictionary<string, AdmissionQueue> _queues = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, StrongBox<int>> _ownRooms = new(StringComparer.Ordinal);

    /// <summary>
    /// For an operation that waits while too many of its name run. Under overload it is refused instead, because each
    /// request that waits keeps a connection, and its caller would open another one for the next.
    /// </summary>
    public RequestDelegate Endpoint(string name, Operation operation)
    {
        var queue = _queues.GetOrAdd(
            name,
            new AdmissionQueue(LeastRunning, mostWaitingInOverload: 0, time, options.Connections, LeastInOverload)
        );
        return context => RunAsync(name, operation, _running, queue, context);
    }

    /// <summary>
    /// For an operation that waits on purpose, or for which others wait. It has no queue, and has the fixed limit for
    /// itself, so that it neither keeps other operations out nor is kept out by them.
    /// </summary>
    public RequestDelegate EndpointWithOwnRoom(string name, Operation operation)
    {
        var running = _ownRooms.GetOrAdd(name, new StrongBox<int>());
        return context => RunAsync(name, operation, running, queue: null, context);
    }

    /// <summary>Lets a request wait for at most half of its time, and leaves it only the rest.</summary>
    private async ValueTask<Ticket?> WaitAsync(AdmissionQueue queue, HttpContext context)
    {
        var began = time.GetTimestamp();
        var timeout = RequestTimeout.Read(context.Request.Headers);
        var ticket = await queue.EnterAsync(timeout, timeout / 2, context.RequestAborted);
        if (ticket is null)
            return null;

        // A busy thread pool can use up the rest. A write that began then would end with an unknown outcome.
        var left = timeout - time.GetElapsedTime(began);
        if (left <= TimeSpan.Zero)
        {
            queue.Leave(ticket.Value, Ending.Overloaded);
            return null;
        }

        RequestTimeout.Replace(context.Request.Headers, left);
        return ticket;
    }

    private static void Leave(AdmissionQueue queue, Ticket ticket, Failure? failure, HttpContext context)
    {
        var ending = Endings.Of(failure is null ? null : ErrorTable.Of(failure.Code).Name);
        _ = int.TryParse(
            context.Response.Headers[AdmissionQueue.IndexWaitHeader],
            CultureInfo.InvariantCulture,
            out var waited
        );
        queue.Leave(ticket, ending, TimeSpan.FromMilliseconds(waited));
    }

    private async Task RunAsync(
        string name,
        Operation operation,
        StrongBox<int> running,
        AdmissionQueue? queue,
        HttpContext context
    )
    {
        var started = Stopwatch.GetTimestamp();
        var (wanted, taken) = (CountedBytes(context.Request.ContentLength), 0L);
        var openEnded = AttachIfOpenEnded(context);
        Failure? failure = null;
        Ticket? ticket = null;
        try
        {
            if (Interlocked.Increment(ref running.Value) > options.MaxConcurrentOperations)
            {
                failure = Overloaded();
            }
            else if (queue is not null && (ticket = queue.TryEnter() ?? await WaitAsync(queue, context)) is null)
            {
                context.RequestAborted.ThrowIfCancellationRequested();
                failure = NotAdmitted;
            }
            else if (wanted > 0 && !await _transit.TakeAsync(wanted))
            {
                failure = _transit.Refusal();
            }
            else
            {
                taken = wanted;
                failure = await operation(context);
            }
        }
        catch (GrainDbException exception)
        {
            failure = exception.Failure;
        }
        catch (Exception exception)
        {
            failure = ProblemMiddleware.Describe(exception, context.Request.Method);
            instruments.Record(name, failure, started);
            throw;
        }
        finally
        {
            Interlocked.Decrement(ref running.Value);
            if (ticket is not null)
                Leave(queue!, ticket.Value, failure, context);
            taken += openEnded?.Taken ?? 0;
            if (taken > 0)
                _transit.Give(taken);
        }

        if (failure is not null)
        {
            if (context.Response.HasStarted)
                context.Abort();
            else
                await ProblemMapper.WriteAsync(context, Caller.Of(context)?.HideSplitLeftovers(failure) ?? failure);
        }

        instruments.Record(name, failure, started);
    }

    /// <summary>A body that is too long is refused without being read.</summary>
    private long CountedBytes(long? length) =>
        length > UncountedBodyBytes && length <= Math.Max(options.MaxValueBytes, options.MaxRequestBytes)
            ? length.Value
            : 0;

    private OpenEndedBody? AttachIfOpenEnded(HttpContext context)
    {
        if (
            context.Request.ContentLength is not null
            || context.Features.Get<IHttpRequestBodyDetectionFeature>() is not { CanHaveBody: true }
        )
            return null;
        var body = new OpenEndedBody(_transit);
        context.Features.Set(body);
        return body;
    }

    private Failure Overloaded() =>
        Failure.NotApplied(
            ErrorCode.Overloaded,
            $"This node already handles {options.MaxConcurrentOperations} operations, which is its limit. "
                + "Try again later or use another node."
        ) with
        {
            RetryAfter = TimeSpan.FromSeconds(1),
        };
}
