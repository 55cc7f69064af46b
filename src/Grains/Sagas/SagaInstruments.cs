using System.Diagnostics;
using System.Diagnostics.Metrics;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Sagas;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Metrics and traces of sagas. Each attempt of a step is one activity, in the trace of the request that started the
/// saga.
/// </summary>
internal static class SagaInstruments
{
    private const double Hour = 3600;

    /// <summary>Boundaries of buckets, in seconds.</summary>
    private static readonly double[] UpToAnHour =
    [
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
        30,
        60,
        300,
        900,
        Hour,
    ];

    public const string SourceName = "GrainDb";

    public static readonly ActivitySource Source = new(SourceName);

    public static readonly Counter<long> Started = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.saga.started",
        "{saga}",
        "Started sagas, by definition."
    );

    public static readonly Counter<long> Ended = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.saga.ended",
        "{saga}",
        "Ended sagas, by definition and status."
    );

    public static readonly Counter<long> Removed = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.saga.removed",
        "{saga}",
        "Sagas deleted after their retention."
    );

    public static readonly Histogram<double> Duration = ProcessMeter.Meter.CreateHistogram<double>(
        "graindb.saga.duration",
        "s",
        "Time from a saga's start to its end, by definition and status.",
        advice: new() { HistogramBucketBoundaries = [.. UpToAnHour, 6 * Hour, 24 * Hour, 7 * 24 * Hour] }
    );

    public static readonly Histogram<double> StepDuration = ProcessMeter.Meter.CreateHistogram<double>(
        "graindb.saga.step.duration",
        "s",
        "Duration of one attempt of a step or its compensation, by service, action and result: `completed`, "
            + "`rejected`, `transient`, `unknown` or `bug`.",
        advice: new() { HistogramBucketBoundaries = [0.001, 0.0025, .. UpToAnHour] }
    );

    public static readonly Counter<long> Lost = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.saga.appends.lost",
        "{append}",
        "How often a saga's log had to be read again, because a write to it was lost or had an unknown outcome."
    );

    public static void Appended(SagaEffect.Append append)
    {
        var state = append.After;
        if (append.From == 0)
            Started.Add(1, new KeyValuePair<string, object?>("definition", state.Definition.Name));
        if (state.End is not { } end)
            return;
        KeyValuePair<string, object?>[] tags =
        [
            new("definition", state.Definition.Name),
            new("status", SagaJson.NameOf(end)),
        ];
        Ended.Add(1, tags);
        Duration.Record((state.UpdatedAt - state.StartedAt).TotalSeconds, tags);
    }

    public static void Called(SagaStep step, bool isUndo, SagaCallStatus status, TimeSpan elapsed) =>
        StepDuration.Record(
            elapsed.TotalSeconds,
            new KeyValuePair<string, object?>("service", step.Service),
            new KeyValuePair<string, object?>("action", isUndo ? step.Compensation : step.Action),
            new KeyValuePair<string, object?>("result", SagaJson.NameOf(status))
        );
}
