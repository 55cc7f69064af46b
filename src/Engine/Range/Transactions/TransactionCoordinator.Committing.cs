using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;
using GrainDb.Shared;

namespace GrainDb.Engine.Transactions;

/// <summary>Commits a transaction.</summary>
internal sealed partial class TransactionCoordinator
{
    /// <summary>Only the commit uses it.</summary>
    private SagaWrites _sagas = SagaWrites.None;

    /// <summary>
    /// Commits the transaction. A repeated call returns the same answer; if that was unknown, it returns the outcome
    /// once it is known.
    /// </summary>
    /// <param name="idempotency">
    /// The idempotency stamp to store with the effect; null for none. Ignored in a repeated call.
    /// </param>
    /// <param name="timeout">The time for the commit.</param>
    /// <param name="cancellationToken">Ends the waiting. The commit continues.</param>
    public Task<CommitResult> CommitAsync(
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        CommitAsync(
            new CoordinatorCall(Id, CoordinatorVerb.Commit) { Idempotency = idempotency },
            timeout,
            cancellationToken
        );

    /// <summary>The same after some last writes. One that is refused aborts. A repeated call ignores them.</summary>
    internal async Task<CommitResult> CommitAsync(
        CoordinatorCall call,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        ExpireIfDue();
        TaskCompletionSource<CommitResult> commit;
        bool isFirst;
        lock (_gate)
        {
            isFirst = _outcome.Status == TransactionStatus.Active;
            if (_commit is null && !isFirst)
                return CommitResult.Failed(CheckActive()!);
            if (isFirst)
                _outcome = new() { Status = TransactionStatus.Preparing };
            if (_outcome.Status is TransactionStatus.Committed or TransactionStatus.Aborted)
                return _outcome.ToResult();
            commit = _commit ??= new TaskCompletionSource<CommitResult>();
        }

        if (isFirst)
            _ = RunAsync(commit, call, timeout);
        return await AwaitAsync(commit.Task, timeout, cancellationToken);
    }

    private async Task<CommitResult> AwaitAsync(
        Task<CommitResult> commit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await commit.WaitAsync(timeout, _context.Time, cancellationToken);
        }
        catch (TimeoutException)
        {
            return CommitOutcome.Unknown(Id).ToResult();
        }
    }

    /// <summary>An exception here is a bug. The outcome is then unknown.</summary>
    private async Task RunAsync(TaskCompletionSource<CommitResult> commit, CoordinatorCall call, TimeSpan timeout)
    {
        CommitOutcome outcome;
        DistributedCommit? deciding = null;
        try
        {
            var budget = _context.Budget(timeout);
            var refused = await AcceptAllAsync(call.Writes, budget)
                ?? FindClaimed()
                ?? await AcceptSagasAsync(call.Sagas, budget);
            if (refused is not null)
            {
                outcome = CommitOutcome.Aborted(refused);
            }
            else if (_writes.Count == 0)
            {
                outcome = CommitOutcome.Committed(ReadTimestamp);
            }
            else
            {
                var (reads, lost) = await _reads.CloseAsync(
                    Failure.NotApplied(ErrorCode.TransactionExpired, $"transaction {Id} is being committed")
                );
                do
                {
                    var (participants, failure) = lost is null ? await PlanAsync(reads, call, budget) : ([], lost);
                    deciding = failure is null
                        ? new DistributedCommit(_context, Id, participants, findings: null)
                        {
                            IsAwaited = HasClaim || _sagas is not { Writes: [], Records: [] },
                            AdvisesSnapshot = IsInteractive && _validates,
                        }
                        : null;
                    outcome = deciding is null ? CommitOutcome.Aborted(failure!) : await deciding.RunAsync(budget);
                } while (deciding?.MayDivideAnew(outcome) == true && !budget.IsOver);
            }
        }
        catch (Exception)
        {
            Note(CommitOutcome.Unknown(Id));
            commit.SetResult(CommitOutcome.Unknown(Id).ToResult());
            throw;
        }

        outcome = _sagas.HideKeys(outcome);
        Note(outcome);
        commit.SetResult(outcome.ToResult());
        if (outcome.Status == TransactionStatus.Unknown)
        {
            outcome = await deciding!.FindOutcomeAsync();
            Note(outcome);
        }

        if (outcome.Status == TransactionStatus.Committed)
            _sagas.Committed();
    }

    private async ValueTask<Failure?> AcceptSagasAsync(SagaChange[]? changes, TimeBudget budget)
    {
        if (changes is null)
            return null;
        if (_options.ReadOnly)
            return Invalid("the transaction is read-only");
        if (_context.FormSagaWrites is not { } form)
            return Invalid("this node runs no sagas");
        _sagas = await form(changes, (keyspace, key) => ReadForCommitAsync(keyspace, key, budget), budget);
        foreach (var (keyspace, record, _) in _sagas.Records)
        {
            var rules = _context with { MayWriteSystem = true };
            if (await AcceptAsync(keyspace, record, rules, isOfCommit: true, budget.Left, default) is { } refused)
                return refused;
        }

        lock (_gate)
        {
            foreach (var (keyspace, write) in _sagas.Writes)
            {
                if (Keep(keyspace, write, isOfCommit: true) is { } tooLarge)
                    return tooLarge;
            }
        }

        return _sagas.Refusal;
    }

    /// <summary>The commit validates this read at every level of isolation.</summary>
    private async ValueTask<ReadResult> ReadForCommitAsync(string keyspace, ReadOnlyMemory<byte> key, TimeBudget budget)
    {
        var (routes, failure) = await FindAsync(keyspace, budget, CancellationToken.None);
        if (failure is not null)
            return ReadResult.Failed(failure);
        var routed = RoutingKey.Of(routes!.Keyspace.Partitioning, key);
        var purpose = CoordinatorFaults.UncheckedStepRecords ? ReadPurpose.Value : ReadPurpose.Check;
        return await _reads.ReadAsync(keyspace, routed, purpose, budget, CancellationToken.None);
    }

    private async ValueTask<Failure?> AcceptAllAsync(TransactWrite[] writes, TimeBudget budget)
    {
        if (Array.Exists(writes, static write => !write.IsPlain || write.Lease is not null))
            return Invalid("a commit takes only deletes, and puts without a lease");
        foreach (var (keyspace, write, _) in writes)
        {
            var refused = await AcceptAsync(keyspace, write, _context, isOfCommit: true, budget.Left, default);

            // Its client would repeat the commit, but only another transaction can succeed.
            if (refused is { Code: ErrorCode.Unavailable or ErrorCode.Overloaded })
                return Failure.NotApplied(
                    ErrorCode.TransactionConflict,
                    $"a write was not taken: {refused.Detail}"
                ) with
                {
                    Conflict = ConflictReason.Aborted,
                };
            if (refused is not null && !CoordinatorFaults.CommitAfterRefusal)
                return refused.Keys.Count == 0 && ErrorText.IsAboutKey(GrainDbException.NameOf(refused.Code))
                    ? refused with
                    {
                        Keys = [new(keyspace, write.Key)],
                    }
                    : refused;
        }

        return null;
    }

    /// <summary>A young first attempt does not jump the queue of a key, if its caller will join that queue.</summary>
    private Failure? FindClaimed()
    {
        if (
            _options is not { Claim: [], SharedClaim: null or [] }
            || !_context.Contention.HasClaims
            || _context.Clock.Now() > Id.Began.Add(KeyQueue.LongestHold)
        )
            return null;
        foreach (var (keyspace, writes) in _writes.Keyspaces)
        {
            if (_context.EvaluatingRoutesOf(keyspace) is not { } routes)
                continue;
            foreach (var write in writes)
            {
                var key = new ConflictKey(keyspace, RoutingKey.ToUserKey(routes.Keyspace.Partitioning, write.Key));
                if (_context.Contention.IsClaimed(Claim.HashOf(key)))
                    return Failure.NotApplied(
                        ErrorCode.TransactionConflict,
                        "other transactions queue for the key"
                    ) with
                    {
                        Conflict = ConflictReason.Undecided,
                        Keys = [key],
                    };
            }
        }

        return null;
    }

    private void Note(CommitOutcome outcome)
    {
        lock (_gate)
        {
            // A repeated request gets the outcome of the first one.
            _outcome = outcome.Repeated is null ? outcome : outcome with { Status = TransactionStatus.Committed };
            _writes.Clear();
        }
    }

    /// <summary>The result of an earlier transaction for the same request; null if there is none.</summary>
    internal IdempotencyRecord? Repeated => _outcome.Repeated;

    /// <summary>The write whose range stores the idempotency stamp; null for the one with the smallest key.</summary>
    internal TransactWrite? StampedWrite { get; init; }

    /// <summary>Divides the writes, and the reads that the commit validates, by range.</summary>
    private async Task<(IReadOnlyList<CommitParticipant> Participants, Failure? Failure)> PlanAsync(
        IReadOnlyList<(string Keyspace, ReadSet.KeyspaceReads Reads)> reads,
        CoordinatorCall commit,
        TimeBudget budget
    )
    {
        var works = new SortedDictionary<RangeId, Part>(
            Comparer<RangeId>.Create((left, right) => left.Value.CompareTo(right.Value))
        );
        var first = default((string Keyspace, ReadOnlyMemory<byte> Key, RangeId Range)?);
        foreach (var (keyspace, writes) in _writes.Keyspaces)
        {
            var (routes, failure) = await FindAsync(keyspace, budget, CancellationToken.None);
            if (failure is not null)
                return ([], failure);
            foreach (var write in writes)
            {
                var range = routes!.Find(write.Key.Span).Id;
                Of(routes, range).Writes.Add(write);
                if (first is not { } known || string.CompareOrdinal(keyspace, known.Keyspace) < 0)
                    first = (keyspace, write.Key, range); // ascending within a keyspace
            }
        }

        if (StampedWrite is { } stamped)
        {
            var (routes, failure) = await FindAsync(stamped.Keyspace, budget, CancellationToken.None);
            if (failure is not null)
                return ([], failure);
            var key = RoutingKey.Of(routes!.Keyspace.Partitioning, stamped.Write.Key);
            first = (stamped.Keyspace, key, routes.Find(key.Span).Id);
        }

        if (_validates && _reads.IsOverfull)
            return ([], SnapshotAdvice.AddTo(Overfull));
        foreach (var (keyspace, part) in CoordinatorFaults.NoReadValidation ? [] : reads)
        {
            var (routes, failure) = await FindAsync(keyspace, budget, CancellationToken.None);
            if (failure is not null)
                return ([], failure);
            foreach (
                var (range, read) in RangeReads.Split(part, routes!, _validates ? ReadPurpose.Value : ReadPurpose.Check)
            )
            {
                // A range checks a written key like one that was read, and an intent keeps out more than a lock does.
                read.Keys.RemoveAll(key => _writes.Find(keyspace, key) is not null);
                Of(routes!, range).Reads = read;
            }
        }

        // Another node may have given the transaction up, and later keyspaces have no fence that says so.
        if (works.Values.All(part => part.LedAfter > TransactionDeadline.ForKeyspaces(Id)))
            return ([], OlderThanKeyspaces);
        return (
            [
                .. works.Select(work =>
                    work.Value.ToParticipant(
                        work.Key,
                        this,
                        commit.UnchangedSince < ReadTimestamp ? commit.UnchangedSince : Timestamp.Zero,
                        work.Key == first!.Value.Range ? commit.Idempotency : null
                    )
                ),
            ],
            null
        );

        Part Of(IKeyspaceRoutes routes, RangeId range)
        {
            if (!works.TryGetValue(range, out var part))
                works.Add(range, part = new Part(routes.Keyspace));
            return part;
        }
    }

    /// <summary>Only a commit with writes is refused, because no other validates its reads.</summary>
    private static Failure Overfull =>
        Failure.NotApplied(
            ErrorCode.TransactionTooLarge,
            $"the transaction has read more than {TransactionLimits.MaxReads} keys and intervals, which is the limit; "
                + "a scan counts as one interval for each page"
        );

    private Failure OlderThanKeyspaces =>
        Failure.NotApplied(
            ErrorCode.TransactionConflict,
            $"transaction {Id} began before the keyspaces that it writes were created; try again"
        ) with
        {
            Conflict = ConflictReason.Aborted,
        };

    private sealed class Part(KeyspaceDescriptor keyspace)
    {
        public Timestamp LedAfter => keyspace.LedAfter;

        public List<KeyWrite> Writes { get; } = [];

        public RangeReads? Reads { get; set; }

        public CommitParticipant ToParticipant(
            RangeId range,
            TransactionCoordinator of,
            Timestamp unchangedSince,
            IdempotencyStamp? idempotency
        )
        {
            var snapshot = of.HasClaim && CoordinatorFaults.TrustClaim ? of._context.Clock.Now() : of.ReadTimestamp;

            // The rows of sagas depend on a later read than the snapshot, unless the client has read there too.
            var isOfSagas = of._sagas.WritesTo(keyspace.Name);
            return new(
                range,
                keyspace,
                new TransactionWork
                {
                    Transaction = of.Id,
                    ReadTimestamp = isOfSagas && Reads is null ? Timestamp.Later(snapshot, of._sagas.ReadAt) : snapshot,
                    UnchangedSince =
                        Writes.Count > 0 && !of._sagas.Owns(keyspace.Name) ? unchangedSince : Timestamp.Zero,
                    Deadline = TransactionDeadline.Of(of.Id),
                    Generation = 0,
                    Writes = [.. Writes],
                    ReadKeys = [.. Reads?.Keys ?? []],
                    ReadIntervals = [.. Reads?.Intervals ?? []],
                    Idempotency = idempotency,
                }
            );
        }
    }
}
