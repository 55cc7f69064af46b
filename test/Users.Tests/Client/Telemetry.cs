using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace GrainDb.Client.Tests;

/// <summary>
/// Begins a trace and collects what the client reports within it. Tests that run beside it have other traces.
/// </summary>
internal sealed class Telemetry : IDisposable
{
    private readonly ActivityListener _spans;
    private readonly MeterListener _meters = new();

    public Telemetry()
    {
        _spans = new()
        {
            ShouldListenTo = source => source.Name == GrainDbClient.TelemetryName,
            Sample = (ref _) =>
                IsInTrace(Activity.Current) ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
            ActivityStopped = span =>
            {
                if (IsInTrace(span))
                    Spans.Enqueue(span);
            },
        };
        ActivitySource.AddActivityListener(_spans);
        _meters.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name == GrainDbClient.TelemetryName)
                listener.EnableMeasurementEvents(instrument);
        };
        _meters.SetMeasurementEventCallback<long>((instrument, _, tags, _) => Note(instrument, tags));
        _meters.SetMeasurementEventCallback<double>((instrument, _, tags, _) => Note(instrument, tags));
        _meters.Start();
    }

    public Activity Caller { get; } =
        new Activity("caller").SetParentId(ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom()).Start();

    public ConcurrentQueue<Activity> Spans { get; } = new();

    /// <summary>Each as the instrument's name and the values of its tags.</summary>
    public ConcurrentQueue<string> Measurements { get; } = new();

    public void Dispose()
    {
        _meters.Dispose();
        _spans.Dispose();
        Caller.Dispose();
    }

    private bool IsInTrace(Activity? span) => span?.TraceId == Caller.TraceId;

    private void Note(Instrument instrument, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        if (IsInTrace(Activity.Current))
            Measurements.Enqueue($"{instrument.Name} {string.Join(' ', tags.ToArray().Select(tag => tag.Value))}");
    }
}
