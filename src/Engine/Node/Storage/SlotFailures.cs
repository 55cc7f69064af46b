using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Storage;

/// <summary>Warns once when slots keep failing, because no request notices that. One caller at a time.</summary>
internal sealed class SlotFailures(ILogger logger)
{
    /// <summary>The next round makes up for a single failure, so only so many in a row are worth a warning.</summary>
    private const int RoundsUntilWarning = 5;

    private long _failedRounds;

    /// <param name="failure">An error of this round of syncs; null if it had none.</param>
    public void NoteRound(IOException? failure)
    {
        if (failure is null)
            _failedRounds = 0;
        else if (++_failedRounds == RoundsUntilWarning)
            NodeStorageLog.SlotNotWritten(logger, failure.Message);
    }
}
