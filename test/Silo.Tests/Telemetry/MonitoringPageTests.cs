using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text.RegularExpressions;
using GrainDb.Silo.Tests.Upgrades;

namespace GrainDb.Silo.Tests.Telemetry;

/// <summary>
/// The page's tables are generated: that of the alerts from their rules, and that of the metrics from the instruments
/// of a running server. <see cref="DocumentedMetricsTests"/> looks the names up in <c>/metrics</c>.
/// </summary>
[Collection(nameof(SharedReleaseData))]
public sealed partial class MonitoringPageTests
{
    private const string Page = "docs/operations/monitoring.md";
    private const int MatchMilliseconds = 60_000;

    [GeneratedRegex(
        @"^(?: {6}# (?<meaning>.*)\n)* {6}- alert: (?<name>\w+)\n(?<members>(?: {8}.*\n)+)",
        RegexOptions.Multiline,
        MatchMilliseconds
    )]
    private static partial Regex Alert { get; }

    [GeneratedRegex(@"(?<=^ {8}for: )\w+", RegexOptions.Multiline, MatchMilliseconds)]
    private static partial Regex Delay { get; }

    [GeneratedRegex(@"(?<=severity: )\w+", RegexOptions.None, MatchMilliseconds)]
    private static partial Regex Severity { get; }

    [GeneratedRegex(@"\bdocs/(?<page>[\w/-]+\.md)(?<anchor>#[\w-]+)?", RegexOptions.None, MatchMilliseconds)]
    private static partial Regex Address { get; }

    [Fact]
    public void The_page_has_every_alert_with_the_comment_of_its_rule()
    {
        var rules = File.ReadAllText(Path.Combine(Repository.Root, "deploy", "monitoring", "alerts.yml"));
        var alerts = Alert.Matches(rules.ReplaceLineEndings("\n"));

        Assert.Equal(rules.AsSpan().Count("- alert:"), alerts.Count);
        GeneratedFile.CheckTable(
            Page,
            "Alerts",
            ["alert", "severity", "after", "meaning", "see"],
            alerts.Select(CellsOf)
        );
    }

    [Fact]
    public void The_page_has_every_metric_with_the_description_of_its_instrument()
    {
        // The collection's server has declared its gauges, and this declares the counters that it has not used yet.
        DocumentedMetricsTests.RecordEach();
        var instruments = new ConcurrentQueue<Instrument>();
        using var listener = new MeterListener
        {
            InstrumentPublished = (instrument, _) => instruments.Enqueue(instrument),
        };
        listener.Start();

        // Other tests put fillers on this meter, and the links of LivingGauges have no series.
        var rows = instruments
            .Where(each => each.Meter.Name == "GrainDb" && each.Name.StartsWith("graindb.", StringComparison.Ordinal))
            .Where(each => !each.Name.EndsWith(".link", StringComparison.Ordinal))
            .DistinctBy(each => each.Name, StringComparer.Ordinal)
            .OrderBy(each => each.Name, StringComparer.Ordinal)
            .Select(CellsOf);
        GeneratedFile.CheckTable(Page, "Metrics", ["metric", "meaning"], rows);
    }

    private static string[] CellsOf(Match alert)
    {
        var name = alert.Groups["name"].Value;
        var members = alert.Groups["members"].Value;
        var meaning = string.Join(' ', alert.Groups["meaning"].Captures.Select(line => line.Value));
        Assert.True(meaning.Length > 0, $"{name} needs a comment above its rule");
        return
        [
            $"`{name}`",
            Severity.Match(members).Value,
            Delay.Match(members).Value,
            meaning,
            string.Join(", ", Address.Matches(members).Select(LinkTo)),
        ];
    }

    private static string LinkTo(Match address)
    {
        var page = address.Groups["page"].Value;
        var relative = page.StartsWith("operations/", StringComparison.Ordinal) ? Path.GetFileName(page) : $"../{page}";
        return $"[{Path.GetFileNameWithoutExtension(page)}]({relative}{address.Groups["anchor"].Value})";
    }

    private static string[] CellsOf(Instrument instrument)
    {
        Assert.False(string.IsNullOrEmpty(instrument.Description), $"{instrument.Name} needs a description");
        return [$"`{PrometheusNameOf(instrument)}`", instrument.Description];
    }

    private static string PrometheusNameOf(Instrument instrument)
    {
        var name = instrument.Name.Replace('.', '_');
        var unit = instrument.Unit switch
        {
            "s" => "_seconds",
            "By" => "_bytes",
            _ => "",
        };
        if (!name.EndsWith(unit, StringComparison.Ordinal))
            name += unit;

        var kind = instrument.GetType().GetGenericTypeDefinition();
        return kind == typeof(Counter<>) || kind == typeof(ObservableCounter<>) ? $"{name}_total" : name;
    }
}
