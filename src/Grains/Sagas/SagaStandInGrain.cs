using GrainDb.Engine.Life;
using GrainDb.Engine.Time;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Sagas;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Runs a saga while a silent node keeps the saga's own grain from answering. It is pinned to a node, so it needs no
/// grain directory. It tells the own grain whenever it has read or written the log, and leaves the saga to it once that
/// answers.
/// </summary>
[RingPlacement]
[GrainDirectory(GrainDirectoryName = PinnedGrainDirectory.Name)]
[GrainType(GrainTypes.SagaStandIn)]
[Reentrant]
[Immovable]
internal sealed class SagaStandInGrain(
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
    protected override string Id => field ??= StandInKey.Parse(this.GetPrimaryKeyString()).Saga;

    /// <summary>The own grain tells nobody what it writes, so those who wait here look for it again soon.</summary>
    protected override TimeSpan LongestWait => TimeSpan.FromMilliseconds(500);

    protected override void OnLogSeen() => HandOverAsync().Ignore();

    /// <summary>
    /// A wait that ends at once makes the own grain look at the log's end. If the call fails, the supervisor wakes that
    /// grain when the saga is due.
    /// </summary>
    private async Task HandOverAsync()
    {
        if (
            (
                await GrainFactory
                    .GetGrain<ISagaGrain>(Id)
                    .WaitAsync(int.MaxValue, TimeSpan.Zero, CancellationToken.None)
            ).Failure
            is null
        )
            Retire();
    }
}
