using GrainDb.Grains.Node;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace GrainDb.Silo.Telemetry;

/// <summary>
/// Offers metrics to Prometheus, and exports metrics and traces to a collector if one is configured. Meters belong to
/// the process, so one host of an embedded cluster exports for all.
/// </summary>
internal static class ProcessTelemetry
{
    /// <summary>Name of GrainDb's own meter and activity source.</summary>
    public const string GrainDb = "GrainDb";

    /// <param name="builder">The host that exports.</param>
    /// <param name="instance">Name of the node.</param>
    /// <param name="collector">
    /// The setting <c>OtlpEndpoint</c>, which replaces the endpoints among the variables; null when it is not set.
    /// </param>
    /// <param name="configuration">
    /// The configuration with the environment, which has the standard variables of OpenTelemetry.
    /// </param>
    public static void AddProcessTelemetry(
        this IHostApplicationBuilder builder,
        string instance,
        Uri? collector,
        IConfiguration configuration
    )
    {
        var settings = CollectorSettings.Read(configuration, collector);
        builder.Configuration.AddInMemoryCollection(settings.Variables); // the SDK reads them from here
        var telemetry = builder
            .Services.AddOpenTelemetry()
            .ConfigureResource(resource =>
                resource.AddService("graindb", serviceInstanceId: instance).AddEnvironmentVariableDetector()
            ); // variables replace the values before them
        telemetry.WithMetrics(metrics =>
        {
            metrics
                .AddAspNetCoreInstrumentation()
                .AddRuntimeInstrumentation()
                .AddMeter("Microsoft.Orleans", GrainDb)
                .AddInstrumentation(services => new ExportFailures(
                    TimeProvider.System,
                    services.GetRequiredService<ILogger<ExportFailures>>()
                ))
                .AddView(SeriesLimits.Of)
                .AddPrometheusExporter();
            if (settings.HasCollector("METRICS"))
                metrics.AddOtlpExporter(exporter => Configure(exporter, settings, "METRICS"));
        });
        if (settings.HasCollector("TRACES"))
        {
            telemetry.WithTracing(tracing =>
                tracing
                    .AddAspNetCoreInstrumentation()
                    .AddSource("Microsoft.Orleans.Application", "Microsoft.Orleans.Lifecycle", GrainDb)
                    .AddProcessor<SpanFilter>()
                    .AddOtlpExporter(exporter => Configure(exporter, settings, "TRACES"))
            );
        }
    }

    private static void Configure(OtlpExporterOptions exporter, CollectorSettings settings, string signal)
    {
        settings.Apply(exporter, signal);
        exporter.HttpClientFactory = () =>
        {
            var handler = Client.Http.Connections.ToAnyServer();
            handler.SslOptions = OutgoingTls.Options;
            return new HttpClient(handler) { Timeout = TimeSpan.FromMilliseconds(exporter.TimeoutMilliseconds) };
        };
    }
}
