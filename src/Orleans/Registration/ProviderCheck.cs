using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace GrainDb.Providers.Registration;

/// <summary>
/// Of two providers with one name, Orleans uses one without a word, and the data may then stay in memory. So the start
/// checks that the name of each of ours leads to it.
/// </summary>
internal static partial class ProviderCheck
{
    /// <typeparam name="TService">What Orleans asks for.</typeparam>
    /// <typeparam name="TOwn">Our class.</typeparam>
    /// <param name="services">Those of the silo or client.</param>
    /// <param name="provider">Names the provider in the message.</param>
    /// <param name="name">The key of the service; null for a provider without a name.</param>
    /// <param name="mayBeReplaced">Tells whether a warning is enough, as for a storage that tests replace.</param>
    public static void Add<TService, TOwn>(
        IServiceCollection services,
        string provider,
        string? name,
        Func<IServiceProvider, bool>? mayBeReplaced = null
    )
        where TService : class =>
        services.AddSingleton<IConfigurationValidator>(host => new Validator(() =>
        {
            var used = host.GetRequiredKeyedService<TService>(name);
            if (used is TOwn)
                return;
            var winner = used.GetType().Name.Split('`')[0];
            if (mayBeReplaced?.Invoke(host) != true)
                throw Databases.Wrong(
                    provider,
                    $"Orleans would use {winner} in its place. Remove that registration. It can also be a section of "
                        + "the configuration, or a call of a library."
                        + (
                            mayBeReplaced is null
                                ? ""
                                : " The source of a migration needs another name, or comes first."
                        )
                );
            LogReplaced(
                host.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(ProviderCheck)),
                provider,
                winner
            );
        }));

    [LoggerMessage(
        9707,
        LogLevel.Warning,
        "GrainDb's {Provider} is not used, and stores nothing, because a later registration has put {Winner} in its "
            + "place"
    )]
    private static partial void LogReplaced(ILogger logger, string provider, string winner);

    private sealed class Validator(Action check) : IConfigurationValidator
    {
        public void ValidateConfiguration() => check();
    }
}
