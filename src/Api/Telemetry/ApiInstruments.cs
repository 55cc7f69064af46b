using System.Diagnostics;
using System.Diagnostics.Metrics;
using GrainDb.Api.Errors;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Api.Telemetry;

/// <summary>
/// Records the histogram <c>graindb.operation.duration</c> of meter <c>GrainDb</c>: seconds from the start of an
/// operation to the end of its answer. Its attributes are the operation, the outcome (<c>ok</c>, <c>notApplied</c>,
/// <c>unknown</c> or <c>applied</c>) and the error code, but never a key or keyspace.
/// </summary>
internal sealed class ApiInstruments : IDisposable
{
    public const string MeterName = "GrainDb";
    public const string DurationName = "graindb.operation.duration";

    // Boxed once, so that recording a success allocates nothing.
    private static readonly KeyValuePair<string, object?> OkOutcome = new("outcome", "ok");
    private static readonly KeyValuePair<string, object?> OkCode = new("code", "ok");

    private readonly OverloadRefusals _refusals;
    private readonly Meter _meter;
    private readonly Histogram<double> _duration;

    public ApiInstruments(IMeterFactory meters, OverloadRefusals refusals)
    {
        _refusals = refusals;
        _meter = meters.Create(MeterName);
        _duration = _meter.CreateHistogram(
            DurationName,
            unit: "s",
            description: "How long requests take, by `operation` and by the `code` of their result. The "
                + "count with the code `overloaded` has the refusals for overload.",
            tags: null,
            advice: new InstrumentAdvice<double>
            {
                HistogramBucketBoundaries =
                [
                    0.0001,
                    0.00025,
                    0.0005,
                    0.001,
                    0.0025,
                    0.005,
                    0.01,
                    0.025,
                    0.05,
                    0.1,
                    0.25,
                    0.5,
                    1,
                    2.5,
                    5,
                    10,
                    60,
                ],
            }
        );
    }

    public void Record(string operation, Failure? failure, long started)
    {
        if (failure is { Code: ErrorCode.Overloaded })
            _refusals.Add();
        if (!_duration.Enabled)
            return;
        var seconds = Stopwatch.GetElapsedTime(started).TotalSeconds;
        var name = new KeyValuePair<string, object?>("operation", operation);
        if (failure is null)
        {
            _duration.Record(seconds, name, OkOutcome, OkCode);
            return;
        }

        var normal = ProblemMapper.Normalize(failure);
        _duration.Record(
            seconds,
            name,
            new KeyValuePair<string, object?>("outcome", ErrorTable.NameOf(normal.Outcome)),
            new KeyValuePair<string, object?>("code", ErrorTable.Of(normal.Code).Name)
        );
    }

    public void Dispose() => _meter.Dispose();
}
