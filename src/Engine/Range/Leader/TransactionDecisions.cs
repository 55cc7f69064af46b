using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// The outcomes of transactions in one range. It applies the decisions of others, answers for those that the range made
/// as an anchor, and aborts transactions whose coordinator is lost.
/// <para>
/// Invariant: every leader of the range knows the commits that the range decided for others, until all of them have
/// confirmed. So if a prepared transaction is unknown here, it has not committed; once its abort is in the log, it
/// never will. After a failure with an unknown outcome, the same request returns the true outcome.
/// </para>
/// Public members may be called on any thread, without the replica's gate. All others require it.
/// </summary>
internal sealed class TransactionDecisions
{
    /// <summary>How long the deletion of a keyspace waits for the last commits to be confirmed.</summary>
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(3);

    /// <summary>How often it checks them.</summary>
    private static readonly TimeSpan ClosePause = TimeSpan.FromMilliseconds(100);

    private readonly Leadership _leadership;
    private readonly ProposalQueue _proposals;
    private readonly UnfinishedTransactions _unfinished;
    private readonly RangeReplica _replica;
    private readonly TransactionsAhead _ahead;

    internal TransactionDecisions(Leadership leadership, ProposalQueue proposals, UnfinishedTransactions unfinished)
    {
        _leadership = leadership;
        _proposals = proposals;
        _unfinished = unfinished;
        _replica = leadership.Replica;
        _ahead = proposals.Ahead;
    }

    /// <summary>The number of prepared transactions without a decision.</summary>
    public int Undecided
    {
        get
        {
            lock (_replica.Gate)
                return State.Prepared.Count;
        }
    }

    /// <summary>
    /// The number of commits that this range decided for others and that these have not all confirmed.
    /// </summary>
    public int Unsettled
    {
        get
        {
            lock (_replica.Gate)
                return State.Unsettled.Count;
        }
    }

    /// <summary>
    /// Whether the keyspace is being deleted. The range then neither prepares nor commits, so it need not be fenced.
    /// </summary>
    internal bool IsClosed => State.IsClosed || _ahead.FindResolve(TransactionId.None) is not null;

    private TransactionState State
    {
        get
        {
            Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
            return _replica.Transactions;
        }
    }

    /// <summary>See <see cref="IKeyRange.ResolveAsync"/>.</summary>
    public ValueTask<Failure?> ResolveAsync(Resolution[] resolutions)
    {
        if (resolutions.Length > ResolveCodec.MaxDecisions)
            return new(
                RangeFailures.Invalid(
                    $"{resolutions.Length} decisions in one request; the limit is {ResolveCodec.MaxDecisions}"
                )
            );

        // So the records of those who waited share a flush with the decisions.
        ValueTask<Failure?> logged;
        using (SharedWork.Gather())
        {
            logged = _leadership.RunAsync(_ => Resolve(resolutions));
            _unfinished.WakeFor(resolutions);
        }

        return logged;
    }

    /// <summary>See <see cref="IKeyRange.DecideAsync"/>.</summary>
    public ValueTask<RangeDecision> DecideAsync(RangeDecide request)
    {
        return _leadership.RunAsync(_ => Decide(request));
    }

    /// <summary>See <see cref="IKeyRange.CloseAsync"/>.</summary>
    /// <remarks>
    /// The range stays closed under later leaders. After a success, no intent in other ranges depends on this one.
    /// </remarks>
    public async ValueTask<Failure?> CloseAsync()
    {
        if (await _leadership.RunAsync(_ => Close()) is { } failure)
            return failure;
        var time = _leadership.Options.Time;
        var started = time.GetTimestamp();
        _unfinished.FinishAll();
        while (Unsettled is > 0 and var left)
        {
            if (time.GetElapsedTime(started) > CloseTimeout)
            {
                return RangeFailures.TryAgain(
                    ErrorCode.Unavailable,
                    $"{left} commits of range {_leadership.Range} are not yet confirmed by all of their ranges"
                );
            }

            await Task.Delay(ClosePause, time);
        }

        return null;
    }

    /// <summary>See <see cref="IKeyRange.FindLastCommitAsync"/>.</summary>
    public ValueTask<RangeDecision> FindLastCommitAsync() =>
        _leadership.RunAsync<RangeDecision>(_ => new RangeDecision { Outcome = State.Commits.FindLastCommit() });

    /// <summary>
    /// Returns the outcome of a transaction in this range. If it is unknown here, the range durably refuses to prepare
    /// or commit it from now on. A prepared transaction waits for its decision. If every range has fenced a
    /// transaction, it can have no effect.
    /// </summary>
    /// <returns>
    /// The outcome; null in it if this range has fenced the transaction. Null if the transaction is prepared here,
    /// because its anchor decides.
    /// </returns>
    public ValueTask<RangeDecision?> FenceAsync(TransactionId transaction) =>
        _leadership.RunAsync(_ => Fence(transaction));

    /// <summary>
    /// Returns the outcome of a transaction, if this range committed it or was told the decision, or if it certainly
    /// will never commit it.
    /// </summary>
    /// <param name="outcome">
    /// The commit timestamp; zero if the transaction aborted; null if this range has not committed it and never will.
    /// </param>
    /// <returns>
    /// Whether this leader knows the answer. A missing outcome proves something only after the transaction's deadline,
    /// by a clock above which later leaders begin. Also, a commit must still be remembered, and none may be pending.
    /// </returns>
    public bool TryFindOutcome(TransactionId transaction, out Timestamp? outcome)
    {
        Timestamp now;
        lock (_replica.Gate)
        {
            outcome = null;
            if (_leadership.Refusal is not null)
                return false;
            outcome = State.FindOutcome(transaction);
            if (outcome is not null)
                return true;
            now = _replica.Clock.Now();
            if (_ahead.FindCommit(transaction) is not null || State.Commits.MayHaveForgotten(transaction))
                return false;
        }

        // This holds after frozen clocks too: a later leader begins above the deadline, and so commits nothing.
        return now > TransactionDeadline.Of(transaction)
            && now <= TransactionDeadline.RememberedUntil(transaction)
            && _leadership.Log is { HasLease: true } log
            && log.IsReadable(now);
    }

    /// <summary>
    /// Returns the known outcome of a transaction that asks to commit here: its commit, which may be pending, or a
    /// refusal because it was aborted. False if it is undecided.
    /// </summary>
    internal bool TryFindDecided(TransactionId transaction, [NotNullWhen(true)] out Task<WriteResult>? decided)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        decided =
            _ahead.FindCommit(transaction) is { } pending
                ? _proposals.Repeat(pending, new WriteResult { Version = pending.Timestamp })
            : State.FindOutcome(transaction) is { IsZero: false } committed
                ? Task.FromResult(new WriteResult { Version = committed })
            : TransactionFaults.LatePrepare ? null
            : State.Decisions.Find(transaction) is not null ? Task.FromResult(Aborted())
            : _ahead.FindResolve(transaction) is not null
                ? _proposals.Answer(Aborted(), dependsOnProposal: true).AsTask()
            : null;
        return decided is not null;

        WriteResult Aborted() =>
            WriteResult.Failed(
                State.Commits.MayHaveForgotten(transaction) && !TransactionFaults.TrustLateAbort
                    ? Forgotten(transaction)
                    : Failure.NotApplied(ErrorCode.TransactionExpired, $"transaction {transaction} was aborted")
            );
    }

    /// <summary>
    /// Returns why a transaction is refused because of its age: its abort may have been removed from memory early. Null
    /// if that is impossible.
    /// </summary>
    internal Failure? CheckNotForgotten(TransactionId transaction) =>
        transaction.Began <= State.Decisions.ForgottenUpTo
            ? Failure.NotApplied(
                ErrorCode.TransactionExpired,
                $"transaction {transaction} began too long ago, "
                    + $"because range {_leadership.Range} no longer stores all decisions from that time"
            )
            : null;

    /// <summary>The transaction may have committed here, but its outcome is no longer stored.</summary>
    internal static Failure Forgotten(TransactionId transaction) =>
        Failure.Unknown(ErrorCode.OutcomeUnknown, $"the outcome of transaction {transaction} is no longer stored") with
        {
            Transaction = transaction,
        };

    /// <summary>
    /// Logs new decisions. A decision about an unknown transaction is logged too, as long as it could still be prepared
    /// or committed here, so that this is then refused. A transaction that committed here is never aborted. Notices
    /// about settled commits are logged once.
    /// </summary>
    private Attempted<Failure?> Resolve(Resolution[] resolutions)
    {
        var unlogged = new List<Resolution>();
        Proposal? pending = null;
        var now = _replica.Clock.Now();
        foreach (var resolution in resolutions)
        {
            if (!resolution.IsSettled && CheckResolution(resolution) is { } impossible)
                return impossible;
            if (
                (_ahead.FindResolve(resolution.Transaction) ?? _ahead.FindCommit(resolution.Transaction)) is
                { } deciding
            )
                pending = pending is null || deciding.Lsn > pending.Lsn ? deciding : pending;
            else if (
                resolution.IsSettled
                    ? State.Unsettled.Find(resolution.Transaction) is not null
                    : IsNew(resolution.Transaction, now)
            )
                unlogged.Add(resolution);
        }

        // A new proposal comes after all pending ones, so waiting for one record is enough.
        return LogFailure(
            unlogged.Count > 0 ? Propose([.. unlogged.DistinctBy(resolution => resolution.Transaction)])
            : pending is not null ? new(_proposals.Repeat(pending, ProposalQueue.Done))
            : _proposals.Answer(ProposalQueue.Done, dependsOnProposal: false)
        );
    }

    private Attempted<RangeDecision> Decide(RangeDecide request)
    {
        var transaction = request.Transaction;
        if (!TransactionFaults.ForgetDecision)
        {
            if (_ahead.FindCommit(transaction) is { } committing)
                return Decided(new(_proposals.Repeat(committing, ProposalQueue.Done)), committing.Timestamp);
            if (State.FindCommit(transaction) is { } committed)
                return new RangeDecision { Outcome = committed };
        }

        if (_ahead.FindResolve(transaction) is { } resolving)
            return _proposals.After(resolving, RangeDecision.Failed);

        // The outcome of a settled commit may no longer be stored. If the transaction is still prepared somewhere, its
        // commit is not settled and therefore known.
        if (
            !request.IsPrepared
            && State.Commits.MayHaveForgotten(transaction)
            && State.FindDecision(transaction) is null
        )
            return RangeDecision.Failed(Forgotten(transaction));
        if (State.Decisions.Find(transaction) is { } decision)
            return new RangeDecision { Outcome = decision == Resolution.Fence ? Timestamp.Zero : decision };
        var now = _replica.Clock.Now();
        if (now > request.Deadline && !TransactionFaults.NoDeadline)
        {
            return !request.IsPrepared && now > request.Deadline.Add(TransactionLimits.RetryWindow)
                ? RangeDecision.Failed(Forgotten(transaction))
                : Decided(_proposals.Answer(ProposalQueue.Done, dependsOnProposal: false), Timestamp.Zero);
        }

        if (!request.Aborts)
            return new RangeDecision();
        return MayStillPrepare(transaction, now)
            ? Decided(Propose([new Resolution(transaction, Timestamp.Zero)]), Timestamp.Zero)
            : RangeDecision.Failed(
                RangeFailures.Invalid(
                    $"transaction {transaction} cannot be decided, because it is over or has not begun"
                )
            );

        static Attempted<RangeDecision> Decided(ValueTask<WriteResult> logged, Timestamp outcome) =>
            Attempted<RangeDecision>.Once(logged, RangeDecision.Failed, _ => new RangeDecision { Outcome = outcome });
    }

    private Attempted<RangeDecision?> Fence(TransactionId transaction)
    {
        if (_ahead.FindCommit(transaction) is { } committing)
            return Fenced(
                new(_proposals.Repeat(committing, ProposalQueue.Done)),
                new RangeDecision { Outcome = committing.Timestamp }
            );
        if (State.FindCommit(transaction) is { } committed)
            return new RangeDecision { Outcome = committed };
        if (FindPrepared(transaction) is not null)
            return (RangeDecision?)null;
        if (_ahead.FindResolve(transaction) is { } resolving)
            return _proposals.After<RangeDecision?>(resolving, RangeDecision.Failed);
        if (State.FindDecision(transaction) is { } decision)
            return new RangeDecision { Outcome = decision == Resolution.Fence ? null : decision };
        if (State.Commits.MayHaveForgotten(transaction))
            return RangeDecision.Failed(Forgotten(transaction));
        if (State.Decisions.Find(transaction) is not null)
            return new RangeDecision(); // a doubtful abort refuses it like a fence
        return MayStillPrepare(transaction, _replica.Clock.Now())
            ? Fenced(Propose([new Resolution(transaction, Resolution.Fence)]), new RangeDecision())
            : RangeDecision.Failed(
                RangeFailures.Invalid(
                    $"transaction {transaction} cannot be fenced, because it is over or has not begun"
                )
            );

        static Attempted<RangeDecision?> Fenced(ValueTask<WriteResult> logged, RangeDecision result) =>
            Attempted<RangeDecision?>.Once(logged, RangeDecision.Failed, _ => result);
    }

    private Attempted<Failure?> Close()
    {
        if (_ahead.FindResolve(TransactionId.None) is { } closing)
            return _proposals.After<Failure?>(closing, failure => failure);

        // The anchors of transactions that are prepared here decide them. A pending commit is applied before the
        // closing record.
        return State.IsClosed ? (Failure?)null : LogFailure(Propose([Resolution.Closed]));
    }

    private static Attempted<Failure?> LogFailure(ValueTask<WriteResult> logged) =>
        Attempted<Failure?>.Once(logged, failure => failure, _ => null);

    private ValueTask<WriteResult> Propose(Resolution[] resolutions)
    {
        // The decisions were made elsewhere, so this range must accept their timestamps even beyond the maximum offset.
        // Transactions that are not prepared here have no versions or locks here, so their timestamps do not matter.
        foreach (var resolution in TransactionFaults.NoRaise ? [] : resolutions)
        {
            if (
                FindPrepared(resolution.Transaction) is not null
                && !_replica.Clock.TryReceive(resolution.CommitTimestamp)
            )
                _replica.Clock.Restore(resolution.CommitTimestamp);
        }

        var payload = _proposals.NewPayload();
        ResolveCodec.Encode(resolutions, payload);
        var record = new TransactionalRecord(RangeRecordType.Resolve, payload.WrittenSpan.ToArray(), TransactionId.None)
        {
            Resolutions = resolutions,
        };
        if (
            _proposals.Propose(
                record.Type,
                _replica.Clock.Now(),
                record.Payload,
                null,
                ProposalQueue.Done,
                transactional: record,
                mayUseReserve: Array.Exists(resolutions, FinishesSomething),
                // On a full disk the record may use the reserve, but not in one batch with a write.
                mayLinger: Array.TrueForAll(resolutions, IsDurableElsewhere) && _leadership.NoRoomReason is null
            )
            is not { } proposal
        )
            return new(WriteResult.Failed(_proposals.RefusalReason()));
        _ahead.AddResolve(resolutions, proposal);
        foreach (var resolution in resolutions)
        {
            if (
                resolution is { IsSettled: false, IsFence: false }
                && State.Prepared.Find(resolution.Transaction) is { } prepared
            )
                _proposals.Free(prepared, resolution.CommitTimestamp);
        }

        return new(proposal.Task);
    }

    /// <summary>
    /// Whether a decision is a commit, which its anchor has already logged and answered, or the notice that a commit is
    /// settled. The sender of an abort or a fence waits for its record.
    /// </summary>
    private static bool IsDurableElsewhere(Resolution resolution) =>
        resolution.IsSettled || resolution.CommitTimestamp > Resolution.Closed.CommitTimestamp;

    /// <summary>
    /// Whether a decision closes the range, or ends a transaction that this range has already logged. The deletion of a
    /// keyspace waits for both, so they may use the reserve of a full disk. No new transaction is logged on a full
    /// disk, so there are only few of them.
    /// </summary>
    private bool FinishesSomething(Resolution resolution) =>
        resolution == Resolution.Closed || resolution.IsSettled || FindPrepared(resolution.Transaction) is not null;

    /// <summary>
    /// Returns why a decision cannot come from a correct coordinator. Logging it would stop every replica or make every
    /// clock wrong.
    /// </summary>
    private Failure? CheckResolution(Resolution resolution)
    {
        var commit = resolution.CommitTimestamp;
        if (
            commit.IsZero
            || FindPrepared(resolution.Transaction) is not { } prepared
            || (commit >= prepared.Prepared && commit <= prepared.Deadline)
        )
            return null;
        return Failure.NotApplied(
            ErrorCode.Internal,
            $"transaction {prepared.Id} prepared at {prepared.Prepared} until {prepared.Deadline} "
                + $"cannot have committed at {commit}"
        );
    }

    private bool IsNew(TransactionId transaction, Timestamp now) =>
        FindPrepared(transaction) is not null
        || (
            (State.FindCommit(transaction) ?? State.Decisions.Find(transaction)) is null
            && MayStillPrepare(transaction, now)
        );

    private PreparedTransaction? FindPrepared(TransactionId transaction) =>
        State.Prepared.Find(transaction) ?? _ahead.Prepared.Find(transaction);

    private bool MayStillPrepare(TransactionId transaction, Timestamp now) =>
        transaction.Began.Add(TransactionMemory.LongestLife) >= now
        && transaction.Began <= now.Add(_replica.Clock.MaxOffset);
}
