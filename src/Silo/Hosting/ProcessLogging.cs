using GrainDb.Silo.Access;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Messages;
using Microsoft.Extensions.Logging.Console;
using Microsoft.Extensions.Options;

namespace GrainDb.Silo.Hosting;

/// <summary>Configures logging to standard error. Standard output has only the ready lines.</summary>
internal static class ProcessLogging
{
    /// <summary>
    /// What every healthy start logs: data directories, elections, handovers, and clocks that agree. A cluster in one
    /// process shows them only if somebody has chosen a level.
    /// </summary>
    private static readonly int[] RoutineEvents = [1000, 1302, 1304, 1308, 2401];

    /// <summary>
    /// GrainDb logs from the configured level on, everything else from Warning on. The section <c>Logging:LogLevel</c>
    /// can change this by category.
    /// </summary>
    public static void AddProcessLogging(
        this ILoggingBuilder logging,
        ServerOptions options,
        IConfiguration configuration,
        StartPhase start
    )
    {
        logging.ClearProviders();
        logging.SetMinimumLevel(LogLevel.Warning);
        logging.AddFilter("GrainDb", options.LogLevel);
        start.Filter(logging);

        // Orleans logs a stack trace for each call to a node that is down. The callers handle these failures.
        logging.AddFilter("Orleans.Messaging", LogLevel.Critical);

        // At every start Orleans' watchdog reports the uptime of the machine as a stall, because it begins to measure
        // at zero.
        logging.AddFilter("Orleans.Runtime.Watchdog", LogLevel.Error);

        // Below Warning, ASP.NET logs URLs, which have keys and the ids of leases. A lower Default must not reach it.
        logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
        logging.AddConfiguration(configuration.GetSection("Logging"));
        if (options.LogFormat == LogFormat.Json)
            logging.AddJsonConsole(format => (format.UseUtcTimestamp, format.TimestampFormat) = (true, "O"));
        else
            logging.AddSimpleConsole(format =>
                (format.SingleLine, format.UseUtcTimestamp, format.TimestampFormat, format.ColorBehavior) = (
                    true,
                    true,
                    "yyyy-MM-ddTHH:mm:ss.fffZ ",
                    LoggerColorBehavior.Disabled
                )
            );
        logging.ClearProviders();
        logging.Services.AddSingleton(services => new ConsoleLoggerProvider(
            services.GetRequiredService<IOptionsMonitor<ConsoleLoggerOptions>>(),
            services.GetServices<ConsoleFormatter>().Select(ConsoleFormatter (inner) => new PriorityFormatter(inner))
        ));
        logging.Services.AddSingleton<LogSwitch>();
        var hasLevel = options.Values.IsGiven(Settings.LogLevel) || configuration.GetSection("Logging").Exists();
        logging.Services.AddSingleton<ILoggerProvider>(services => new PacedLogging(
            new RedactedLogging(services.GetRequiredService<ConsoleLoggerProvider>()),
            TimeProvider.System
        )
        {
            Switch = services.GetRequiredService<LogSwitch>(),
            Hidden = options is EmbeddedOptions && !hasLevel ? RoutineEvents : [],
        });
        logging.Services.Configure<ConsoleLoggerOptions>(console =>
            console.LogToStandardErrorThreshold = LogLevel.Trace
        );
    }
}
