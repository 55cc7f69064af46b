using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace GrainDb.Providers.Registration;

/// <summary>
/// Warns at the start if a part of Orleans has another version than the rest. NuGet takes the lowest allowed version
/// of a package that the application does not name, and for reminders, streams and event sourcing that is the one on
/// which our providers are built.
/// </summary>
internal static partial class VersionCheck
{
    /// <typeparam name="TPart">A type from Orleans' package for the provider.</typeparam>
    public static void Add<TPart>(IServiceCollection services) =>
        services.TryAddEnumerable(ServiceDescriptor.Transient<IConfigurationValidator, Of<TPart>>());

    /// <summary>All releases of Orleans 10 have the same assembly version. A plus sign precedes the commit.</summary>
    private static string? VersionOf(Type type) =>
        type
            .Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
            ?.InformationalVersion.Split('+', ' ')[0]
            .TrimEnd('.');

    [LoggerMessage(
        9705,
        LogLevel.Warning,
        "The package Microsoft.{Part} has version {PartVersion}, but the application runs on Orleans {Version}. "
            + "Add that package to your project, with the version of your other Orleans packages"
    )]
    private static partial void LogMixed(ILogger logger, string? part, string? partVersion, string? version);

    private sealed class Of<TPart>(ILoggerFactory loggers) : IConfigurationValidator
    {
        public void ValidateConfiguration()
        {
            // Silos and clients both have the assembly of IClusterClient.
            var (part, core) = (VersionOf(typeof(TPart)), VersionOf(typeof(IClusterClient)));
            if (part != core)
                LogMixed(loggers.CreateLogger(typeof(VersionCheck)), typeof(TPart).Assembly.GetName().Name, part, core);
        }
    }
}
