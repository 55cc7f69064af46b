using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace GrainDb.Server;

/// <summary>
/// Tells when the silo's own code may use its node: when that is ready, and has had the restore of
/// <see cref="GrainDbOptions.AwaitRestore"/>.
/// </summary>
internal sealed partial class SiloReadiness(
    IClusterView cluster,
    ICatalog catalog,
    IServiceProvider services,
    ILogger<SiloReadiness> logger,
    bool awaitsRestore
)
{
    private const string Waiting = "AwaitRestore is set; run `graindb restore latest`, or restart without the setting";

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(200);

    private bool LacksRestore => awaitsRestore && catalog.Current?.RestoredFrom is null;

    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        await cluster.WaitUntilReadyAsync(cancellationToken).ConfigureAwait(false);
        if (LacksRestore)
            LogWaiting(logger);
        while (LacksRestore)
        {
            services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.ThrowIfCancellationRequested();
            await Task.Delay(Poll, cancellationToken).ConfigureAwait(false);
        }
    }

    public async Task<string?> WhyNotAsync(CancellationToken cancellationToken) =>
        await cluster.GetReadinessAsync(readsSuffice: false, cancellationToken) ?? (LacksRestore ? Waiting : null);

    [LoggerMessage(2211, LogLevel.Warning, Waiting)]
    private static partial void LogWaiting(ILogger logger);
}
