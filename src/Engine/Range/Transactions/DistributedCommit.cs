using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// Commits one transaction. One of its ranges, the *anchor*, decides. With a single range, one command checks and
/// writes. With several: (1) All others prepare in parallel, each with its own timestamp. (2) The anchor commits its
/// part, with a higher timestamp; this record is the commit point. (3) The client gets the answer, and the other ranges
/// get the decision. (4) When all have confirmed it, the anchor is told and may forget the commit. (This is the last
/// agent of Gray and Reuter, "Transaction Processing", 7.5.)
/// <para>
/// Only this machine asks the anchor to commit. So before it has asked, every failure is a certain abort. It then tells
/// the participants at once, and the anchor logs the abort only if one of them does not confirm. After it has asked,
/// only the anchor knows the outcome. To abort the transaction then, the anchor must log the abort first; if it had
/// already committed, it returns the commit. The same holds for a transaction with a single range.
/// </para>
/// <para>
/// After a crash before step 2, any node that meets an intent lets the anchor abort. After step 2, any node that asks
/// the anchor finds the commit and continues with step 3, and so does the anchor itself.
/// </para>
/// </summary>
internal sealed class DistributedCommit
{
    /// <summary>
    /// How long an abort waits for its participants before the client gets the answer, so that the client's next
    /// attempt does not meet the remaining intents.
    /// </summary>
    private static readonly TimeSpan AbortTimeout = TimeSpan.FromMilliseconds(500);

    private static readonly Backoff Pauses = new(TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(250));

    /// <summary>The part of the commit's time that the prepares must leave for the decision, or for an abort.</summary>
    private static readonly TimeSpan DecisionMargin = TimeSpan.FromMilliseconds(500);

    /// <summary>The pause between attempts to find out an unknown outcome, after the client has its answer.</summary>
    private static readonly Backoff SettlePause = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1));

    private readonly CoordinatorContext _context;
    private readonly TransactionId _transaction;
    private readonly Timestamp _deadline;
    private readonly CommitParticipant _anchor;
    private readonly CommitParticipant[] _others;
    private readonly RangeId[] _otherRanges;
    private readonly Findings? _findings;

    // The earliest expiry among the values that the other ranges have evaluated; zero for none.
    private Timestamp _expiry;

    /// <param name="context">The node's context.</param>
    /// <param name="participants">The participants. At least one of them writes.</param>
    /// <param name="findings">Gets what the ranges beside the anchor evaluate; null if they evaluate nothing.</param>
    /// <param name="anchor">One of the participants; null for <see cref="UsualAnchor"/>.</param>
    public DistributedCommit(
        CoordinatorContext context,
        TransactionId transaction,
        IReadOnlyList<CommitParticipant> participants,
        Findings? findings,
        CommitParticipant? anchor = null
    )
    {
        _findings = findings;
        (_context, _transaction, _deadline) = (context, transaction, TransactionDeadline.Of(transaction));
        _anchor = anchor ?? UsualAnchor(context, participants);
        _others = [.. participants.Where(participant => participant != _anchor)];
        _otherRanges = [.. _others.Select(other => other.Range)];
    }

    public CommitParticipant Anchor => _anchor;

    /// <summary>Whether others probably wait for its keys. Only then is its commit worth a call of its own.</summary>
    public bool IsAwaited { get; set; }

    /// <summary>Whether a refusal because of its reads gets the <see cref="SnapshotAdvice"/>.</summary>
    public bool AdvisesSnapshot { get; init; }

    public static CommitParticipant UsualAnchor(
        CoordinatorContext context,
        IReadOnlyList<CommitParticipant> participants
    ) =>
        participants
            .Where(participant => participant.Work.Writes.Length > 0)
            .MaxBy(writer =>
                (
                    context.AnchorRank(writer.Range),
                    writer.Work is { Part: not null, Idempotency: not null },
                    writer.Work.Part is { Request.Checks.Count: 0 }, // a check that fails in a prepare needs no record
                    context.IsLedHere(writer.Range)
                )
            )!;

    /// <summary>
    /// Whether nothing was committed because the only range was split, so that the same id may be committed after its
    /// work is divided anew. With several ranges, some of them have been told of an abort.
    /// </summary>
    public bool MayDivideAnew(CommitOutcome outcome) => _others.Length == 0 && IsDividedAnew(outcome.Failure);

    /// <summary>Whether a range refused its part because the range was split after the work was divided.</summary>
    public static bool IsDividedAnew(Failure? failure) =>
        failure is { Code: ErrorCode.TransactionConflict, Conflict: ConflictReason.Split, Outcome: Outcome.NotApplied };

    /// <summary>Commits. Completes when the outcome is certain or the time is up.</summary>
    /// <param name="budget">The time for the commit.</param>
    public async Task<CommitOutcome> RunAsync(TimeBudget budget)
    {
        if (_others.Length == 0)
            return await CommitAsync(Timestamp.Zero, budget);
        if (
            (
                CheckReachable(_anchor.Range)
                ?? _otherRanges.Select(CheckReachable).FirstOrDefault(failure => failure is not null)
            ) is
            { } cutOff
        )
            return CommitOutcome.Aborted(cutOff); // before any range locks a key
        _context.Commits.Add(_transaction);
        try
        {
            return await PrepareAndDecideAsync(budget);
        }
        finally
        {
            _context.Commits.Remove(_transaction);
        }
    }

    /// <summary>
    /// Finds the outcome after the client was told that it is unknown. If the transaction has not committed by now, it
    /// is aborted. It stays unknown if the anchor does not answer for as long as it remembers.
    /// </summary>
    public async Task<CommitOutcome> FindOutcomeAsync()
    {
        while (_context.Clock.Now() <= TransactionDeadline.RememberedUntil(_transaction))
        {
            var outcome = await AbortUnlessCommittedAsync(TransactionLimits.PrepareTimeout);
            if (outcome.Status != TransactionStatus.Unknown)
                return outcome;
            await Task.Delay(SettlePause.After(1, _context.Jitter()), _context.Time);
        }

        return CommitOutcome.Unknown(_transaction);
    }

    /// <summary>
    /// A range that had prepared before does not evaluate again, so the request takes a snapshot instead.
    /// </summary>
    private Failure? TakeFindings(CommitParticipant participant, PrepareResult prepared)
    {
        if (participant.Work.Part is not { } part)
            return null;
        if (prepared.Found is not { } found)
            return Findings.NeedsSnapshot;
        _findings!.Add(part, found);
        if (!prepared.ExpiresAt.IsZero && (_expiry.IsZero || prepared.ExpiresAt < _expiry))
            _expiry = prepared.ExpiresAt;
        return null;
    }

    /// <summary>Aborts the transaction unless it has committed, because the client no longer waits for it.</summary>
    /// <returns>The outcome, which may still be unknown.</returns>
    private async Task<CommitOutcome> AbortUnlessCommittedAsync(TimeSpan timeout)
    {
        var decision = await AbortAsync(isPrepared: false, timeout);
        return decision.Failure is null
            ? await FinishAsync(
                ToOutcome(
                    decision,
                    Failure.NotApplied(
                        ErrorCode.TransactionConflict,
                        $"transaction {_transaction} was not decided in time and is aborted"
                    ) with
                    {
                        Conflict = ConflictReason.Aborted,
                    }
                )
            )
            : CommitOutcome.Unknown(_transaction);
    }

    private async Task<CommitOutcome> PrepareAndDecideAsync(TimeBudget budget)
    {
        var prepared = await PrepareAllAsync(budget);
        if (prepared.Refused is { } refused)
        {
            await AbandonAsync(prepared.MayHoldIntents);
            return refused;
        }

        if (CoordinatorFaults.ResolveBeforeDecision)
            _ = _context.Resolutions.ResolveAsync(new Resolution(_transaction, prepared.Timestamp), _otherRanges);
        var deciding = DecideAsync(prepared.Timestamp, budget);
        return CoordinatorFaults.AckBeforeDecision ? Committed(prepared.Timestamp) : await deciding;
    }

    private Failure? CheckReachable(RangeId range) =>
        _context.UnreachableRegionOf(range) is { } region
            ? Failure.NotApplied(
                ErrorCode.RegionUnreachable,
                $"the transaction needs range {range}, and no node of region {region} responds"
            )
            : null;

    private async Task<CommitOutcome> DecideAsync(Timestamp after, TimeBudget budget) =>
        await FinishAsync(await CommitAsync(after, budget));

    /// <summary>Sends the decision to the ranges that need it.</summary>
    private async Task<CommitOutcome> FinishAsync(CommitOutcome outcome)
    {
        if (_others.Length > 0 && outcome.Status == TransactionStatus.Committed)
        {
            _ = TransactionRecovery.FinishAsync(
                _context.Resolutions,
                new Resolution(_transaction, outcome.CommitTimestamp),
                _otherRanges,
                _anchor.Range
            );
            _context.JointCommits.Count(_anchor, _others);
        }
        else if (outcome.Status == TransactionStatus.Aborted)
        {
            await AbandonAsync(_otherRanges);
        }

        if (outcome.Status == TransactionStatus.Committed && IsAwaited)
            Hurry(_otherRanges);
        return outcome;
    }

    private void Hurry(IEnumerable<RangeId> ranges)
    {
        foreach (var range in ranges)
            _context.Resolutions.Hurry(range);
    }

    /// <summary>
    /// Commits in the anchor, and repeats attempts without an answer. A refusal after such an attempt is not final,
    /// because the earlier attempt may still arrive. So the anchor is then asked to abort, and its answer holds for all
    /// attempts. A refusal because of the deadline is final too. If other ranges have prepared, every refusal is
    /// confirmed in this way, as a precaution against a second delivery after the reason has disappeared. An anchor
    /// that is unavailable or cut off can confirm nothing, so there we rely on Orleans delivering a call at most once.
    /// </summary>
    private async Task<CommitOutcome> CommitAsync(Timestamp after, TimeBudget budget)
    {
        var request = new RangeCommit(_anchor.Work, _otherRanges, after)
        {
            Before = EarliestExpiry(),
            Found = _anchor.Work.Idempotency is null ? null : _findings?.Result,
        };
        var mayHaveHappened = false;
        Failure? refused = null;
        for (var failed = 1; ; failed++)
        {
            var answer = await _context.Ranges.CommitAsync(_anchor.Range, request, budget.Left);
            if (answer.Repeated is { } repeated)
                return CommitOutcome.RepeatedAs(repeated);
            if (answer.Failure is not { } failure)
                return Committed(answer.CommitTimestamp) with { Found = answer.Found };
            var isRefused = failure.Outcome == Outcome.NotApplied;

            // An overloaded anchor has a leader, and most of its bounds do not apply to an abort.
            var isTaken = failure.Code != ErrorCode.Unavailable;
            mayHaveHappened |= !isRefused;
            if (
                isRefused
                && (
                    failure.Code == ErrorCode.TransactionExpired
                    || (!mayHaveHappened && !(isTaken && _others.Length > 0))
                )
            )
                return CommitOutcome.Aborted(Refusal(_anchor, refused ?? failure));
            if (isRefused && isTaken)
            {
                // The anchor logs the abort of this id, so no other range may commit it.
                refused ??= IsDividedAnew(failure) ? failure with { Conflict = ConflictReason.Aborted } : failure;
                var decision = await AbortAsync(isPrepared: false, budget.Left);
                if (decision.Failure is null)
                    return ToOutcome(decision, Refusal(_anchor, refused));
                if (decision.Failure.Code == ErrorCode.RegionUnreachable && failure.Code == ErrorCode.RegionUnreachable)
                    return mayHaveHappened
                        ? CommitOutcome.CutOff(_transaction, decision.Failure)
                        : CommitOutcome.Aborted(Refusal(_anchor, refused));
            }

            if (!await budget.TryPauseAsync(Pauses.After(failed, _context.Jitter())))
                return CommitOutcome.Unknown(_transaction);
        }
    }

    /// <summary>Lets the anchor abort the transaction unless it has committed.</summary>
    private ValueTask<RangeDecision> AbortAsync(bool isPrepared, TimeSpan timeout) =>
        _context.Ranges.DecideAsync(
            _anchor.Range,
            new RangeDecide(_transaction, _deadline, Aborts: true, isPrepared),
            timeout
        );

    private CommitOutcome ToOutcome(RangeDecision decision, Failure whyAborted) =>
        decision.Outcome switch
        {
            null => CommitOutcome.Unknown(_transaction),
            { IsZero: true } => CommitOutcome.Aborted(whyAborted),
            { } committed => Committed(committed),
        };

    private readonly record struct Prepared(CommitOutcome? Refused, Timestamp Timestamp, List<RangeId> MayHoldIntents);

    /// <summary>
    /// Prepares all other ranges. Returns after the first refusal. Ranges that have not answered by then may still
    /// prepare, so they get the abort too.
    /// </summary>
    private async Task<Prepared> PrepareAllAsync(TimeBudget budget)
    {
        RangeId[] participants = [_anchor.Range, .. _otherRanges];
        var time = _context.Budget(budget.Left - (budget.Left / 4 < DecisionMargin ? budget.Left / 4 : DecisionMargin));
        var left = _others.Select(other => PrepareAsync(other, participants, time)).ToList();
        var mayHoldIntents = new List<RangeId>(_otherRanges);
        var highest = Timestamp.Zero;
        CommitOutcome? refused = null;
        while (left.Count > 0 && (refused is null || left.Exists(preparing => preparing.IsCompleted)))
        {
            var preparing = left is [var only] ? only : await Task.WhenAny(left);
            left.Remove(preparing);
            var (participant, answer, mayHold) = await preparing;
            IsAwaited |= answer.HasWaited;
            if (!mayHold)
                mayHoldIntents.Remove(participant.Range);
            if (answer.Repeated is { } repeated)
                refused = CommitOutcome.RepeatedAs(repeated);
            else if ((answer.Failure ?? TakeFindings(participant, answer)) is { } failure)
                refused = Combine(refused, Refusal(participant, failure));
            else if (!CoordinatorFaults.ForgetPrepareTimestamps)
                highest = Timestamp.Later(highest, answer.PrepareTimestamp);
        }

        return new Prepared(refused, highest, mayHoldIntents);
    }

    /// <summary>
    /// Prepares a range. Idempotent, so an attempt without an answer is repeated, perhaps with a new leader.
    /// </summary>
    private async Task<(CommitParticipant Participant, PrepareResult Answer, bool MayHoldIntents)> PrepareAsync(
        CommitParticipant participant,
        RangeId[] participants,
        TimeBudget budget
    )
    {
        var mayHold = false;
        var work = participant.Work;
        for (var failed = 1; ; failed++)
        {
            var answer = await _context.Ranges.PrepareAsync(
                participant.Range,
                new RangePrepare(work, participants),
                budget.Left
            );
            if (answer.Repeated is not null || answer.Failure is null)
                return (participant, answer, MayHoldIntents: mayHold || answer.Repeated is null);
            mayHold |= answer.Failure.Outcome != Outcome.NotApplied;
            if (CoordinatorFaults.AssumePrepared && mayHold)
                return (participant, new PrepareResult { PrepareTimestamp = _context.Clock.Now() }, mayHold);
            if (answer.Failure.Outcome == Outcome.NotApplied)
                return (participant, answer, mayHold);
            if (!await budget.TryPauseAsync(Pauses.After(failed, _context.Jitter())))
                return (participant, PrepareResult.Failed(NotPrepared(participant)), mayHold);
        }
    }

    /// <summary>
    /// Aborts in all ranges that may have prepared. If one of them does not confirm soon, the anchor logs the abort, so
    /// that readers of the remaining intents need not wait until these are old. The answer does not wait for ranges in
    /// unreachable regions.
    /// </summary>
    private async Task AbandonAsync(IReadOnlyList<RangeId> mayHoldIntents)
    {
        if (mayHoldIntents.Count == 0)
            return;
        var abort = new Resolution(_transaction, Timestamp.Zero);
        RangeId[] cutOff = [.. mayHoldIntents.Where(range => _context.UnreachableRegionOf(range) is not null)];
        if (cutOff.Length > 0)
            _ = _context.Resolutions.ResolveAsync(abort, cutOff);
        var resolving = _context.Resolutions.ResolveAsync(abort, [.. mayHoldIntents.Except(cutOff)]);
        Hurry(mayHoldIntents); // the call under way may have only commits, whose record lingers
        if (
            await Task.WhenAny(resolving, Task.Delay(AbortTimeout, _context.Time)) != resolving
            || !await resolving
            || cutOff.Length > 0
        )
            _ = AbortAsync(isPrepared: true, TransactionLimits.PrepareTimeout).AsTask();
    }

    private CommitOutcome Committed(Timestamp at)
    {
        _context.Clock.TryReceive(at);
        return CommitOutcome.Committed(at);
    }

    /// <summary>
    /// Combines two failures. A conflict is more useful to the client than other failures, and a conflict with more
    /// keys more than one with fewer.
    /// </summary>
    private static CommitOutcome Combine(CommitOutcome? known, Failure found) =>
        known switch
        {
            null => CommitOutcome.Aborted(found),
            { Repeated: not null } => known,
            { Failure: { Code: ErrorCode.TransactionConflict } conflict } => found.Code == ErrorCode.TransactionConflict
                ? CommitOutcome.Aborted(conflict with { Keys = [.. conflict.Keys, .. found.Keys] })
                : known,
            _ => found.Code == ErrorCode.TransactionConflict ? CommitOutcome.Aborted(found) : known,
        };

    /// <summary>
    /// Converts a participant's refusal for the client. Its conditions were true in the snapshot, so a condition that
    /// is now false is a conflict. The same applies if another node aborted the transaction because it considered the
    /// coordinator lost: a new attempt may succeed.
    /// </summary>
    private Failure Refusal(CommitParticipant participant, Failure failure)
    {
        if (failure.Code == ErrorCode.TransactionExpired && _others.Length > 0 && _context.Clock.Now() <= _deadline)
            return Failure.NotApplied(
                ErrorCode.TransactionConflict,
                "the commit took too long, and another node aborted the transaction; try again"
            ) with
            {
                Conflict = ConflictReason.Aborted,
            };
        if (AdvisesSnapshot && SnapshotAdvice.IsAboutReads(participant, failure))
            failure = SnapshotAdvice.AddTo(failure);
        if (failure.Code != ErrorCode.VersionMismatch)
            return ConflictKeys.ToUser(failure, participant.Keyspace);
        var conflict = Failure.NotApplied(
            ErrorCode.TransactionConflict,
            "a condition is no longer true: " + failure.Detail
        );
        return ConflictKeys.ToUser(
            conflict with
            {
                Keys = failure.Keys,
                Conflict = ConflictReason.Condition,
            },
            participant.Keyspace
        );
    }

    private static Failure NotPrepared(CommitParticipant participant) =>
        Failure.NotApplied(
            ErrorCode.Unavailable,
            $"range {participant.Range} did not prepare in time, so the transaction is aborted; try again"
        ) with
        {
            RetryAfter = TimeSpan.FromSeconds(1),
        };

    /// <summary>
    /// Returns the earliest expiry among the keys that the other ranges evaluate or change; zero if none expires.
    /// The anchor checks its own keys.
    /// </summary>
    private Timestamp EarliestExpiry()
    {
        var earliest = _expiry;
        foreach (var other in _others)
        {
            foreach (var write in other.Work.Writes)
            {
                if (!write.ExpiresAt.IsZero && (earliest.IsZero || write.ExpiresAt < earliest))
                    earliest = write.ExpiresAt;
            }
        }

        return earliest;
    }
}
