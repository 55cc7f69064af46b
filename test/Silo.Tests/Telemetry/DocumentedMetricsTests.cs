using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using GrainDb.Silo.Tests.Upgrades;

namespace GrainDb.Silo.Tests.Telemetry;

/// <summary>
/// An alert copied from the docs fires: every metric that a page names is one of <c>/metrics</c>, letter by letter.
/// </summary>
[Collection(nameof(SharedReleaseData))]
public sealed partial class DocumentedMetricsTests(ReleaseData data)
{
    private const int MatchMilliseconds = 60_000;

    /// <summary>These have series only where ranges have readers. <c>RegionProcessTests</c> looks them up.</summary>
    internal static IReadOnlyList<string> OfReaders { get; } =
    ["graindb_reader_lag_seconds", "graindb_reader_lag_records", "graindb_reader_missing"];

    /// <summary>These need a certificate, or backups. <c>OperatorTests</c> looks them up.</summary>
    internal static IReadOnlyList<string> OfSettings { get; } =
    ["graindb_certificate_expiry_seconds", "graindb_backup_last_success_seconds"];

    /// <summary>This needs a schedule of backups. <c>ScheduledBackupTests</c> looks it up.</summary>
    private const string OfSchedule = "graindb_backup_restorable_from_seconds";

    /// <summary>These need an index. <c>KilledIndexTests</c> looks them up.</summary>
    internal static IReadOnlyList<string> OfIndexes { get; } =
    ["graindb_index_lag_seconds", "graindb_index_defined", "graindb_index_building"];

    /// <summary>These are of a user's silo. <c>GuideTests</c> and the tests of streams look them up.</summary>
    private static IReadOnlyList<string> OfProviders { get; } =
    [
        "graindb.migration.copied_on_read",
        "graindb.streams.dropped",
        "graindb.streams.oldest_event.age",
        "graindb.streams.read",
        "graindb.streams.sent",
        "graindb.streams.waiting",
    ];

    private static IEnumerable<string> Elsewhere =>
        [.. OfReaders, .. OfSettings, OfSchedule, .. OfIndexes, .. OfProviders];

    [Fact]
    public async Task Every_metric_that_a_page_names_is_in_metrics()
    {
        var exported = SampleNames()
            .Matches(await ScrapeAsync())
            .Select(match => match.Value)
            .ToHashSet(StringComparer.Ordinal);
        Assert.Contains("graindb_range_loaded", exported);

        var docs = Path.Combine(Repository.Root, "docs");
        var named = Directory
            .EnumerateFiles(docs, "*.md", SearchOption.AllDirectories)
            .SelectMany(page =>
                MetricNames()
                    .Matches(File.ReadAllText(page))
                    .Select(match => (Page: Path.GetRelativePath(docs, page), Name: match.Value))
            )
            .Distinct()
            .ToList();
        Assert.NotEmpty(named);
        var missing = named
            .Where(metric => !IsExported(metric.Name, exported) && !Elsewhere.Contains(metric.Name))
            .ToList();
        Assert.Empty(missing);
    }

    [Theory]
    [InlineData("alerts.yml")]
    [InlineData("dashboard.json")]
    public async Task Every_series_that_a_query_names_is_in_metrics(string file)
    {
        var exported = SampleNames().Matches(await ScrapeAsync()).Select(match => match.Value);

        var named = SeriesNames()
            .Matches(File.ReadAllText(Path.Combine(Repository.Root, "deploy", "monitoring", file)))
            .Select(match => match.Value)
            .ToList();
        Assert.NotEmpty(named);
        Assert.Empty(named.Except(exported.Concat(Elsewhere), StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("graindb_node_down", "peer")]
    [InlineData("graindb_region_reachable", "peer_region")]
    public async Task A_series_has_the_label_that_its_alert_prints(string metric, string label) =>
        Assert.Matches($@"(?m)^{metric}{{(.*,)?{label}=""\w", await ScrapeAsync());

    /// <summary>
    /// The default boundaries are 0, 5, 10 and so on, so all durations up to 5 s would share a bucket.
    /// </summary>
    [Fact]
    public void Every_histogram_names_its_buckets()
    {
        RecordEach();
        var instruments = new ConcurrentQueue<Instrument>();
        using var listener = new MeterListener
        {
            InstrumentPublished = (instrument, _) => instruments.Enqueue(instrument),
        };
        listener.Start();

        var histograms = instruments
            .Where(each => each.Meter.Name == "GrainDb" && each.GetType().Name == typeof(Histogram<>).Name)
            .ToList();
        Assert.Contains(histograms, each => each.Name == "graindb.txn.duration");
        Assert.All(histograms, each =>
            Assert.True(
                each
                    is Histogram<double> { Advice.HistogramBucketBoundaries: not null }
                        or Histogram<long> { Advice.HistogramBucketBoundaries: not null },
                each.Name
            )
        );
    }

    /// <summary>
    /// The exporter repeats its last page for 300 ms. So every test records first, or the next one could get a page
    /// without the counters.
    /// </summary>
    private async Task<string> ScrapeAsync()
    {
        RecordEach();
        return (await data.ReadAsync("/metrics")).Body;
    }

    /// <summary>
    /// A histogram is known by its name without <c>_bucket</c>; <c>graindb_wal_*</c> stands for all that begin so.
    /// </summary>
    private static bool IsExported(string name, HashSet<string> exported) =>
        name.EndsWith('*')
            ? exported.Any(metric => metric.StartsWith(name[..^1], StringComparison.Ordinal))
            : exported.Contains(name) || exported.Contains($"{name}_bucket");

    /// <summary>A counter appears with its first value. Most count what a test does not let happen.</summary>
    internal static void RecordEach()
    {
        var instruments = AppDomain
            .CurrentDomain.GetAssemblies()
            .Where(assembly => assembly.GetName().Name is "GrainDb.Api" or "GrainDb.Engine" or "GrainDb.Grains")
            .SelectMany(assembly => assembly.GetTypes())
            .Where(type => !type.ContainsGenericParameters)
            .SelectMany(type =>
                type.GetFields(
                    BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly
                )
            )
            .Where(field => field.FieldType.IsAssignableTo(typeof(Instrument)))
            .ToList();
        Assert.NotEmpty(instruments);
        foreach (var field in instruments)
        {
            RuntimeHelpers.RunClassConstructor(field.DeclaringType!.TypeHandle);
            switch (field.GetValue(null))
            {
                case Counter<long> counter:
                    counter.Add(0);
                    break;
                case Histogram<long> histogram:
                    histogram.Record(0);
                    break;
                case Histogram<double> histogram:
                    histogram.Record(0);
                    break;
                case UpDownCounter<long> counter:
                    counter.Add(0);
                    break;
                case var other:
                    Assert.Fail(
                        $"{field.DeclaringType}.{field.Name} is a {other?.GetType()}: record something in it here"
                    );
                    break;
            }
        }
    }

    [GeneratedRegex(@"\b(?:graindb|dotnet|kestrel)_\w+", RegexOptions.None, MatchMilliseconds)]
    private static partial Regex SeriesNames();

    [GeneratedRegex(@"^(?:graindb|dotnet|kestrel)_[a-z0-9_]+(?=[{ ])", RegexOptions.Multiline, MatchMilliseconds)]
    private static partial Regex SampleNames();

    [GeneratedRegex(
        @"(?<![\w/.-])graindb(?!\.tar|\.yaml|_node\d)[._][a-z0-9_.]*[a-z0-9](?:_\*)?",
        RegexOptions.None,
        MatchMilliseconds
    )]
    private static partial Regex MetricNames();
}
