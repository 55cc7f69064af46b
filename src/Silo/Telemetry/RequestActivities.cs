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

    /// <summary>The log stays on if the operator has set its level, or scopes.</summary>
    public static void Filter(ILoggingBuilder logging, IConfiguration configuration)
    {
        var settings = configuration.GetSection("Logging").AsEnumerable();
        if (
            !settings.Any(setting =>
                setting.Value is not null && Concerns(ConfigurationPath.GetSectionKey(setting.Key))
            )
        )
            logging.AddFilter(Category, LogLevel.None);
    }

    public static void Subscribe(DiagnosticListener listener) =>
        listener.Subscribe(new RequestActivities(), static (name, context, _) =>
            name == Request && context is HttpContext { Request.Headers.TraceParent.Count: > 0 }
        );

    public void OnNext(KeyValuePair<string, object?> value) { }

    public void OnError(Exception error) { }

    public void OnCompleted() { }

    private static bool Concerns(string key) =>
        key.Equals("Default", StringComparison.OrdinalIgnoreCase)
        || key.Equals("IncludeScopes", StringComparison.OrdinalIgnoreCase)
        || Category.StartsWith(key.TrimEnd('*'), StringComparison.OrdinalIgnoreCase);
}
