using System.Diagnostics;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// The transactions whose end a range waits for: prepared ones without a decision, and commits that other ranges have
/// not all confirmed. Requests wait here for decisions. Transactions that take too long are passed to recovery;
/// otherwise an abandoned intent that no request meets would delay closed timestamps forever.
/// <para>
/// The transactions themselves are in the replica's state. The waiting requests are lost with the leader. The next
/// leader passes all unfinished transactions to recovery (<see cref="RecoverAll"/>).
/// </para>
/// </summary>
internal sealed class UnfinishedTransactions(Leadership leadership)
{
    /// <summary>
    /// After a request has waited this long for a transaction, the transaction is passed to recovery. Its coordinator
    /// may be dead although it is already decided.
    /// </summary>
    private static readonly TimeSpan WaitBeforeRecovery = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// From this age on a transaction is passed to recovery although nobody waits for it. A lost coordinator leaves
    /// many, and a scan would else wait for one after the other.
    /// </summary>
    private static readonly TimeSpan AgeOfRecovery = TimeSpan.FromSeconds(1);

    /// <summary>How often prepared transactions are checked.</summary>
    private static readonly TimeSpan RecoveryInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>How often unsettled commits are checked.</summary>
    private static readonly TimeSpan SettleInterval = TimeSpan.FromSeconds(1);

    /// <summary>If a commit is unsettled for longer, its coordinator is considered lost.</summary>
    private static readonly TimeSpan SettleTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The most commits that are passed to recovery at once. The rest follows with the next check.</summary>
    private const int MaxFinishedAtOnce = 4096;

    /// <summary>The most undecided transactions that a report names, and the age from which it does.</summary>
    private const int MaxReported = 20;

    private static readonly TimeSpan ReportedFrom = TimeSpan.FromSeconds(1);

    private readonly RangeReplica _replica = leadership.Replica;
    private readonly TimeProvider _time = leadership.Options.Time;

    // The replica's gate guards the following fields. Waiting requests are completed without the gate, and check again
    // whatever the reason.
    private readonly ResolutionWaiters _waiters = new(leadership.Replica.Options.Capacity.Waiters);
    private long _lookedAtPrepared;
    private long _lookedAtUnsettled;

    private TransactionState State => _replica.Transactions;

    /// <summary>
    /// Returns a task that completes with the decision on a prepared transaction, or the reason why the request cannot
    /// wait.
    /// </summary>
    public Failure? BeginWait(PreparedTransaction transaction, long deadline, out Task resolved)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        resolved = Task.CompletedTask;
        if (CheckReachable(transaction) is { } cutOff)
            return cutOff;
        if (leadership.IsOver(deadline))
            return RangeFailures.TryAgain(
                ErrorCode.Unavailable,
                $"transaction {transaction.Id} holds this key and is still undecided; try again. "
                    + $"Range {transaction.Participants[0]} decides it, and needs a majority for that"
            );
        if (_waiters.IsFull)
            return RangeFailures.TryAgain(
                ErrorCode.Overloaded,
                $"too many requests wait for transactions in range {leadership.Range}"
            );
        resolved = _waiters.WaitAsync(transaction.Id, _time.GetTimestamp(), deadline);
        leadership.Log!.Hurry();
        return null;
    }

    /// <summary>
    /// Returns the refusal of a request that meets a transaction whose anchor is in an unreachable region; null if a
    /// decision can arrive.
    /// </summary>
    public Failure? CheckReachable(PreparedTransaction transaction) =>
        UnreachableRegionOf(transaction) is { } region
            ? RangeFailures.TryAgain(
                ErrorCode.RegionUnreachable,
                $"transaction {transaction.Id} holds this key until range {transaction.Participants[0]} decides it, "
                    + $"and no node of region {region} responds"
            )
            : null;

    /// <summary>See <see cref="RangeLeader.FindUndecided"/>.</summary>
    public UndecidedTransaction[]? FindUndecided()
    {
        lock (_replica.Gate)
        {
            if (leadership.Refusal is not null || State.Prepared.Count == 0)
                return null;
            var clock = _replica.Clock.Now().ToTime();
            var old = State
                .Prepared.ByAge.TakeWhile(prepared => clock - prepared.Prepared.ToTime() > ReportedFrom)
                .Take(MaxReported)
                .Select(prepared => new UndecidedTransaction(
                    prepared.Id,
                    clock - prepared.Prepared.ToTime(),
                    prepared.Participants[0],
                    UnreachableRegionOf(prepared) is null
                ))
                .ToArray();
            return old.Length > 0 ? old : null;
        }
    }

    /// <summary>Returns an attempt that waits for the decision on a prepared transaction. Requires the gate.</summary>
    public Attempted<T> WaitFor<T>(PreparedTransaction transaction, long deadline)
        where T : IFailable<T>? =>
        BeginWait(transaction, deadline, out var resolved) is { } refusal
            ? T.Failed(refusal)
            : Attempted<T>.After(resolved);

    /// <summary>
    /// Removes the requests that wait for the applied decisions. The caller must complete them without the gate.
    /// </summary>
    /// <param name="applied">The applied proposals.</param>
    /// <returns>Null if there are none.</returns>
    public List<TaskCompletionSource>? TakeWaiters(List<Proposal> applied)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (_waiters.Count == 0)
            return null;
        var woken = new List<TaskCompletionSource>();
        foreach (var proposal in applied)
        {
            foreach (var resolution in proposal.Transactional?.Resolutions ?? [])
                _waiters.TakeFor(resolution.Transaction, woken);
        }

        return woken;
    }

    /// <summary>Wakes the requests that wait for decisions which have just arrived. Call it without the gate.</summary>
    public void WakeFor(Resolution[] resolutions)
    {
        Debug.Assert(!_replica.Gate.IsHeldByCurrentThread);
        var woken = new List<TaskCompletionSource>();
        lock (_replica.Gate)
        {
            foreach (var resolution in _waiters.Count > 0 ? resolutions : [])
                _waiters.TakeFor(resolution.Transaction, woken);
        }

        Wake(woken);
    }

    /// <summary>Wakes all waiting requests, because the decision may never come.</summary>
    public void WakeAll()
    {
        Debug.Assert(!_replica.Gate.IsHeldByCurrentThread);
        var woken = new List<TaskCompletionSource>();
        lock (_replica.Gate)
            _waiters.TakeAll(woken);
        Wake(woken);
    }

    /// <summary>Must be called without the gate.</summary>
    public static void Wake(List<TaskCompletionSource> woken)
    {
        foreach (var waiter in woken)
            waiter.TrySetResult();
    }

    /// <summary>
    /// Passes all unfinished transactions to recovery when a leader begins, because their coordinators may have waited
    /// for the previous leader.
    /// </summary>
    public void RecoverAll()
    {
        PreparedTransaction[] prepared;
        lock (_replica.Gate)
            prepared = [.. State.Prepared.ByAge];
        Recover(prepared);
        FinishAll();
    }

    /// <summary>Sends all unsettled commits to their other ranges again.</summary>
    public void FinishAll() => Finish(Timestamp.Max);

    /// <summary>Ends requests that have waited long enough, and passes overdue transactions to recovery.</summary>
    public void Tick()
    {
        TickPrepared();
        var now = _time.GetTimestamp();
        lock (_replica.Gate)
        {
            if (
                leadership.Refusal is not null
                || State.Unsettled.Count == 0
                || _time.GetElapsedTime(_lookedAtUnsettled, now) < SettleInterval
            )
                return;
            _lookedAtUnsettled = now;
        }

        Finish(_replica.Clock.Now().Add(-SettleTimeout));
    }

    private void TickPrepared()
    {
        List<TaskCompletionSource> expired = [];
        List<PreparedTransaction> overdue = [];
        lock (_replica.Gate)
        {
            if (leadership.Refusal is not null || (State.Prepared.Count == 0 && _waiters.Count == 0))
                return;
            var now = _time.GetTimestamp();
            _waiters.TakeExpired(now, expired);
            foreach (
                var cutOff in _waiters
                    .Transactions.Where(id =>
                        State.Prepared.Find(id) is { } prepared && UnreachableRegionOf(prepared) is not null
                    )
                    .ToList()
            )
                _waiters.TakeFor(cutOff, expired);
            if (_time.GetElapsedTime(_lookedAtPrepared, now) >= RecoveryInterval)
            {
                _lookedAtPrepared = now;
                var old = _replica.Clock.Now().Add(-AgeOfRecovery);
                var waitedSince = now - (long)(WaitBeforeRecovery.TotalSeconds * _time.TimestampFrequency);
                overdue.AddRange(
                    State.Prepared.ByAge.Where(prepared =>
                        prepared.Prepared <= old || _waiters.IsWaitedForSince(prepared.Id, waitedSince)
                    )
                );
            }
        }

        Wake(expired);
        Recover(overdue);
    }

    private string? UnreachableRegionOf(PreparedTransaction transaction) =>
        leadership.Options.Recovery.UnreachableRegionOf(transaction.Participants[0]);

    private void Recover(IEnumerable<PreparedTransaction> transactions)
    {
        foreach (var transaction in transactions)
            leadership.Options.Recovery.Recover(
                transaction.Id,
                transaction.Participants,
                transaction.Deadline,
                transaction.Prepared
            );
    }

    /// <param name="upTo">The latest commit timestamp to include.</param>
    private void Finish(Timestamp upTo)
    {
        List<UnsettledCommit> commits;
        lock (_replica.Gate)
            commits = [.. State.Unsettled.ByAge.TakeWhile(commit => commit.Commit <= upTo).Take(MaxFinishedAtOnce)];
        foreach (var commit in commits)
            leadership.Options.Recovery.Finish(
                new Resolution(commit.Transaction, commit.Commit),
                commit.Others,
                leadership.Range
            );
    }
}
