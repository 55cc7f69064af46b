using GrainDb.Engine.Eventual;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Partitions;

/// <summary>Decides when one partition's replica on this node is compared next. One comparison at a time.</summary>
internal sealed class RepairSchedule
{
    private static readonly TimeSpan NewcomerPause = TimeSpan.FromSeconds(5);

    /// <summary>Least time between a comparison and one that follows because a replica has missed a state.</summary>
    private static readonly TimeSpan MissedPause = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private bool _isBusy;
    private bool _isRequested;
    private bool _hasMissed;
    private long _notBefore;
    private long? _compared;
    private long? _rounded;
    private long? _verified;
    private Lsn _agreed;
    private Guid _newcomer;

    /// <summary>Asks for a comparison soon.</summary>
    public void Request()
    {
        lock (_gate)
            (_isRequested, _notBefore) = (true, 0);
    }

    /// <summary>Another replica has missed a state, and no hint has it.</summary>
    public void NoteMissed()
    {
        lock (_gate)
            _hasMissed = true;
    }

    /// <summary>
    /// A replica is being moved here. The others wait for it, also when it is idle, and idle replicas are not compared
    /// otherwise.
    /// </summary>
    public void RequestNewcomer(Guid newcomer, bool isIdle, TimeProvider time)
    {
        lock (_gate)
        {
            _isRequested |=
                _newcomer != newcomer || (isIdle && _compared is { } last && time.GetElapsedTime(last) > NewcomerPause);
            if (_newcomer != newcomer)
                _notBefore = 0;
            _newcomer = newcomer;
        }
    }

    /// <summary>Whether a comparison is due; then the caller begins it.</summary>
    /// <param name="open">The replica where it is in memory: an idle one has nothing new.</param>
    /// <param name="isAwaited">Whether a move waits for it. The pause after a failed comparison still holds.</param>
    /// <param name="leadsRounds">Whether this replica leads the rounds that forget dead keys.</param>
    /// <param name="options">How often.</param>
    public bool TryBegin(
        EventualReplica? open,
        bool isAwaited,
        bool leadsRounds,
        EventualOptions options,
        TimeProvider time
    )
    {
        lock (_gate)
        {
            var followsMiss = _hasMissed && (_compared is not { } last || time.GetElapsedTime(last) >= MissedPause);
            if (
                _isBusy
                || (
                    !followsMiss
                    && (
                        time.GetTimestamp() < _notBefore
                        || !(_isRequested || isAwaited || (open is not null && IsDue(open, leadsRounds, options, time)))
                    )
                )
            )
                return false;
            _isBusy = true;
            (_isRequested, _hasMissed) = (false, false);
            return true;
        }
    }

    /// <summary>The comparison ended.</summary>
    /// <param name="isDone">Whether the replica agrees with all others.</param>
    /// <param name="pause">Pause before the next attempt, unless somebody asks for one.</param>
    /// <param name="again">Whether to try again after the pause even if nothing changes.</param>
    public void End(bool isDone, TimeSpan pause, bool again, TimeProvider time)
    {
        lock (_gate)
        {
            _compared = time.GetTimestamp();
            if (isDone || _isRequested)
                return; // somebody asked meanwhile
            _isRequested = again;
            _notBefore = time.GetTimestamp() + (long)(pause.TotalSeconds * time.TimestampFrequency);
        }
    }

    /// <summary>Lets the next comparison begin.</summary>
    public void Leave()
    {
        lock (_gate)
            _isBusy = false;
    }

    /// <summary>All others have what this replica had up to a record.</summary>
    public void Agreed(Lsn upTo)
    {
        lock (_gate)
            _agreed = upTo;
    }

    /// <summary>Whether a search for tombstones is due. Asking counts as searching.</summary>
    public bool MayRound(EventualOptions options, TimeProvider time)
    {
        lock (_gate)
        {
            if (_rounded is { } last && time.GetElapsedTime(last) < options.RoundInterval)
                return false;
            _rounded = time.GetTimestamp();
            return true;
        }
    }

    /// <summary>Whether a check of the tree is due. Asking counts as checking.</summary>
    public bool MayVerify(TimeSpan interval, TimeProvider time)
    {
        lock (_gate)
        {
            var last = _verified ??= time.GetTimestamp();
            if (time.GetElapsedTime(last) < interval)
                return false;
            _verified = time.GetTimestamp();
            return true;
        }
    }

    private bool IsDue(EventualReplica open, bool leadsRounds, EventualOptions options, TimeProvider time)
    {
        if (open.Standing is { NeedsRepair: true } or { IsJoined: false })
            return true;
        if (_compared is { } last && time.GetElapsedTime(last) < options.CompareInterval)
            return false;

        // A round follows a comparison. If all replicas compared for that, each would open the others again, and none
        // would ever stay out of memory.
        var figures = open.GetFigures();
        return figures.LastLsn != _agreed || (leadsRounds && figures.Mortal > 0);
    }
}
