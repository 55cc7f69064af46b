using GrainDb.Interfaces.Errors;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace GrainDb.Server.Hosting;

/// <summary>
/// Tells the user's code of a fatal error, and then passes the error to the handler that ends the process.
/// </summary>
internal sealed partial class LossReport(
    IFatalErrorHandler ending,
    Func<string, Task> onLost,
    TimeSpan limit,
    ILogger<LossReport> logger
) : IFatalErrorHandler
{
    /// <summary>
    /// The user's grains still run during the report, while other silos activate them again. So it must be short.
    /// </summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private bool _hasReported;

    /// <summary>Wraps the handler that the silo has so far.</summary>
    public static void Register(IServiceCollection services, Func<string, Task> onLost)
    {
        var earlier = services.Last(service =>
            service.ServiceType == typeof(IFatalErrorHandler) && !service.IsKeyedService
        );
        services.AddSingleton<IFatalErrorHandler>(provider =>
        {
            var ending = earlier.ImplementationInstance
                ?? earlier.ImplementationFactory?.Invoke(provider)
                ?? ActivatorUtilities.CreateInstance(provider, earlier.ImplementationType!);
            return new LossReport(
                (IFatalErrorHandler)ending,
                onLost,
                Limit,
                provider.GetRequiredService<ILogger<LossReport>>()
            );
        });
    }

    public bool IsUnexpected(Exception exception) => ending.IsUnexpected(exception);

    public void OnFatalException(object? sender = null, string? context = null, Exception? exception = null)
    {
        lock (_gate) // a second error waits here, or it would end the process during the report
        {
            if (!_hasReported)
                Report($"{context} {exception?.WithCauses()}".Trim());
            _hasReported = true;
        }

        ending.OnFatalException(sender, context, exception);
    }

    private void Report(string reason)
    {
        try
        {
            // On its own thread: the user's code may block, and a starved pool is a common cause of a silo's death.
            if (
                !Task
                    .Factory.StartNew(
                        () => onLost(reason),
                        CancellationToken.None,
                        TaskCreationOptions.LongRunning,
                        TaskScheduler.Default
                    )
                    .Unwrap()
                    .Wait(limit)
            )
                LogUnfinished(limit.TotalSeconds);
        }
        catch (AggregateException exception)
        {
            LogFailed(exception.GetBaseException());
        }
    }

    [LoggerMessage(9131, LogLevel.Error, "OnLost did not finish within {Seconds} s. Fix that handler")]
    private partial void LogUnfinished(double seconds);

    [LoggerMessage(9132, LogLevel.Error, "OnLost failed. Fix that handler")]
    private partial void LogFailed(Exception exception);
}
