using System.Diagnostics;
using GrainDb.Api.Access;
using GrainDb.Api.Errors;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Telemetry;

/// <summary>Handles a request: writes the answer and returns null, or writes nothing and returns the failure.</summary>
internal delegate ValueTask<Failure?> Operation(HttpContext context);

/// <summary>
/// Runs data operations: limits how many run at once, writes failures as problem documents, and measures the duration.
/// The routes are plain request delegates, because parameter binding by reflection would cost more than the operation.
/// </summary>
internal sealed class Operations(ApiOptions options, ApiInstruments instruments)
{
    private int _running;

    public RequestDelegate Endpoint(string name, Operation operation) => context => RunAsync(name, operation, context);

    private async Task RunAsync(string name, Operation operation, HttpContext context)
    {
        var started = Stopwatch.GetTimestamp();
        Failure? failure;
        try
        {
            failure =
                Interlocked.Increment(ref _running) > options.MaxConcurrentOperations
                    ? Overloaded()
                    : await operation(context);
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
            Interlocked.Decrement(ref _running);
        }

        if (failure is not null)
        {
            if (context.Response.HasStarted)
                context.Abort();
            else
                await ProblemMapper.WriteAsync(context, Caller.Of(context)?.HideForeignKeys(failure) ?? failure);
        }

        instruments.Record(name, failure, started);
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
