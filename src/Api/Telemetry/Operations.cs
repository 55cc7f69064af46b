using System.Diagnostics;
using System.Runtime.CompilerServices;
using GrainDb.Api.Access;
using GrainDb.Api.Errors;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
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
    /// <summary>A body is also in memory as a record, in a batch, and in the messages to the other replicas.</summary>
    private const int CopiesOfBody = 4;

    /// <summary>The limit of operations is enough for bodies up to this size.</summary>
    private const int UncountedBodyBytes = 1024;

    private readonly TransitRoom _transit = new(options.TransitBytes / CopiesOfBody, time);
    private readonly StrongBox<int> _running = new();

    public RequestDelegate Endpoint(string name, Operation operation) =>
        context => RunAsync(name, operation, _running, context);

    /// <summary>For an operation that no load of other operations may keep out. It has the limit for itself.</summary>
    public RequestDelegate EndpointWithOwnRoom(string name, Operation operation)
    {
        var running = new StrongBox<int>();
        return context => RunAsync(name, operation, running, context);
    }

    private async Task RunAsync(string name, Operation operation, StrongBox<int> running, HttpContext context)
    {
        var started = Stopwatch.GetTimestamp();
        var (wanted, taken) = (CountedBytes(context.Request.ContentLength), 0L);
        var openEnded = AttachIfOpenEnded(context);
        Failure? failure;
        try
        {
            if (Interlocked.Increment(ref running.Value) > options.MaxConcurrentOperations)
            {
                failure = Overloaded();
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
            instruments.Record(name, ProblemMiddleware.Describe(exception, context.Request.Method), started);
            throw;
        }
        finally
        {
            Interlocked.Decrement(ref running.Value);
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
