using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Leases;

/// <summary>What one round of a <see cref="ReaperDriver"/> has seen done.</summary>
/// <param name="Expired">Leases that it has ended.</param>
/// <param name="Failure">Why a lease could not be ended, or its keys not deleted; null if nothing failed.</param>
internal readonly record struct ReaperRound(int Expired, Failure? Failure);

/// <summary>
/// Tells a <see cref="LeaseReaper"/> what its range commits, and carries out its decisions. It reads all leases once,
/// and then only the changes. One round runs at a time.
/// </summary>
/// <param name="keyspace">A keyspace of leases, which has one range.</param>
/// <param name="leader">That range's leader. The driver ends with it.</param>
/// <param name="ranges">The database.</param>
/// <param name="time">Only its monotonic clock is used.</param>
internal sealed class ReaperDriver(string keyspace, ILeaseLeader leader, ILeaseRanges ranges, TimeProvider time)
{
    /// <summary>The time between two rounds. A lease ends up to twice this after it is overdue.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan WorkTimeout = TimeSpan.FromSeconds(10);

    private readonly LeaseReaper _reaper = new();
    private readonly LeaseOperations _operations = new(ranges);
    private readonly List<(LeaseRows Lease, Task<Reaped> Work)> _running = [];
    private readonly AgesLog _log = new(keyspace, leader.History, ranges, time);
    private readonly long _began = time.GetTimestamp();

    /// <summary>What earlier reapers have counted; null until it is read.</summary>
    private LeaseAges? _inherited;

    /// <summary>The reaper knows all commits up to this timestamp; zero before the first scan.</summary>
    private Timestamp _known;

    /// <summary>The leases that have rows, also those that have ended and still have keys.</summary>
    public int Count => _reaper.Count;

    private TimeSpan Now => time.GetElapsedTime(_began);

    /// <summary>Begins what is due. It does not wait for that work; a later round collects it.</summary>
    public async Task<ReaperRound> RoundAsync(CancellationToken cancellationToken)
    {
        var round = Collect();
        if (!leader.TakesRenewals || !(await FollowAsync(cancellationToken) || await ScanAsync(cancellationToken)))
        {
            _reaper.NoteOutage();
            return round;
        }

        if (_log.ShowsOutage(Now))
        {
            _reaper.NoteOutage();
        }
        else
        {
            foreach (var reaping in _reaper.Look(Now))
                _running.Add((reaping.Lease, ReapAsync(reaping, cancellationToken)));
        }

        _log.Write(_reaper, Now, WorkTimeout, cancellationToken);
        return round;
    }

    private ReaperRound Collect()
    {
        var round = new ReaperRound();
        var done = _running.Where(each => each.Work.IsCompleted).ToHashSet();
        _running.RemoveAll(done.Contains);
        foreach (var (lease, work) in done)
        {
            var reaped = work.IsCompletedSuccessfully ? work.Result : new(false, Unexpected(work));
            round = new(round.Expired + (reaped.HasExpired ? 1 : 0), round.Failure ?? reaped.Failure);
            _reaper.NoteStopped(lease, Now);
        }

        return round;
    }

    /// <returns>
    /// False if the changes do not tell what is new: they were collected, or an undecided transaction holds them back.
    /// </returns>
    private async Task<bool> FollowAsync(CancellationToken cancellationToken)
    {
        if (_known.IsZero)
            return false;
        var result = await leader.ChangesAsync(_known, cancellationToken);
        if (result.Failure is not null || result.Resolved <= _known)
            return false;
        var now = Now;
        foreach (var change in result.Changes)
        {
            var (lease, hasEnded) = LeaseRows.ReadState(keyspace, change.Key.Span);
            if (!change.Deleted)
                Note(lease, hasEnded, change.Version, now);
            else if (hasEnded)
                _reaper.NoteRemoved(lease);
        }

        _known = result.Resolved;
        return true;
    }

    private async Task<bool> ScanAsync(CancellationToken cancellationToken)
    {
        var budget = new TimeBudget(time, WorkTimeout);
        if ((_inherited ??= await _log.ReadAsync(budget, cancellationToken)) is null)
            return false;
        var scan = await ranges.ScanAllAsync(
            keyspace,
            LeaseRows.StatePrefix.ToArray(),
            keysOnly: true,
            budget,
            cancellationToken
        );
        if (scan.Failure is not null)
            return false;
        var (now, found) = (Now, new HashSet<LeaseRows>());
        foreach (var row in scan.Items)
        {
            var (lease, hasEnded) = LeaseRows.ReadState(keyspace, row.Key.Span);
            found.Add(lease);
            if (!hasEnded || !LeaseFaults.ForgetEnded)
                Note(lease, hasEnded, row.Version, now);
        }

        _reaper.NoteOnly(found);
        _known = scan.ReadTimestamp;
        return true;
    }

    private void Note(LeaseRows lease, bool hasEnded, Timestamp version, TimeSpan now)
    {
        if (hasEnded)
            _reaper.NoteEnded(lease, now);
        else
            _reaper.NoteRenewal(
                lease,
                version,
                now,
                LeaseFaults.ForgetAges ? TimeSpan.Zero : _inherited!.AgeOf(version)
            );
    }

    /// <summary>Runs beside the rounds, so it must not touch the reaper, which reads its effects.</summary>
    private async Task<Reaped> ReapAsync(Reaping reaping, CancellationToken cancellationToken)
    {
        var (lease, renewal) = reaping;
        var budget = new TimeBudget(time, WorkTimeout);
        if (!renewal.IsZero)
        {
            var unchanged = LeaseFaults.EndWithoutVersion ? LeaseRows.IfExists : LeaseRows.IfVersion(renewal);
            if (
                await _operations.MarkEndedAsync(lease, unchanged, budget, cancellationToken) is
                { Failure: { } failure }
            )
                return new(false, failure.Code == ErrorCode.VersionMismatch ? null : failure);
        }

        return new(!renewal.IsZero, await _operations.RemoveAsync(lease, budget, cancellationToken));
    }

    private static Failure Unexpected(Task work) =>
        Failure.Unknown(ErrorCode.Internal, work.Exception?.InnerException?.ToString() ?? "it was cancelled");

    private readonly record struct Reaped(bool HasExpired, Failure? Failure);
}
