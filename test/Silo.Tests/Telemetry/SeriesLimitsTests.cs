using System.Diagnostics.Metrics;
using GrainDb.Engine.Metrics;
using GrainDb.Silo.Telemetry;
using OpenTelemetry;
using OpenTelemetry.Metrics;

namespace GrainDb.Silo.Tests.Telemetry;

public sealed class SeriesLimitsTests
{
    private const string Name = "test.series";

    [Fact, OnlyInCi]
    public void Each_reading_has_all_series_that_live_however_many_have_gone()
    {
        var exporter = new LastReading();
        using var provider = Export(ProcessMeter.Meter.Name, exporter);
        using var meter = ProcessMeter.OfNode("a");
        string[] living = [];
        meter.Add(Name, () => living.Select(name => new Measurement<double>(1, [new("index", name)])), "", "");

        foreach (var (round, count) in ((int[])[45, 45, 45, 45, 45, 45, 10_000, 10_000, 1]).Index())
        {
            living = [.. Enumerable.Range(0, count).Select(index => $"{round}-{index}")];
            provider.ForceFlush();

            Assert.Equal(living.Select(name => $"[index, {name}]"), exporter.Series);
        }
    }

    [Fact]
    public void The_starts_of_other_silos_share_their_series()
    {
        var exporter = new LastReading();
        using var provider = Export("Microsoft.Orleans", exporter);
        using var meter = new Meter("Microsoft.Orleans");
        var sent = meter.CreateCounter<int>(Name);

        for (var start = 0; start < 3; start++)
            sent.Add(1, new("silo", start), new("Destination", start), new("MessageDirection", "Request"));
        provider.ForceFlush();

        Assert.Equal(["[MessageDirection, Request]"], exporter.Series);
    }

    private static MeterProvider Export(string meter, LastReading exporter) =>
        Sdk.CreateMeterProviderBuilder()
            .AddMeter(meter)
            .AddView(SeriesLimits.Of)
            .AddReader(new BaseExportingMetricReader(exporter))
            .Build();

    private sealed class LastReading : BaseExporter<Metric>
    {
        public List<string> Series { get; } = [];

        public override ExportResult Export(in Batch<Metric> batch)
        {
            Series.Clear();
            foreach (var metric in batch)
            {
                if (metric.Name != Name)
                    continue;
                foreach (var point in metric.GetMetricPoints())
                {
                    foreach (var tag in point.Tags)
                        Series.Add(tag.ToString());
                }
            }

            return ExportResult.Success;
        }
    }
}
