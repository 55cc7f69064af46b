using System.Diagnostics;

namespace GrainDb.Silo.Telemetry;

/// <summary>
/// ASP.NET starts an activity and a log scope for every request while its hosting log is on at any level. With this
/// class it starts one only for a collector, or for a caller's trace, which problem documents and sagas carry on.
/// </summary>
internal sealed class RequestActivities : IObserver<KeyValuePair<string, object?>>
{
    private const string Category = "Microsoft.AspNetCore.Hosting.Diagnostics";
    private const string Request = "Microsoft.AspNetCore.Hosting.HttpRequestIn";

    /// <summary>
    /// This log and its scopes have the URLs, and with them keys. So it stays on only if the operator has asked
    /// ASP.NET for its requests.
    /// </summary>
    public static void Filter(ILoggingBuilder logging, IConfiguration configuration)
    {
        if (!configuration.GetSection("Logging:LogLevel").GetChildren().Any(AsksForRequests))
            logging.AddFilter(Category, LogLevel.None);
    }

    public static void Subscribe(DiagnosticListener listener) =>
        listener.Subscribe(new RequestActivities(), static (name, context, _) =>
            name == Request && context is HttpContext { Request.Headers.TraceParent.Count: > 0 }
        );

    public void OnNext(KeyValuePair<string, object?> value) { }

    public void OnError(Exception error) { }

    public void OnCompleted() { }

    private static bool AsksForRequests(IConfigurationSection level) =>
        level.Key.StartsWith("Microsoft.AspNetCore", StringComparison.OrdinalIgnoreCase)
        && Category.StartsWith(level.Key.TrimEnd('*'), StringComparison.OrdinalIgnoreCase)
        && Enum.TryParse<LogLevel>(level.Value, ignoreCase: true, out var least)
        && least <= LogLevel.Information;
}
