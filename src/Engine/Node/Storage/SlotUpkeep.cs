using GrainDb.Engine.Jobs;
using GrainDb.Engine.Time;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Storage;

/// <summary>
/// Syncs the slots that say where the journal and the logs end, so that no request waits for those. It is no part of
/// <see cref="JournalUpkeep"/>, because the end of a lap takes many seconds on a node with thousands of busy ranges.
/// </summary>
internal sealed class SlotUpkeep(
    NodeStorage storage,
    IScheduler scheduler,
    TimeProvider time,
    ILogger<SlotUpkeep> logger
) : BackgroundLoop(time, logger)
{
    private readonly SlotFailures _failures = new(logger);

    public override LoopStage Stage => LoopStage.Replicas;

    protected override TimeSpan Period => storage.Journal.Sizes.LapTime / JournalUpkeep.RoundsPerLap;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        if (await storage.Admission.WaitAsync(stopping))
            await scheduler.RunAsync(Sync);
    }

    private void Sync()
    {
        var (ofJournal, ofLog) = (storage.Journal.SyncEnd(), storage.LogEnds.Sync());
        _failures.NoteRound(ofJournal ?? ofLog);
    }
}
