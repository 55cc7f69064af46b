using System.Globalization;
using OpenTelemetry.Exporter;

namespace GrainDb.Silo.Telemetry;

/// <summary>
/// Reads the standard variables of OpenTelemetry, which say where and how to export metrics and traces. The SDK applies
/// those for both signals from the host's configuration. This class applies those for one signal, like
/// <c>OTEL_EXPORTER_OTLP_TRACES_ENDPOINT</c>.
/// </summary>
internal sealed class CollectorSettings
{
    private const string Prefix = "OTEL_";
    private const string Exporter = "OTEL_EXPORTER_OTLP_";
    private const string Endpoint = "ENDPOINT";
    private const string Disabled = "OTEL_SDK_DISABLED";
    private const string Otlp = "otlp";

    private readonly bool _isDisabled;

    private CollectorSettings(Dictionary<string, string?> variables, bool isDisabled)
    {
        Variables = variables;
        _isDisabled = isDisabled;
    }

    public IReadOnlyDictionary<string, string?> Variables { get; }

    /// <summary>A message for each endpoint that is not a URL, and for each exporter that the program lacks.</summary>
    public IEnumerable<string> Problems =>
        Variables
            .Keys.Where(name => IsEndpoint(name) && UrlOf(name[Exporter.Length..]) is null)
            .Order(StringComparer.Ordinal)
            .Select(name => $"{name} {Variables[name]}: ignored, must be an http:// or https:// URL")
            .Concat(FindUnknownExporters("METRICS", Otlp, "prometheus", "none"))
            .Concat(FindUnknownExporters("TRACES", Otlp, "none"));

    /// <param name="configuration">The configuration with the environment.</param>
    /// <param name="collector">
    /// The setting <c>OtlpEndpoint</c>, which replaces all endpoints among the variables; null when it is not set.
    /// </param>
    public static CollectorSettings Read(IConfiguration configuration, Uri? collector)
    {
        var variables = configuration
            .AsEnumerable()
            .Where(variable =>
                variable.Key.StartsWith(Prefix, StringComparison.Ordinal) && !string.IsNullOrWhiteSpace(variable.Value)
            ) // an empty variable counts as unset
            .ToDictionary(StringComparer.Ordinal);

        // Disable only the export to a collector. Without the SDK there would be no /metrics either.
        var isDisabled =
            variables.Remove(Disabled, out var disabled)
            && bool.TryParse(disabled, out var value)
            && value
            && collector is null;
        if (collector is not null)
        {
            foreach (var name in variables.Keys.Where(IsEndpoint).ToList())
                variables.Remove(name);
            variables[Exporter + Endpoint] = collector.AbsoluteUri;
        }

        return new CollectorSettings(variables, isDisabled);
    }

    /// <summary>
    /// Whether to export a signal, <c>METRICS</c> or <c>TRACES</c>. Without a configured endpoint nothing is exported.
    /// Nor is a signal whose list of exporters lacks <c>otlp</c>, whoever has named the endpoint.
    /// </summary>
    public bool HasCollector(string signal) =>
        !_isDisabled
        && ExportersOf(signal).Contains(Otlp, StringComparer.OrdinalIgnoreCase)
        && (UrlOf($"{signal}_{Endpoint}") ?? UrlOf(Endpoint)) is not null;

    public void Apply(OtlpExporterOptions exporter, string signal)
    {
        if (UrlOf($"{signal}_{Endpoint}") is { } url)
            exporter.Endpoint = url; // the SDK adds no path to the endpoint of one signal
        if (Find($"{signal}_HEADERS") is { } headers)
            exporter.Headers = headers;
        if (Find($"{signal}_PROTOCOL") is { } protocol)
            exporter.Protocol = protocol == "http/protobuf" ? OtlpExportProtocol.HttpProtobuf : OtlpExportProtocol.Grpc;
        if (
            int.TryParse(
                Find($"{signal}_TIMEOUT"),
                NumberStyles.None,
                CultureInfo.InvariantCulture,
                out var milliseconds
            )
        )
            exporter.TimeoutMilliseconds = milliseconds;
    }

    private static bool IsEndpoint(string name) =>
        name.StartsWith(Exporter, StringComparison.Ordinal) && name.EndsWith(Endpoint, StringComparison.Ordinal);

    private static string ExportersVariable(string signal) => $"{Prefix}{signal}_EXPORTER";

    private string[] ExportersOf(string signal) =>
        (Variables.GetValueOrDefault(ExportersVariable(signal)) ?? Otlp).Split(
            ',',
            StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries
        );

    private IEnumerable<string> FindUnknownExporters(string signal, params string[] known) =>
        ExportersOf(signal)
            .Except(known, StringComparer.OrdinalIgnoreCase)
            .Select(name => $"{ExportersVariable(signal)} {name}: not supported, must be {string.Join(" or ", known)}");

    private Uri? UrlOf(string name) =>
        Uri.TryCreate(Find(name), UriKind.Absolute, out var url) && url.Scheme is "http" or "https" ? url : null;

    private string? Find(string name) => Variables.GetValueOrDefault(Exporter + name);
}
