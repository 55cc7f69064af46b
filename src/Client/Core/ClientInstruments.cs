using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace GrainDb.Client.Core;

/// <summary>
/// Spans and metrics, named by OpenTelemetry's conventions for database clients. They contain no keys and no values.
/// </summary>
internal static class ClientInstruments
{
    private const string ErrorType = "error.type";

    private static readonly ActivitySource Source = new(GrainDbClient.TelemetryName);
    private static readonly Meter Meter = new(GrainDbClient.TelemetryName);

    private static readonly Histogram<double> Duration = Meter.CreateHistogram(
        "db.client.operation.duration",
        "s",
        "Duration of an operation with all its attempts.",
        tags: null,
        new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10] }
    );

    private static readonly Counter<long> Retries = Meter.CreateCounter<long>(
        "graindb.client.retries",
        "{retry}",
        "Requests, transactions and watches that the client began again."
    );

    public static bool IsEnabled => Duration.Enabled || Source.HasListeners();

    /// <summary>Runs an operation in a span below the caller's, and records its duration.</summary>
    public static async Task<T> ObserveAsync<T>(
        string operation,
        string? keyspace,
        Func<Task<T>> run,
        Func<T, Failure?> failureOf
    )
    {
        var tags = TagsOf(operation, keyspace);
        using var activity = Source.StartActivity(
            keyspace is null ? operation : $"{operation} {keyspace}",
            ActivityKind.Client,
            default(ActivityContext),
            tags
        );
        var began = Stopwatch.GetTimestamp();
        string? error = null;
        try
        {
            var result = await run();
            error = failureOf(result)?.Code;
            return result;
        }
        catch (Exception exception)
        {
            error = (exception as GrainDbException)?.Code ?? exception.GetType().FullName;
            throw;
        }
        finally
        {
            // The caller gets a missing key and a condition that does not hold as results.
            if (error is not (null or Failure.KeyNotFound or Failure.VersionMismatch))
            {
                tags.Add(ErrorType, error);
                activity?.SetTag(ErrorType, error).SetStatus(ActivityStatusCode.Error);
            }

            Duration.Record(Stopwatch.GetElapsedTime(began).TotalSeconds, tags);
        }
    }

    public static void CountRetry(string operation, string? keyspace, Failure cause)
    {
        var tags = TagsOf(operation, keyspace);
        tags.Add(ErrorType, cause.Code);
        Retries.Add(1, tags);
    }

    private static TagList TagsOf(string operation, string? keyspace)
    {
        var tags = new TagList { { "db.system.name", "graindb" }, { "db.operation.name", operation } };
        if (keyspace is not null)
            tags.Add("db.collection.name", keyspace);
        return tags;
    }
}
