using System.Diagnostics;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// A range's part in transactions. It prepares, commits transactions that need only this range, and decides as the
/// anchor for those that are prepared in other ranges. See docs/protocols/transactions.md for the steps.
/// <para>
/// Invariants: an intent or lock is in the log before any other node learns of it, and remains until its decision is
/// applied. Prepare and commit timestamps are above the transaction's snapshot, above every snapshot that was read
/// here, and above every decision that was applied here. A decided or expired transaction never prepares or commits.
/// After a failure with an unknown outcome, the same request returns the true outcome.
/// </para>
/// It has no state of its own. Applied records are in the replica's state, proposals in the proposal queue, and waiting
/// requests in <see cref="UnfinishedTransactions"/>. The async methods may be called on any thread, without the
/// replica's gate. All others require it.
/// </summary>
internal sealed class TransactionParticipant(
    Leadership leadership,
    ProposalQueue proposals,
    RequestChecks checks,
    UnfinishedTransactions unfinished,
    TransactionDecisions decisions,
    IdempotencyRoom room
)
{
    private static readonly PrepareResult NotEvaluated = new();

    private readonly RangeReplica _replica = leadership.Replica;
    private readonly TransactionsAhead _ahead = proposals.Ahead;
    private readonly TransactionConflicts _conflicts = new(leadership.Replica, proposals);
    private readonly TransactEvaluation _evaluation = new(leadership.Descriptor, leadership.Options.Partitioning);

    /// <summary>Whether any transaction is prepared or proposed to be.</summary>
    public bool HasPrepared => _conflicts.HasPrepared;

    private TransactionState State
    {
        get
        {
            Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
            return _replica.Transactions;
        }
    }

    /// <summary>
    /// Whether the limit of prepared transactions is reached. Further ones are refused until some are decided.
    /// </summary>
    private bool IsFull =>
        State.Prepared.Count + _ahead.Prepared.Count >= _replica.Options.Capacity.Prepared
        || State.Prepared.Bytes + _ahead.Prepared.Bytes >= _replica.Options.Capacity.PreparedBytes;

    private string BeganBeforeGrowth =>
        $"range {leadership.Range} has taken the keys of an empty range since the transaction began; try again";

    private Failure KeyspaceIsBeingDeleted =>
        Failure.NotApplied(ErrorCode.KeyspaceNotFound, $"the keyspace of range {leadership.Range} is being deleted");

    /// <summary>See <see cref="IKeyRange.PrepareAsync"/>.</summary>
    public ValueTask<PrepareResult> PrepareAsync(RangePrepare request)
    {
        lock (_replica.Gate)
        {
            leadership.Requests.Count(KeyOf(request.Work));
            if (checks.Check(request) is { } refused)
                return new(PrepareResult.Failed(refused));
        }

        var rule = new WaitDie(request.Work, leadership, _ahead, _conflicts, unfinished)
        {
            HasNothingToLose = request is { Work.Part: not null, Participants.Length: 2 },
        };
        return leadership.RunAsync(timeout => Prepare(request, rule, timeout), () => QueriesOf(request.Work));
    }

    /// <summary>See <see cref="IKeyRange.CommitAsync"/>.</summary>
    public ValueTask<RangeCommitResult> CommitAsync(RangeCommit request)
    {
        lock (_replica.Gate)
        {
            leadership.Requests.Count(KeyOf(request.Work));
            if (checks.Check(request) is { } refused)
                return new(RangeCommitResult.Failed(refused));
        }

        var rule = new WaitDie(request.Work, leadership, _ahead, _conflicts, unfinished);
        return leadership.RunAsync(timeout => Commit(request, rule, timeout), () => QueriesOf(request.Work));
    }

    /// <summary>
    /// See <see cref="IKeyRange.TransactAsync"/>. Evaluated against the newest state in the order of the log, including
    /// proposals, like conditional writes. So several transactions on one key can be in one batch. An answer waits for
    /// the proposals on which it depends.
    /// </summary>
    public ValueTask<TransactResult> TransactAsync(RangeTransact request)
    {
        lock (_replica.Gate)
        {
            leadership.Requests.Count(
                request.Request is { Writes: [var write, ..] } ? write.Write.Key
                : request.Request is { Reads: [var read, ..] } ? read.Start
                : default
            );
            if (checks.Check(request) is { } refused)
                return new(TransactResult.Failed(refused));
            if (
                !HasPrepared
                && !_replica.HasRuns
                && leadership.Log!.HasLease
                && Transact(request, long.MaxValue) is { Blocked: null } attempted
            )
                return attempted.Answer;
        }

        return leadership.RunAsync(
            timeout => Transact(request, timeout),
            () => _evaluation.Queries(request.Request, _replica.Clock.Last)
        );
    }

    /// <summary>
    /// Returns the stored answer of a repeated write, or an intent or lock for which a plain write must wait. Null if
    /// the write can be evaluated.
    /// </summary>
    public Attempted<WriteResult>? FindObstacle(RangeWrite request, long timeout)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (FindStamp(request.Idempotency, TransactionId.None, timeout) is { } stamp)
        {
            var repeated = new WriteResult { IsRepeated = true, ServedBy = leadership.ServedBy };
            return stamp.To(record =>
                record.IsAnswerDropped
                    ? WriteResult.Failed(RepeatedAnswers.Dropped(record))
                    : repeated with
                    {
                        Version = record.Version,
                        Existed = record.Existed,
                        Answer = record.Answer,
                    }
            );
        }

        if (FindHolder(request.Writes) is { } holder)
            return unfinished.WaitFor<WriteResult>(holder, timeout);
        return null;
    }

    /// <summary>Returns a transaction whose intent or lock the writes must wait for; null for none.</summary>
    public PreparedTransaction? FindHolder(CommitWrites writes) =>
        HasPrepared ? _conflicts.FindHolder(TransactionConflicts.KeysToWaitFor(writes), [], []) : null;

    /// <summary>Proposes a commit that can be found again by its transaction, its idempotency key, or both.</summary>
    public ValueTask<WriteResult> ProposeCommit(
        CommitCodec.Head head,
        CommitWrites writes,
        Timestamp commit,
        WriteResult result,
        bool mayUseReserve = false
    )
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (leadership.CheckMemory(writes) is { } noMemory)
            return new(WriteResult.Failed(noMemory));
        head = head with { Terms = room.TermsOf(head.Stamp) };
        if (room.CheckCapacity(head.Terms) is { } full)
            return new(WriteResult.Failed(full));
        var payload = proposals.NewPayload();
        CommitCodec.Encode(head, writes, commit, payload);
        var record = new TransactionalRecord(RangeRecordType.Commit, proposals.TakePayload(), head.Transaction)
        {
            IdempotencyKey = head.Stamp?.Key,
            IsForOthers = head.Others.Length > 0,
        };
        if (
            proposals.Propose(
                record.Type,
                commit,
                record.Payload,
                writes,
                result,
                transactional: record,
                mayUseReserve: mayUseReserve
            )
            is not { } proposal
        )
            return new(WriteResult.Failed(proposals.RefusalReason()));
        _ahead.AddCommit(head, proposal);
        return new(proposal.Task);
    }

    private IEnumerable<LayerQuery> QueriesOf(TransactionWork work) =>
        TransactionConflicts
            .Queries(work)
            .Concat(work.Part is { } part ? _evaluation.Queries(part.Request, _replica.Clock.Last) : []);

    /// <summary>
    /// A part that is evaluated here has no snapshot to defend. But if the range may have forgotten its commit, only
    /// its own versions keep a repeated request from committing twice.
    /// </summary>
    private Failure? FindChanged(TransactionWork work) =>
        work.Part is null || State.Commits.MayHaveForgotten(work.Transaction)
            ? FindUnknownPast(work) ?? _conflicts.FindChanged(work)
            : null;

    /// <summary>
    /// Returns a conflict if the range cannot tell whether the written keys are unchanged since a timestamp below the
    /// snapshot. A deletion of that time may have left no tombstone.
    /// </summary>
    private Failure? FindUnknownPast(TransactionWork work)
    {
        var since = work.UnchangedSince;
        if (since.IsZero)
            return null;
        var keys = work.Writes.Select(write => write.Key);
        return _replica.Store.CanReadAt(since) && TakenKeys.CheckPast(leadership.Descriptor, keys, [], since) is null
            ? null
            : TransactionConflicts.Refuse(
                ConflictReason.Changed,
                $"range {leadership.Range} no longer knows whether the written keys have changed since {since}",
                keys
            );
    }

    private static ReadOnlyMemory<byte> KeyOf(TransactionWork work) =>
        work.Writes is [var write, ..] ? write.Key
        : work.ReadKeys is [var read, ..] ? read
        : default;

    private Attempted<PrepareResult> Prepare(RangePrepare request, WaitDie rule, long timeout)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        var (work, evaluated) = (request.Work, NotEvaluated);
        if (_ahead.FindPrepare(work.Transaction) is { } pending)
            return Prepared(new(proposals.Repeat(pending, new WriteResult { Version = pending.Timestamp })));
        if (State.Prepared.Find(work.Transaction) is { } prepared)
            return new PrepareResult { PrepareTimestamp = prepared.Prepared };
        var isDecided =
            State.Decisions.Find(work.Transaction) is not null || _ahead.FindResolve(work.Transaction) is not null;
        if (isDecided && !TransactionFaults.LatePrepare)
            return PrepareResult.Failed(
                Failure.NotApplied(ErrorCode.TransactionExpired, $"transaction {work.Transaction} is already decided")
            );
        if (decisions.CheckNotForgotten(work.Transaction) is { } forgotten)
            return PrepareResult.Failed(forgotten);
        if (decisions.IsClosed)
            return PrepareResult.Failed(KeyspaceIsBeingDeleted);
        if (leadership.IsSplitting)
            return PrepareResult.Failed(
                RangeFailures.TryAgain(ErrorCode.Unavailable, $"range {leadership.Range} is being split or merged")
            );
        if (IsFull)
            return PrepareResult.Failed(
                RangeFailures.TryAgain(
                    ErrorCode.Overloaded,
                    $"range {leadership.Range} has too many prepared transactions"
                )
            );
        if (FindStamp(work.Idempotency, work.Transaction, timeout) is { } stamp)
            return stamp.To(record => new PrepareResult { Repeated = record });
        if (_conflicts.FindHolder(work) is not null)
            return rule.Meet<PrepareResult>(timeout);
        if ((AdvanceToSnapshot(work) ?? FindChanged(work)) is { } refused)
            return PrepareResult.Failed(refused);
        var at = _replica.Clock.Now();
        if (NotAfter.Check(at, work.Idempotency) is { } untimely)
            return PrepareResult.Failed(untimely);
        if (UniqueAdmission.Check(leadership.Options, work.Writes) is { } unbound)
            return PrepareResult.Failed(unbound);
        if (work.Part is not null)
        {
            var state = new NewestState(_replica.Store, proposals.Overlay, at);
            if (_evaluation.EvaluatePart(ref work, state, others: null) is not { } found)
                return PrepareResult.Failed(Findings.NeedsSnapshot);
            evaluated = new() { Found = found, ExpiresAt = state.EarliestExpiry };
        }

        if ((CheckDeadline(work.Deadline, at) ?? TransactionConflicts.FindExpired(work, at)) is { } late)
            return PrepareResult.Failed(late);
        if (FindMismatch(work.Writes, at) is var (mismatch, isProposed))
            return Prepared(proposals.Answer(mismatch, isProposed));
        if (leadership.CheckMemory(work.Writes) is { } noMemory)
            return PrepareResult.Failed(noMemory);

        var terms = room.TermsOf(work.Idempotency);
        if (room.CheckCapacity(terms) is { } full)
            return PrepareResult.Failed(full);
        var existed = work.Writes.Length > 0 && proposals.FindNewest(work.Writes[0].Key, at).Exists;
        var transaction = PreparedTransaction.Of(work, request.Participants, at, existed, terms);
        var payload = proposals.NewPayload();
        PrepareCodec.Encode(transaction, payload);
        var record = new TransactionalRecord(RangeRecordType.Prepare, proposals.TakePayload(), work.Transaction);
        if (
            proposals.Propose(
                record.Type,
                at,
                record.Payload,
                null,
                new WriteResult { Version = at },
                transactional: record
            )
            is not { } proposal
        )
            return PrepareResult.Failed(proposals.RefusalReason());
        _ahead.AddPrepare(transaction, proposal);
        return Prepared(new(proposal.Task));

        Attempted<PrepareResult> Prepared(ValueTask<WriteResult> logged) =>
            Attempted<PrepareResult>.Once(
                logged,
                failure => PrepareResult.Failed(WithTransaction(failure, work.Transaction)),
                result => evaluated with { PrepareTimestamp = result.Version, HasWaited = rule.HasMet }
            );
    }

    /// <summary>
    /// Commits. If the transaction is prepared in other ranges, it follows the wait-die rule; otherwise it can wait for
    /// any transaction.
    /// </summary>
    private Attempted<RangeCommitResult> Commit(RangeCommit request, WaitDie rule, long timeout)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        var work = request.Work;
        var holdsElsewhere = request.Others.Length > 0;
        TransactResult? found = null;
        if (decisions.TryFindDecided(work.Transaction, out var decided))
            return Committed(new(decided));
        if (decisions.CheckNotForgotten(work.Transaction) is { } forgotten)
            return RangeCommitResult.Failed(
                State.Commits.MayHaveForgotten(work.Transaction)
                    ? TransactionDecisions.Forgotten(work.Transaction)
                    : forgotten
            );
        // The stamp of a forgotten commit would pass for that of another transaction.
        if (
            work.Idempotency is not null
            && State.Commits.MayHaveForgotten(work.Transaction)
            && _conflicts.FindOwn(work) is { } stamped
        )
            return new RangeCommitResult { CommitTimestamp = stamped };
        if (FindStamp(work.Idempotency, holdsElsewhere ? work.Transaction : TransactionId.None, timeout) is { } stamp)
            return stamp.To(record => new RangeCommitResult { CommitTimestamp = record.Version, Repeated = record });

        // IdempotencyLookup only asks for the stamp, so no key may stand in its way.
        if (work is { Writes: [], Idempotency: not null })
            return Committed(proposals.Answer(ProposalQueue.Done, dependsOnProposal: false));
        if (CheckDeadline(work.Deadline, _replica.Clock.Now()) is { } over)
            return Committed(TooLate(work, over));
        if (decisions.IsClosed)
            return _conflicts.FindOwn(work) is { } before
                ? new RangeCommitResult { CommitTimestamp = before }
                : RangeCommitResult.Failed(KeyspaceIsBeingDeleted);
        if (_conflicts.FindHolder(work) is { } holder)
        {
            return holdsElsewhere && !TransactionFaults.AnchorWaits
                ? rule.Meet<RangeCommitResult>(timeout)
                : unfinished.WaitFor<RangeCommitResult>(holder, timeout);
        }

        if ((AdvanceToSnapshot(work) ?? (holdsElsewhere ? CheckCanDecide(request) : null)) is { } below)
            return RangeCommitResult.Failed(below);
        if (FindChanged(work) is { } changed)
            return _conflicts.FindOwn(work) is { } own
                ? new RangeCommitResult { CommitTimestamp = own }
                : RangeCommitResult.Failed(changed);
        var at = _replica.Clock.Now();
        if (CheckDeadline(work.Deadline, at) is { } late)
            return Committed(TooLate(work, late));
        if (NotAfter.Check(at, work.Idempotency) is { } untimely)
            return RangeCommitResult.Failed(untimely);
        if (UniqueAdmission.Check(leadership.Options, CommitWrites.Of(work)) is { } unbound)
            return RangeCommitResult.Failed(unbound);
        if (leadership.Descriptor.Growth is { } growth && TakenKeys.MayBeAborted(growth, work.Transaction, work.Writes))
            return RangeCommitResult.Failed(TransactionConflicts.Refuse(ConflictReason.Aborted, BeganBeforeGrowth, []));
        if (
            work.Part is not null
            && (found = _evaluation.EvaluatePart(ref work, new(_replica.Store, proposals.Overlay, at), request.Found))
                is null
        )
            return RangeCommitResult.Failed(Findings.NeedsSnapshot);
        if (TransactionConflicts.FindExpired(work, at) is { } expired)
            return RangeCommitResult.Failed(expired);
        if (!request.Before.IsZero && at >= request.Before)
        {
            return RangeCommitResult.Failed(
                TransactionConflicts.Refuse(
                    ConflictReason.Changed,
                    "a key in another range has expired, and this transaction depends on its value",
                    []
                )
            );
        }

        if (FindMismatch(work.Writes, at) is var (mismatch, isProposed))
            return Committed(proposals.Answer(mismatch, isProposed));
        var result = new WriteResult { Version = at };
        if (work.Writes.Length == 0)
            return Committed(proposals.Answer(result, dependsOnProposal: proposals.HasRecords));
        var existed = proposals.FindNewest(work.Writes[0].Key, at).Exists;
        return Committed(
            ProposeCommit(
                new(work.Transaction, work.Deadline, work.Idempotency, existed, request.Others),
                CommitWrites.Of(work),
                at,
                result
            )
        );

        Attempted<RangeCommitResult> Committed(ValueTask<WriteResult> logged) =>
            Attempted<RangeCommitResult>.Once(
                logged,
                failure => RangeCommitResult.Failed(WithTransaction(failure, work.Transaction)),
                done => new RangeCommitResult { CommitTimestamp = done.Version, Found = found }
            );
    }

    /// <summary>One attempt of a request that has passed the checks.</summary>
    public Attempted<TransactResult> Transact(RangeTransact request, long timeout)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        var transaction = request.Request;

        // A step of a deletion that has found no key still stores its idempotency key.
        var isDeletion = transaction.Deletion is not null;
        var isLogged = isDeletion || transaction.Writes.Count > 0;
        if (isLogged && FindRepeated(request, timeout) is { } repeated)
            return repeated;
        if (decisions.IsClosed)
            return TransactResult.Failed(KeyspaceIsBeingDeleted);
        if (
            HasPrepared
            && _conflicts.FindHolder(
                transaction.Writes is PackedWrites packed
                    ? TransactionConflicts.KeysToWaitFor(packed)
                    : transaction.Writes.Select(write => write.Write.Key),
                transaction
                    .Checks.Select(check => check.Key)
                    .Concat(transaction.Reads.Where(read => !read.IsScan).Select(read => read.Start)),
                transaction
                    .Reads.Where(read => read.IsScan)
                    .Select(read => new RoutingInterval(read.Start.ToArray(), read.End?.ToArray()))
            )
                is { } holder
        )
        {
            return unfinished.WaitFor<TransactResult>(holder, timeout);
        }

        // A range that forgets commits goes by their timestamps, so none may lie before its transaction began.
        if (isLogged && !_replica.Clock.TryReceive(request.Transaction.Began))
        {
            return TransactResult.Failed(
                Failure.NotApplied(
                    ErrorCode.Unavailable,
                    $"the transaction began at {request.Transaction.Began}, too far ahead of this node's clock"
                )
            );
        }

        var at = _replica.Clock.Now();
        if (isLogged && NotAfter.Check(at, transaction.Idempotency) is { } untimely)
            return TransactResult.Failed(untimely);
        var state = new NewestState(_replica.Store, proposals.Overlay, at);
        if (_evaluation.Read(request, state, out var result) is { } failure)
            return TransactResult.Failed(failure);
        if (result.FailedChecks.Count > 0 || !isLogged)
            return Answered(proposals.Answer(ProposalQueue.Done, state.HasSeenProposals));
        if (CheckDeadline(request.Deadline, at) is { } late)
            return TransactResult.Failed(late);
        if (TransactEvaluation.MakeWrites(transaction, state, out var writes, out var increments) is { } impossible)
            return Answered(proposals.Answer(WriteResult.Failed(impossible), state.HasSeenProposals));
        if (UniqueAdmission.Check(leadership.Options, writes) is { } unbound)
            return TransactResult.Failed(unbound);
        if (isDeletion)
            increments = [writes.Count];
        result = result with { Increments = increments, Existed = TransactEvaluation.FindExisted(transaction, state) };
        var stamp = transaction.Idempotency;
        if (stamp is not null)
        {
            if (!TransactAnswer.TryEncode(result, transaction.StoresDetails, out var answer))
            {
                return TransactResult.Failed(
                    RangeFailures.TooLarge(
                        "the response is too large to be stored with the idempotency key; "
                            + $"the limit is {TransactionLimits.MaxIdempotencyAnswerBytes} bytes"
                    )
                );
            }

            stamp = stamp with { Answer = answer };
        }

        return Answered(
            ProposeCommit(
                new(request.Transaction, request.Deadline, stamp, Existed: false) { IsOfInterval = isDeletion },
                writes,
                at,
                new WriteResult { Version = at }
            )
        );

        Attempted<TransactResult> Answered(ValueTask<WriteResult> logged) =>
            Attempted<TransactResult>.Once(
                logged,
                lost => TransactResult.Failed(WithTransaction(lost, request.Transaction)),
                _ => result
            );
    }

    /// <summary>
    /// Returns the answer if the same transaction, or another one for the same request, has already committed.
    /// </summary>
    public Attempted<TransactResult>? FindRepeated(RangeTransact request, long timeout)
    {
        if (FindStamp(request.Request.Idempotency, TransactionId.None, timeout) is { } stamp)
            return stamp.To(record => RepeatedAnswers.OfTransaction(record, request.Transaction));
        if (decisions.TryFindDecided(request.Transaction, out var decided))
            return new(RecallAsync(request, decided), Blocked: null);

        if (State.Commits.MayHaveForgotten(request.Transaction))
            return TransactResult.Failed(TransactionDecisions.Forgotten(request.Transaction));
        if (decisions.CheckNotForgotten(request.Transaction) is { } forgotten)
            return TransactResult.Failed(forgotten);
        if (
            leadership.Descriptor.Growth is { } growth
            && TakenKeys.MayBeAborted(growth, request.Transaction, request.Request.Writes.Select(each => each.Write))
        )
            return TransactResult.Failed(Failure.NotApplied(ErrorCode.TransactionExpired, BeganBeforeGrowth));
        return null;
    }

    /// <summary>Returns the answer of a decided transaction, with its reads if they can be found again.</summary>
    private async ValueTask<TransactResult> RecallAsync(RangeTransact request, Task<WriteResult> decided)
    {
        var done = await decided;
        if (done.Failure is { } failure)
            return TransactResult.Failed(WithTransaction(failure, request.Transaction));
        var bare = new TransactResult
        {
            Committed = true,
            CommitTimestamp = done.Version,
            Transaction = request.Transaction,
        };
        var recalled = await leadership.ReadAsync<TransactResult>(
            _ => _evaluation.Recall(request, _replica.Store, done.Version) ?? bare,
            () =>
                _evaluation
                    .Queries(request.Request, _replica.Clock.Last)
                    .Select(read => read with { UpTo = done.Version.Previous }),
            ifRefused: () => bare
        );
        return recalled.Failure is { } unread
            ? TransactResult.Failed(
                WithTransaction(Failure.Unknown(ErrorCode.OutcomeUnknown, unread.Detail), request.Transaction)
            )
            : recalled;
    }

    /// <summary>
    /// Raises the clock above the transaction's snapshot, and returns why the snapshot cannot be used, or null.
    /// </summary>
    private Failure? AdvanceToSnapshot(TransactionWork work)
    {
        if (!TransactionFaults.BelowReadTimestamp && !_replica.Clock.TryReceive(work.ReadTimestamp))
            return RangeFailures.Invalid($"{work.ReadTimestamp} is too far ahead of this node's clock");
        if (!_replica.Store.CanReadAt(work.ReadTimestamp))
            return RangeFailures.TooOld(work.ReadTimestamp, _replica.Store);
        return work.ReadTimestamp < leadership.Descriptor.Growth?.EmptyFrom
            ? TakenKeys.CheckPast(
                leadership.Descriptor,
                work.Writes.Select(write => write.Key).Concat(work.ReadKeys),
                work.ReadIntervals,
                work.ReadTimestamp
            )
            : null;
    }

    /// <summary>
    /// Returns why this range cannot decide for others now; null if it can. Raises the clock above their prepare
    /// timestamps.
    /// </summary>
    private Failure? CheckCanDecide(RangeCommit request)
    {
        if (State.Unsettled.Count + _ahead.Unsettled >= _replica.Options.Capacity.Unsettled)
        {
            return RangeFailures.TryAgain(
                ErrorCode.Overloaded,
                $"range {leadership.Range} has too many commits that other ranges have not confirmed yet"
            );
        }

        return TransactionFaults.AnchorBelowPrepares || _replica.Clock.TryReceive(request.After)
            ? null
            : Failure.NotApplied(
                ErrorCode.Unavailable,
                $"the prepare timestamp {request.After} of another range is too far ahead of this node's clock"
            );
    }

    private static Failure? CheckDeadline(Timestamp deadline, Timestamp at) =>
        at <= deadline || TransactionFaults.NoDeadline
            ? null
            : Failure.NotApplied(
                ErrorCode.TransactionExpired,
                $"the transaction's deadline {deadline} has passed; it is {at} now"
            );

    /// <summary>
    /// Answers a commit after its deadline. It certainly did not happen if its outcome would still be stored. It never
    /// will happen once later leaders begin above the deadline, which the answer waits for.
    /// </summary>
    private ValueTask<WriteResult> TooLate(TransactionWork work, Failure late) =>
        _replica.Clock.Last > work.Deadline.Add(TransactionLimits.RetryWindow)
        || State.Commits.MayHaveForgotten(work.Transaction)
            ? new(WriteResult.Failed(TransactionDecisions.Forgotten(work.Transaction)))
            : proposals.Answer(WriteResult.Failed(late), dependsOnProposal: false);

    /// <summary>
    /// Returns the refusal of the first write whose condition is false, and whether it depends on a proposal; null if
    /// all conditions are true.
    /// </summary>
    private (WriteResult Refusal, bool IsProposed)? FindMismatch(KeyWrite[] writes, Timestamp at)
    {
        foreach (var write in writes)
        {
            if (
                write.Condition.Kind != ConditionKind.None
                && proposals.FindNewest(write.Key, at) is var newest
                && !newest.Meets(write.Condition)
            )
                return (
                    WriteResult.Failed(newest.Mismatch() with { Keys = [new ConflictKey("", write.Key)] }),
                    newest.IsProposed
                );
        }

        return null;
    }

    /// <summary>
    /// Adds the transaction's id only if the outcome is unknown, because only then can the client ask for it.
    /// </summary>
    private static Failure WithTransaction(Failure failure, TransactionId transaction) =>
        failure.Outcome == Outcome.Unknown ? failure with { Transaction = transaction } : failure;

    /// <summary>
    /// Looks for an earlier request with the same idempotency key: stored, proposed, or prepared by an undecided
    /// transaction. Null if there is none.
    /// </summary>
    /// <param name="stamp">The request's stamp; null for none.</param>
    /// <param name="own">
    /// The transaction that asks. If it is prepared elsewhere, it waits only for younger ones; none if it can wait for
    /// any transaction.
    /// </param>
    /// <param name="timeout">The end of the waiting.</param>
    private IdempotencyStatus? FindStamp(IdempotencyStamp? stamp, TransactionId own, long timeout) =>
        stamp is null
            ? null
            : FindStamp(stamp, stamp.Key, own, timeout)
                ?? (stamp.OtherKey is { } other ? FindStamp(stamp, other, own, timeout) : null);

    private IdempotencyStatus? FindStamp(IdempotencyStamp stamp, string key, TransactionId own, long timeout)
    {
        if (State.FindResult(key) is { } stored)
            return stored.RequestHash == stamp.RequestHash ? new(stored.Record, null, null, null) : OtherRequest();
        if (_ahead.FindStamp(key) is var (head, proposal))
        {
            return IsSame(head.Stamp!)
                ? new(
                    new IdempotencyRecord(proposal.Timestamp, head.Existed, head.Stamp!.Answer),
                    proposals.Repeat(proposal, ProposalQueue.Done),
                    null,
                    null
                )
                : OtherRequest();
        }

        if ((State.Prepared.FindStamp(key) ?? _ahead.Prepared.FindStamp(key)) is not { } holder)
            return null;

        // The refusal of the holder's request waits too. Each attempt prepares anew, so another one would not help.
        if (!IsSame(holder.Idempotency!) && stamp.RequestHash != RefusalCodec.HashOf(holder.Idempotency!.RequestHash))
            return OtherRequest();
        if ((!own.IsNone && holder.Id < own) || leadership.IsOver(timeout))
            return Refused(
                unfinished.CheckReachable(holder)
                    ?? RangeFailures.TryAgain(
                        ErrorCode.IdempotencyInProgress,
                        "the same request is still being processed"
                    )
            );
        return unfinished.BeginWait(holder, timeout, out var resolved) is { } inTheWay
            ? Refused(inTheWay)
            : new(null, null, null, resolved);

        bool IsSame(IdempotencyStamp before) => before.RequestHash == stamp.RequestHash;

        IdempotencyStatus OtherRequest() =>
            Refused(
                Failure.NotApplied(
                    ErrorCode.IdempotencyMismatch,
                    $"the idempotency key '{stamp.Key}' has already been used for another request"
                )
            );

        static IdempotencyStatus Refused(Failure failure) => new(null, null, failure, null);
    }

    /// <summary>
    /// What is known for an idempotency key: a result, which may still be proposed; a failure; or a transaction to wait
    /// for.
    /// </summary>
    private readonly record struct IdempotencyStatus(
        IdempotencyRecord? Result,
        Task<WriteResult>? Storing,
        Failure? Failure,
        Task? Blocked
    )
    {
        public Attempted<T> To<T>(Func<IdempotencyRecord, T> repeated)
            where T : IFailable<T>
        {
            if (Failure is { } failure)
                return T.Failed(failure);
            if (Result is not { } result)
                return Attempted<T>.After(Blocked!);
            return Storing is { } storing
                ? Attempted<T>.Once(new(storing), T.Failed, _ => repeated(result))
                : repeated(result);
        }
    }
}
