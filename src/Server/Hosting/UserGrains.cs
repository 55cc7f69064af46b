using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using GrainDb.Grains;
using GrainDb.Grains.Node;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Metadata;

namespace GrainDb.Server.Hosting;

/// <summary>
/// Deactivates the user's grains when the silo begins to stop, so that they can still write in
/// <see cref="IGrainBase.OnDeactivateAsync"/>. Orleans would deactivate them together with the node's own grains, and
/// would activate none of those for a write.
/// </summary>
internal sealed partial class UserGrains(
    GrainClassMap classes,
    IOptions<HostOptions> host,
    TimeProvider time,
    ILogger<UserGrains> logger
) : IConfigureGrainContextProvider, ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>
    /// A grain may activate another one while it is deactivated. But so may callers, who need not ever stop.
    /// </summary>
    private const int MaxRounds = 3;

    private const int MaxNamed = 5;

    private static readonly DeactivationReason Stopping = new(DeactivationReasonCode.ShuttingDown, "the silo stops");

    private readonly Activations _activations = new();
    private readonly WorkerPools _workerPools = new();

    public void Participate(ISiloLifecycle observer) =>
        observer.Subscribe(nameof(UserGrains), NodeStage.UserGrains, _ => Task.CompletedTask, StopAsync);

    public bool TryGetConfigurator(
        GrainType grainType,
        GrainProperties properties,
        [NotNullWhen(true)] out IConfigureGrainContext? configurator
    )
    {
        configurator = null;
        if (!classes.TryGetGrainClass(grainType, out var grainClass) || IsInfrastructure(grainClass))
            return false;
        var placement = properties.Properties.GetValueOrDefault(WellKnownGrainTypeProperties.PlacementStrategy);
        configurator = placement == "StatelessWorkerPlacement" ? _workerPools : _activations;
        return true;
    }

    /// <summary>The user's grains may need those of Orleans too, for example for streams.</summary>
    private static bool IsInfrastructure(Type grainClass) =>
        grainClass.Assembly == typeof(GrainDbNode).Assembly
        || grainClass.Assembly.IsDefined(typeof(FrameworkPartAttribute), inherit: false);

    /// <summary>
    /// Waits for at most half of the host's time: a grain is deactivated only after its running calls, and the later
    /// stages need the rest to hand the ranges over. The grains keep the host's token, so that they may still finish.
    /// </summary>
    private async Task StopAsync(CancellationToken cancellationToken)
    {
        var whole = host.Value.ShutdownTimeout;
        using var half = new CancellationTokenSource(whole == Timeout.InfiniteTimeSpan ? whole : whole / 2, time);
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, half.Token);
        for (var round = 0; round < MaxRounds && !waiting.IsCancellationRequested; round++)
        {
            List<IGrainContext> grains = [.. _activations.All, .. _workerPools.All];
            foreach (var grain in grains)
                grain.Deactivate(Stopping, cancellationToken);
            await Task.WhenAll(grains.Select(grain => grain.Deactivated))
                .WaitAsync(waiting.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (
                waiting.IsCancellationRequested
                && grains.FindAll(grain => !grain.Deactivated.IsCompleted) is [_, ..] left
            )
                LogUnfinished(left.Count, string.Join(", ", left.Take(MaxNamed).Select(grain => grain.GrainId)));
        }
    }

    [LoggerMessage(
        9130,
        LogLevel.Warning,
        "{Count} grains are still active after half of ShutdownTimeout, such as {Grains}; "
            + "the node hands its ranges over, so their writes may fail"
    )]
    private partial void LogUnfinished(int count, string grains);

    private sealed class Activations : IConfigureGrainContext
    {
        private readonly ConcurrentDictionary<ActivationId, IGrainContext> _active = new();

        public IEnumerable<IGrainContext> All => _active.Values;

        public void Configure(IGrainContext context)
        {
            var id = context.ActivationId;
            _active[id] = context;
            context
                .Deactivated.ConfigureAwait(false)
                .GetAwaiter()
                .UnsafeOnCompleted(() => _active.TryRemove(id, out _));
        }
    }

    /// <summary>
    /// All stateless workers of one key have one context. Its <see cref="IGrainContext.Deactivated"/> covers only the
    /// workers of the moment, so nothing tells its end, and it is held weakly.
    /// </summary>
    private sealed class WorkerPools : IConfigureGrainContext
    {
        private readonly ConditionalWeakTable<IGrainContext, object?> _pools = [];

        public IEnumerable<IGrainContext> All => _pools.Select(pool => pool.Key);

        public void Configure(IGrainContext context) => _pools.AddOrUpdate(context, null);
    }
}
