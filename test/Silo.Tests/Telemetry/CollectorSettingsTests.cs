using GrainDb.Silo.Telemetry;
using Microsoft.Extensions.Configuration;
using OpenTelemetry.Exporter;

namespace GrainDb.Silo.Tests.Telemetry;

public sealed class CollectorSettingsTests
{
    private const string Endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT";

    [Fact]
    public void Nothing_leaves_the_process_unless_somebody_says_where_to()
    {
        Assert.False(Read([]).HasCollector("METRICS"));
        Assert.False(Read(new() { [Endpoint] = " ", ["OTEL_SERVICE_NAME"] = "shop" }).HasCollector("METRICS"));
        Assert.False(
            Read(new() { [Endpoint] = "http://127.0.0.1:4317", ["OTEL_SDK_DISABLED"] = "true" }).HasCollector("METRICS")
        );
        Assert.True(Read(new() { [Endpoint] = "http://127.0.0.1:4317" }).HasCollector("METRICS"));
    }

    [Fact]
    public void An_endpoint_that_is_no_url_is_named_and_ignored()
    {
        var settings = Read(new() { [Endpoint] = "127.0.0.1:4317" });
        Assert.False(settings.HasCollector("METRICS"));
        Assert.Equal([$"{Endpoint} 127.0.0.1:4317: ignored, must be an http:// or https:// URL"], settings.Problems);
    }

    [Theory]
    [InlineData("TRACES", "none", false, null)]
    [InlineData("TRACES", "NONE", false, null)]
    [InlineData("METRICS", "none", false, null)]
    [InlineData("METRICS", "prometheus", false, null)]
    [InlineData("METRICS", "prometheus, otlp", true, null)]
    [InlineData("TRACES", "", true, null)]
    [InlineData("TRACES", "zipkin", false, "OTEL_TRACES_EXPORTER zipkin")]
    [InlineData("TRACES", "console,OTLP", true, "OTEL_TRACES_EXPORTER console")]
    public void A_signal_is_sent_only_if_its_exporters_include_otlp(
        string signal,
        string exporters,
        bool isSent,
        string? warning
    )
    {
        foreach (var setting in new[] { null, new Uri("http://127.0.0.1:3") })
        {
            var settings = Read(
                new() { [Endpoint] = "http://127.0.0.1:4317", [$"OTEL_{signal}_EXPORTER"] = exporters },
                setting
            );

            Assert.Equal(isSent, settings.HasCollector(signal));
            Assert.True(settings.HasCollector(signal == "TRACES" ? "METRICS" : "TRACES"));
            Assert.Equal(warning, settings.Problems.SingleOrDefault()?.Split(':')[0]);
        }
    }

    [Fact]
    public void What_is_set_for_one_signal_is_that_signals_alone()
    {
        var settings = Read(
            new()
            {
                ["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"] = "http://127.0.0.1:4318/own/traces",
                ["OTEL_EXPORTER_OTLP_TRACES_PROTOCOL"] = "http/protobuf",
                ["OTEL_EXPORTER_OTLP_TRACES_HEADERS"] = "x-tenant=ada",
                ["OTEL_EXPORTER_OTLP_TRACES_TIMEOUT"] = "1234",
            }
        );
        Assert.False(settings.HasCollector("METRICS"));
        Assert.True(settings.HasCollector("TRACES"));
        var exporter = new OtlpExporterOptions();
        settings.Apply(exporter, "TRACES");
        Assert.Equal(
            (new Uri("http://127.0.0.1:4318/own/traces"), OtlpExportProtocol.HttpProtobuf, "x-tenant=ada", 1234),
            (exporter.Endpoint, exporter.Protocol, exporter.Headers, exporter.TimeoutMilliseconds)
        );
    }

    [Fact]
    public void The_setting_takes_the_place_of_every_endpoint()
    {
        var settings = Read(
            new()
            {
                [Endpoint] = "http://127.0.0.1:1",
                ["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"] = "http://127.0.0.1:2",
                ["OTEL_SDK_DISABLED"] = "true",
            },
            new Uri("http://127.0.0.1:3")
        );
        Assert.Equal(new Dictionary<string, string?> { [Endpoint] = "http://127.0.0.1:3/" }, settings.Variables);
        Assert.True(settings.HasCollector("TRACES"));
    }

    private static CollectorSettings Read(Dictionary<string, string?> variables, Uri? setting = null) =>
        CollectorSettings.Read(new ConfigurationBuilder().AddInMemoryCollection(variables).Build(), setting);
}
