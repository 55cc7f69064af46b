using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Storage;

/// <summary>
/// The life of one replica on its node while one process runs: it is opened when somebody needs it, closed when it is
/// idle, repaired when it breaks, and removed in the end. The node does what its life decides, one step at a time. Only
/// <see cref="Break"/>, <see cref="DiskFailed"/> and <see cref="RanOutOfMemory"/> may be called at any time.
/// <para>
/// A replica is opened again when it broke, with its log and its vote: docs/protocols/replication.md says why that is
/// safe. The opening keeps what is sound of a voter's damaged log. If it can keep nothing, and a leader asks, the log
/// is put aside, and the leader fills the replica again. If its promise is lost too, another replica has to take its
/// place. That also holds for an eventual replica whose files are damaged. One whose directory is missing counts as
/// lost until that comes back.
/// </para>
/// </summary>
/// <param name="votes">Whether it votes.</param>
/// <param name="time">The monotonic clock.</param>
/// <param name="tell">
/// Told what an operator should hear; the same reason only once until the replica is open again.
/// </param>
internal sealed class ReplicaLife(bool votes, TimeProvider time, Action<LifeNews, string> tell)
{
    internal static readonly TimeSpan DefaultReopeningPause = TimeSpan.FromSeconds(5);
    internal static readonly TimeSpan DefaultRebuildPause = TimeSpan.FromSeconds(30);

    private volatile LifeState _state;
    private volatile string? _brokenReason;
    private volatile string? _unmendedReason;
    private volatile string? _problem;
    private volatile Remedy _remedy;
    private volatile bool _hasDiskFailed;
    private volatile bool _isOutOfMemory;
    private volatile bool _lacksFiles;
    private long? _reopenedAt;
    private long? _rebuiltAt;

    /// <summary>What helps a broken replica. A later one is not taken back while it is broken.</summary>
    private enum Remedy
    {
        Reopen,
        Replace,
        Inspect,
    }

    /// <summary>Opening may read the whole log.</summary>
    public TimeSpan PauseBetweenReopenings { get; init; } = DefaultReopeningPause;

    /// <summary>A disk that fails again at once must not keep the node busy with rebuilding.</summary>
    public TimeSpan PauseBetweenRebuilds { get; init; } = DefaultRebuildPause;

    /// <summary>What the node has of it.</summary>
    public LifeState State => _brokenReason is null ? _state : LifeState.Broken;

    /// <summary>Why it is broken; null when it is not.</summary>
    public string? BrokenReason => _brokenReason;

    /// <summary>
    /// Why it broke, or its disk refused to open it, until an opening has succeeded. <see cref="BrokenReason"/> is null
    /// during each attempt, and an operator must not take the replica for sound then.
    /// </summary>
    internal string? UnmendedReason => _brokenReason ?? _unmendedReason;

    /// <summary>Whether it is broken by a failed call on a file, and no opening has found damage since.</summary>
    internal bool HasDiskFailed => _brokenReason is not null && _hasDiskFailed;

    /// <summary>Whether it is broken because an allocation failed, which says nothing about its files.</summary>
    internal bool IsOutOfMemory => _brokenReason is not null && _isOutOfMemory;

    /// <summary>What last kept it from being used; null when nothing did since it was opened.</summary>
    public string? Problem => _problem;

    /// <summary>Whether another replica has to take its place.</summary>
    public bool IsLost => _brokenReason is not null && _remedy == Remedy.Replace;

    /// <summary>Whether it is broken only because the last opening found none of its files.</summary>
    internal bool AwaitsFiles => _brokenReason is not null && _lacksFiles;

    /// <summary>Whether its disk has failed or its files were away, so that a later opening may succeed.</summary>
    internal bool AwaitsDisk => _brokenReason is null ? _unmendedReason is not null : _hasDiskFailed || _lacksFiles;

    /// <summary>Whether its range is being deleted: nobody begins to serve it any more.</summary>
    public bool IsRetired { get; private set; }

    /// <summary>
    /// Somebody needs the replica. When this returns true, the node closes what it has of it in memory and calls
    /// <see cref="Open"/>.
    /// </summary>
    public bool ShouldOpen() =>
        State == LifeState.Idle
        || (State == LifeState.Broken && _remedy == Remedy.Reopen && MayBegin(ref _reopenedAt, PauseBetweenReopenings));

    /// <summary>Opens the replica, and puts its log aside where nothing else helps.</summary>
    /// <param name="byLeader">Whether a leader needs it, which can fill it again.</param>
    /// <param name="open">Opens its files and brings it into memory, or throws.</param>
    /// <param name="tryPutAside">Puts its log aside, durably. False when its promise is lost too.</param>
    public void Open(bool byLeader, Action open, Func<bool> tryPutAside)
    {
        var wasBroken = _brokenReason is not null;
        _unmendedReason = _brokenReason ?? _unmendedReason;
        if (!FindsDamage(open) || !wasBroken || !byLeader || !MayBegin(ref _rebuiltAt, PauseBetweenRebuilds))
            return;
        try
        {
            if (!_lacksFiles && tryPutAside()) // files that have come back since are not the damaged ones
                _brokenReason = null;
            else
                _remedy = Remedy.Replace;
        }
        catch (Exception exception)
        {
            Tell(LifeNews.NotOpened, exception);
        }

        if (_brokenReason is null)
            FindsDamage(open);
    }

    /// <summary>The replica failed, and answers nothing any more.</summary>
    /// <param name="reason">What happened.</param>
    /// <param name="mayReopen">
    /// Whether opening it again may help. Not when records contradict what is committed: a person has to look at that.
    /// </param>
    public void Break(string reason, bool mayReopen = true) =>
        BreakWith(mayReopen ? Remedy.Reopen : Remedy.Inspect, LifeNews.Broken, reason);

    /// <summary>A call on a file failed. The replica answers nothing until it is opened again.</summary>
    internal void DiskFailed(string reason) => BreakWith(Remedy.Reopen, LifeNews.Broken, reason, hasDiskFailed: true);

    /// <summary>The replica gave up its state, and answers nothing until it is opened again.</summary>
    public void RanOutOfMemory() => BreakWith(Remedy.Reopen, LifeNews.OutOfMemory, OutOfMemory.Reason);

    /// <summary>The files that it <see cref="AwaitsFiles">awaited</see> are there, or its log is salvaged.</summary>
    internal void FilesReturned() =>
        (_remedy, _reopenedAt, _lacksFiles, _hasDiskFailed) = (Remedy.Reopen, null, false, true);

    /// <summary>The replica left memory.</summary>
    public void Closed() => _state = LifeState.Idle;

    /// <summary>Its range is being deleted.</summary>
    public void Retire() => IsRetired = true;

    /// <summary>Its files are deleted.</summary>
    public void Removed() => (_state, _brokenReason, _unmendedReason) = (LifeState.Removed, null, null);

    private void BreakWith(Remedy remedy, LifeNews news, string reason, bool hasDiskFailed = false)
    {
        if (_brokenReason is null || remedy > _remedy)
            (_remedy, _hasDiskFailed) = (remedy, hasDiskFailed);
        if (_brokenReason is not null)
            return;
        _isOutOfMemory = news == LifeNews.OutOfMemory;
        _brokenReason = reason;
        Tell(news, reason);
    }

    private bool FindsDamage(Action open)
    {
        var (brokenBefore, wasOutOfMemory) = (_brokenReason, _isOutOfMemory);
        _brokenReason = null; // it may break again while it is being opened
        try
        {
            open();
            (_state, _problem, _unmendedReason, _lacksFiles) = (LifeState.Open, null, null, false);
            if (brokenBefore is not null)
                tell(LifeNews.Reopened, brokenBefore);
            return false;
        }
        catch (Exception exception) when (OutOfMemory.IsCause(exception))
        {
            RanOutOfMemory(); // with a pause before the next attempt, which fills the heap again
            return false;
        }
        catch (Exception exception)
            when (exception is IOException || !(votes || exception is WalCorruptionException or InvalidDataException))
        {
            (_isOutOfMemory, _brokenReason) = (wasOutOfMemory, brokenBefore); // the next attempt may find nothing wrong
            if (exception is WalIOException { IsInUse: false } && !Descriptors.IsLack(exception))
                _unmendedReason = exception.Message;
            Tell(LifeNews.NotOpened, exception);
            return false;
        }
        catch (WalBrokenException exception) when (WalIOException.IsCause(exception))
        {
            DiskFailed(exception.Message);
            return false;
        }
        catch (WalCorruptionException damage) when (!votes && damage is not UnknownFormatException)
        {
            _lacksFiles = damage.LacksAllFiles;
            BreakWith(Remedy.Replace, LifeNews.Broken, damage.Message);
            return false;
        }
        catch (Exception exception)
        {
            _lacksFiles = exception is WalCorruptionException { LacksAllFiles: true };
            Break(exception.Message, mayReopen: exception is not UnknownFormatException); // a newer program wrote that
            return exception is WalCorruptionException and not UnknownFormatException;
        }
    }

    private void Tell(LifeNews news, Exception exception)
    {
        if (exception is DiskFullException)
            _problem = exception.Message; // told once for the whole node
        Tell(news, exception.Message);
    }

    private void Tell(LifeNews news, string reason)
    {
        if (_problem != reason)
            tell(news, reason);
        _problem = reason;
    }

    private bool MayBegin(ref long? last, TimeSpan pause)
    {
        var now = time.GetTimestamp();
        if (last is { } before && time.GetElapsedTime(before, now) < pause)
            return false;
        last = now;
        return true;
    }
}
