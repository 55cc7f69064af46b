using GrainDb.Engine.Life;
using GrainDb.Engine.Time;
using GrainDb.Grains.Placement;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Placement;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// A saga's own grain, which the grain directory knows by the saga's id. Orleans chooses it over the stand-in because
/// its name matches the interface's.
/// </summary>
[PreferLocalPlacement]
[GrainType(GrainTypes.Saga)]
[Reentrant]
[Immovable]
internal sealed class SagaGrain(
    RunningSagas running,
    SagaLog log,
    SagaDefinitions definitions,
    SagaCalls calls,
    SagaHomes homes,
    MemoryGuard memory,
    IHostApplicationLifetime host,
    DatabaseTime time,
    ILogger<SagaGrain> logger
) : SagaActivation(log, definitions, calls, homes, memory, host, time, logger)
{
    protected override string Id => this.GetPrimaryKeyString();

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        running.Add(Id);
        return base.OnActivateAsync(cancellationToken);
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        running.Remove(Id);
        return base.OnDeactivateAsync(reason, cancellationToken);
    }
}
