using System.Diagnostics;
using System.Net;

namespace GrainDb.Silo.Tests.Telemetry;

/// <summary>
/// The standard variables of OpenTelemetry, tried with the real binary and a collector for each protocol.
/// </summary>
public sealed class CollectorTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [LongTheory]
    [InlineData(
        "grpc",
        "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export",
        "/opentelemetry.proto.collector.trace.v1.TraceService/Export"
    )]
    [InlineData("http/protobuf", "/v1/metrics", "/v1/traces")]
    public async Task Metrics_and_traces_reach_the_collector_that_the_variables_name(
        string protocol,
        string metrics,
        string traces
    )
    {
        await using var collector = await Collector.StartAsync(protocol == "grpc");
        await using var process = Start(
            new() { ["OTEL_EXPORTER_OTLP_ENDPOINT"] = collector.Url, ["OTEL_EXPORTER_OTLP_PROTOCOL"] = protocol },
            out var url
        );
        await process.AnswersAsync(
            $"{url}/v1/kv/default/k",
            HttpStatusCode.NotFound,
            TestContext.Current.CancellationToken
        ); // traced

        string[] resource = ["shop-db", "team", "storage"];
        Assert.Equal(
            "ada",
            (
                await collector.ReceivesAsync(
                    metrics,
                    [.. resource, "graindb.range.loaded"],
                    TestContext.Current.CancellationToken
                )
            ).Tenant
        );
        Assert.Equal(
            "ada",
            (
                await collector.ReceivesAsync(traces, [.. resource, "/v1/kv/"], TestContext.Current.CancellationToken)
            ).Tenant
        );
    }

    [LongFact]
    public async Task Neither_the_collector_nor_a_verbose_log_gets_a_key_and_spans_have_no_id_of_a_saga()
    {
        var token = TestContext.Current.CancellationToken;
        await using var collector = await Collector.StartAsync(isGrpc: true);
        await using var process = Start(
            new()
            {
                ["OTEL_EXPORTER_OTLP_ENDPOINT"] = collector.Url,
                ["Logging__LogLevel__Default"] = "Debug",
                ["Logging__Console__IncludeScopes"] = "true",
            },
            out var url
        );

        await process.AnswersAsync($"{url}/v1/kv/default/users/ada@example.org", HttpStatusCode.NotFound, token);
        await process.AnswersAsync($"{url}/v1/kv/default?prefix=example.org", HttpStatusCode.OK, token);
        await process.AnswersAsync($"{url}/v1/example.org", HttpStatusCode.NotFound, token);
        await process.AnswersAsync($"{url}/v1/sagas/ada.example.org", HttpStatusCode.NotFound, token);
        await process.AnswersAsync($"{url}/v1/whoami", HttpStatusCode.OK, token);

        const string traces = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";
        await collector.ReceivesAsync(traces, ["/v1/kv/{keyspace}", "db.collection.name"], token);
        await collector.ReceivesAsync(traces, ["/v1/sagas/{id}"], token);
        await collector.ReceivesAsync(traces, ["orleans.rpc.service"], token);
        await collector.ReceivesAsync(traces, ["/v1/whoami"], token);
        Assert.All(collector.Received, export =>
        {
            Assert.DoesNotContain("example.org", export.Body, StringComparison.Ordinal);
            Assert.DoesNotContain("orleans.rpc.target_id", export.Body, StringComparison.Ordinal);
        });
        Assert.DoesNotContain("users/ada", process.Errors, StringComparison.Ordinal);
    }

    [LongFact]
    public async Task The_setting_OtlpEndpoint_wins_over_the_variables_and_the_sampler_is_heeded()
    {
        await using var collector = await Collector.StartAsync(isGrpc: true);
        await using var other = await Collector.StartAsync(isGrpc: true);
        await using var process = Start(
            new()
            {
                ["GrainDb__OtlpEndpoint"] = collector.Url,
                ["OTEL_EXPORTER_OTLP_ENDPOINT"] = other.Url,
                ["OTEL_EXPORTER_OTLP_METRICS_ENDPOINT"] = other.Url,
                ["OTEL_TRACES_SAMPLER"] = "always_off",
            },
            out var url
        );
        await process.AnswersAsync(
            $"{url}/v1/kv/default/k",
            HttpStatusCode.NotFound,
            TestContext.Current.CancellationToken
        );
        await collector.ReceivesAsync(
            "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export",
            ["graindb.range.loaded"],
            TestContext.Current.CancellationToken
        );
        process.Terminate(); // it exports what is left before it ends
        await process.EndsWellAsync(TestContext.Current.CancellationToken);
        Assert.DoesNotContain(collector.Received, export => export.Path.Contains("trace", StringComparison.Ordinal));
        Assert.Empty(other.Received);
    }

    [LongFact]
    public async Task The_log_says_that_a_collector_cannot_be_reached()
    {
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        await using var process = Start(new() { ["OTEL_EXPORTER_OTLP_ENDPOINT"] = url }, out _);
        var waited = Stopwatch.StartNew();
        while (!process.Errors.Contains("Cannot export metrics or traces to the collector", StringComparison.Ordinal))
        {
            Assert.False(process.HasExited || waited.Elapsed > Hanging.Limit, process.Errors);
            await Task.Delay(20, TestContext.Current.CancellationToken); // a line of another process
        }
    }

    private GrainDbProcess Start(Dictionary<string, string> environment, out string url)
    {
        url = $"http://127.0.0.1:{TestPorts.Take()}";
        environment["OTEL_EXPORTER_OTLP_HEADERS"] = "x-tenant=ada";
        environment["OTEL_SERVICE_NAME"] = "shop-db";
        environment["OTEL_RESOURCE_ATTRIBUTES"] = "team=storage";
        environment["OTEL_METRIC_EXPORT_INTERVAL"] = "200";
        environment["OTEL_BSP_SCHEDULE_DELAY"] = "200";
        return GrainDbProcess.Start(_directory.Path, environment, "--nodes", "1", "--http", url);
    }
}
