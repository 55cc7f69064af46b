using GrainDb.Engine.Jobs;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal.Journals;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Storage;

/// <summary>Starts the node's journal, also after it was emptied, and ends its laps in time.</summary>
internal sealed class JournalUpkeep(
    NodeStorage storage,
    WriteTurns turns,
    IScheduler scheduler,
    Func<ulong> secrets,
    TimeProvider time,
    ILogger<JournalUpkeep> logger
) : BackgroundLoop(time, logger)
{
    public const int RoundsPerLap = 5;

    /// <summary>The journal must not take the last room from the data.</summary>
    private const int FreeLaps = 4;

    private int _rounds;
    private bool _hasDeletions;

    public override LoopStage Stage => LoopStage.Replicas;

    protected override TimeSpan Period => turns.Journal.Sizes.LapTime / RoundsPerLap;

    protected override bool BeginsAtOnce => true;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        turns.Wake();
        if (await storage.Admission.WaitAsync(stopping))
            await scheduler.RunAsync(Keep);
    }

    private void Keep()
    {
        var journal = turns.Journal;
        _hasDeletions |= storage.TakeDeletions();
        if (_hasDeletions || !journal.IsOpen)
            Restart(journal);
        else if (++_rounds % RoundsPerLap == 0)
            journal.EndLap();
        else
            journal.EndPreviousLap();
    }

    /// <summary>Emptying also removes the records of deleted replicas from the disk.</summary>
    private void Restart(Journal journal)
    {
        journal.Empty();
        _hasDeletions = false;
        if (storage.Room.CheckRoom(FreeLaps * journal.Sizes.LapBytes) is not null)
            return;
        storage.CreateJournal();
        journal.Start(secrets());
    }
}
