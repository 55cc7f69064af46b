using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// Measures a follower's lag in time, because under load it always lacks some records. It sets the follower a goal, the
/// commit position of that moment, and the next one when that is reached. So the measure is at most twice the real lag.
/// Times are timestamps of the monotonic clock. The owner synchronizes.
/// </summary>
/// <param name="goal">The first position that the follower must reach.</param>
/// <param name="since">When it became a follower.</param>
internal sealed class FollowerLag(Lsn goal, long since)
{
    private (Lsn Lsn, long SetAt) _goal = (goal, since);

    // It has everything that was committed until then. A new follower gets the benefit of the doubt.
    private long _completeAt = since;
    private bool _hasReachedGoal;
    private bool _needsLongCopy;

    /// <summary>It acknowledged records up to <paramref name="match"/>.</summary>
    public void NoteAcknowledged(Lsn match, Lsn commit, long now)
    {
        if (match < commit && match < _goal.Lsn)
            return;
        _completeAt = match >= commit ? now : _goal.SetAt;
        (_goal, _hasReachedGoal, _needsLongCopy) = ((commit, now), true, false);
    }

    /// <summary>It did not answer. What it had before does not make it current when it returns.</summary>
    public void NoteSilence(Lsn commit, long now) => (_goal, _hasReachedGoal) = ((commit, now), false);

    /// <summary>It gets records from the log, and one append does not take it to the commit position.</summary>
    public void NoteLongLog() => _needsLongCopy |= !_hasReachedGoal;

    /// <summary>It needs a snapshot.</summary>
    public void NoteSnapshot(Lsn commit, long now) =>
        (_goal, _hasReachedGoal, _needsLongCopy) = ((commit, now), false, true);

    /// <param name="lacksCommitted">Whether it lacks a committed record now.</param>
    /// <param name="oldest">A follower that was last complete before this moment is not current.</param>
    public FollowerProgress Judge(bool lacksCommitted, long oldest) =>
        _hasReachedGoal && _completeAt >= oldest ? FollowerProgress.Current
        : !lacksCommitted ? FollowerProgress.Silent
        : _needsLongCopy || _completeAt < oldest ? FollowerProgress.Behind
        : FollowerProgress.CatchingUp;
}
