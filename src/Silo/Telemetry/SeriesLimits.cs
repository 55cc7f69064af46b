using System.Diagnostics.Metrics;
using GrainDb.Engine.Metrics;
using OpenTelemetry.Metrics;

namespace GrainDb.Silo.Telemetry;

/// <summary>
/// How many series a metric may have. OpenTelemetry allocates all of them in advance: its default of 2 000 costs 46 MB
/// for the metrics of one node. It adds further series up in one with the label <c>otel.metric.overflow</c>.
/// </summary>
internal static class SeriesLimits
{
    /// <summary>Enough for a series for each node, region, code or type of grain.</summary>
    private const int Usual = 200;

    /// <summary>Metrics whose labels multiply, or have names that users choose. They keep the default.</summary>
    private static readonly string[] Wide = ["graindb.operation", "graindb.saga.", "http.server.", "aspnetcore."];

    /// <summary>Orleans' labels with a silo's address. Each start has a new one, whose series would stay.</summary>
    private static readonly string[] OfOneStart = ["silo", "Destination"];

    public static MetricStreamConfiguration? Of(Instrument instrument) =>
        instrument.Tags?.FirstOrDefault(tag => tag.Key == LivingGauges.PlacesTag).Value is int places
            ? new() { CardinalityLimit = places }
        : instrument.Meter.Name == "Microsoft.Orleans"
            ? new() { CardinalityLimit = Usual, ExcludedTagKeys = OfOneStart }
        : Array.Exists(Wide, prefix => instrument.Name.StartsWith(prefix, StringComparison.Ordinal)) ? null
        : new() { CardinalityLimit = Usual };
}
