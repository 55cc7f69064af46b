using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// A transaction that arrives in one request, over any number of ranges. Usually its ranges evaluate it
/// (<see cref="EvaluatedCommit"/>). Otherwise: (1) It reads everything that it needs from one snapshot. (2) If a check
/// fails, that snapshot is the answer. (3) Otherwise it evaluates and commits its writes. The commit validates the
/// checks and increments and, with serializable isolation, all reads. After a conflict the transaction is evaluated
/// again, until its time is up. The same happens while another transaction carries out the same request; that one's
/// answer is then used for both. A repetition gets its original answer instead of any refusal
/// (<see cref="IdempotencyLookup"/>).
/// </summary>
internal sealed class OneRequestTransaction
{
    /// <summary>
    /// A request that only reads makes so many attempts with a snapshot that may move, if settling one would take a
    /// round trip to other regions (<see cref="PresentSnapshot"/>). Such an attempt asks only the ranges that it reads,
    /// but it can conflict.
    /// </summary>
    private const int AttemptsWithoutClocks = 3;

    private static readonly Backoff Pauses = new(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(250));

    private static readonly Task<ReadResult> NoRead = Task.FromResult(new ReadResult());

    private readonly CoordinatorContext _context;
    private readonly TransactRequest _request;

    /// <param name="context">The node's context.</param>
    /// <param name="request">A valid request (<see cref="Validate(TransactRequest, CoordinatorContext)"/>).</param>
    public OneRequestTransaction(CoordinatorContext context, TransactRequest request)
    {
        _context = context;

        // Packed writes stay packed only beside checks, because then they can still lie in one range, the anchor.
        _request = request.Checks.Count > 0 ? request : PackedWrites.Unpack(request);
    }

    /// <summary>What the attempts that read from a snapshot have met so far. It only moves forward.</summary>
    private enum Rivalry
    {
        /// <summary>No such attempt has failed.</summary>
        None,

        /// <summary>One has failed. Further ones claim the keys that they write, and so wait in their queue.</summary>
        LostAttempt,

        /// <summary>
        /// One has lost its snapshot. Among busy keys a snapshot that moves is lost every time, and a failed check
        /// would get no answer. So further ones also settle their snapshot first.
        /// </summary>
        LostSnapshot,
    }

    /// <summary>Returns why the request is invalid; null if it is valid.</summary>
    public static Failure? Validate(TransactRequest request, CoordinatorContext context)
    {
        if (!request.AsOf.IsZero && request.Writes.Count > 0)
            return Invalid("a transaction with a snapshot in the past cannot write");
        const int Most = TransactionLimits.MaxChecksOrReads;
        if (
            request.Checks.Count > Most
            || request.Reads.Count > Most
            || request.Writes.Count > TransactionLimits.MaxWrites
        )
        {
            return Failure.NotApplied(
                ErrorCode.TransactionTooLarge,
                $"{request.Checks.Count} checks, {request.Reads.Count} reads and {request.Writes.Count} writes; "
                    + $"the limits are {Most}, {Most} and {TransactionLimits.MaxWrites}"
            );
        }

        Failure? invalid = null;
        for (var i = 0; i < request.Checks.Count; i++)
            invalid ??= KeyLimits.Check(request.Checks[i].Key);
        for (var i = 0; i < request.Reads.Count; i++)
            invalid ??= Validate(request.Reads[i]);
        if (request.Writes is PackedWrites packed)
            return invalid ?? Validate(request, packed, context);
        for (var i = 0; i < request.Writes.Count; i++)
            invalid ??= Validate(request.Writes[i], context);
        return invalid ?? CheckTotals(request);
    }

    /// <summary>Runs the transaction until it has an answer or the time is up.</summary>
    /// <param name="timeout">The time for the transaction.</param>
    /// <param name="cancellationToken">Ends the waiting. A commit that has begun continues.</param>
    public async ValueTask<TransactResult> RunAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var budget = _context.Budget(timeout);
        if (await FrozenClock.CatchUpAsync(_context, cancellationToken) is { } behind)
            return TransactResult.Failed(behind);
        var began = _context.Clock.Now();
        HashSet<TransactionId>? used = null;
        var rivalry = Rivalry.None;
        var rangesMayEvaluate = true;
        for (var attempt = 1; ; attempt++)
        {
            // Each attempt needs a new id, because the previous one is decided. But it keeps the age of the first
            // attempt, so that it does not lose against others forever. An owner may leave only 16 random bits.
            TransactionId transaction;
            do
            {
                transaction = _context.NewId(began, _request.Owner);
            } while (_request.Owner is not null && !(used ??= []).Add(transaction));

            TransactResult result;
            if (
                rangesMayEvaluate
                && EvaluatedCommit.TryBegin(_context, _request, transaction, budget, cancellationToken, out var begun)
            )
            {
                result = await begun.WaitAsync(cancellationToken);
                rangesMayEvaluate = budget.IsOver || !OnlySnapshotTells(result.Failure);
                if (!rangesMayEvaluate)
                    continue;
            }
            else
            {
                result = await QueueAsync(transaction, rivalry, attempt, budget, cancellationToken);
                rangesMayEvaluate = true; // because a snapshot conflicts with every write to a busy key
                if (rivalry == Rivalry.None)
                    rivalry = Rivalry.LostAttempt;
            }

            if (result.Failure is { Conflict: ConflictReason.Snapshot })
                rivalry = Rivalry.LostSnapshot;
            result = await IdempotencyLookup.PreferOriginalAsync(_context, _request, result, budget, cancellationToken);
            if (
                result.Failure
                is not {
                    Code: ErrorCode.TransactionConflict or ErrorCode.IdempotencyInProgress,
                    Outcome: Outcome.NotApplied
                }
            )
                return result;
            if (!await budget.TryPauseAsync(Pauses.After(attempt, _context.Jitter()), cancellationToken))
                return result;
        }
    }

    /// <summary>A check that fails goes before a refusal of the writes, and only a snapshot can tell.</summary>
    private bool OnlySnapshotTells(Failure? refusal) =>
        refusal is { Outcome: Outcome.NotApplied }
        && (
            refusal.Conflict == ConflictReason.Condition
            || (refusal.Code is ErrorCode.MemoryFull or ErrorCode.Overloaded && _request.Checks.Count > 0)
        );

    /// <summary>Makes an attempt with a snapshot, after the precautions that its rivals call for.</summary>
    private async Task<TransactResult> QueueAsync(
        TransactionId id,
        Rivalry rivalry,
        int attempt,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var settles =
            _request.Writes.Count > 0
                ? rivalry == Rivalry.LostSnapshot
                : attempt > AttemptsWithoutClocks || !_context.AreClocksRemote();
        var written = _request.Writes.Select(write => (new ConflictKey(write.Keyspace, write.Write.Key), false));
        using var claim =
            rivalry == Rivalry.None
                ? null
                : await Claim.TakeAsync(_context, written, lastDuration: TimeSpan.Zero, budget, cancellationToken);
        return await AttemptAsync(id, settles, budget, cancellationToken);
    }

    private async Task<TransactResult> AttemptAsync(
        TransactionId id,
        bool settles,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var options = new TransactionOptions(
            _request.Isolation,
            ReadOnly: _request.Writes.Count == 0,
            _request.AsOf,
            TransactionLimits.MaxDuration
        );
        if (settles && options.AsOf.IsZero)
        {
            var (present, behind) = await PresentSnapshot.TrySettleAsync(
                _context,
                _context.Clock.Now(),
                cancellationToken
            );
            if (behind is not null)
                return TransactResult.Failed(behind);
            options = options with { AsOf = present };
        }

        var transaction = new TransactionCoordinator(_context, id, _context.Clock.Now(), options)
        {
            StampedWrite = _request is { StampsFirstWrite: true, Writes: [var first, ..] } ? first : null,
        };
        var keys = new SharedReads(transaction, budget, cancellationToken);
        var checks = Task.WhenAll(
            _request.Checks.Select(check => keys.ReadAsync(check.Keyspace, check.Key, ReadPurpose.Check))
        ); // first, because later reads of the same key share its result
        var reads = Task.WhenAll(
            _request.Reads.Select(read => FindAsync(transaction, keys, read, budget, cancellationToken))
        );
        var bases = Task.WhenAll(_request.Writes.Select(write => ReadBaseAsync(keys, write)));
        await Task.WhenAll(checks, reads, bases);
        if (
            (
                checks
                    .Result.Select(read => read.Failure)
                    .Concat(reads.Result.Select(read => read.Failure))
                    .Concat(bases.Result.Select(read => read.Failure))
                    .FirstOrDefault(failure => failure is not null)
            ) is
            { } unread
        )
        {
            return TransactResult.Failed(unread);
        }

        TransactFound[] found = [.. reads.Result.Select(read => read.Found!)];
        if (found.Sum(SizeOf) > TransactionLimits.MaxBytes)
            return TransactResult.Failed(
                Failure.NotApplied(
                    ErrorCode.TransactionTooLarge,
                    $"the transaction reads more than {TransactionLimits.MaxBytes} bytes, which is the limit"
                )
            );
        if (FailedChecks(checks.Result) is [_, ..] failed)
        {
            return new TransactResult
            {
                FailedChecks = failed,
                Reads = found,
                CommitTimestamp = transaction.ReadTimestamp,
                Transaction = id,
            };
        }

        if (Evaluate(bases.Result, out var made, out var increments) is { } wrong)
            return TransactResult.Failed(wrong);
        var results = new TransactResult
        {
            Reads = found,
            Increments = increments,
            Existed = WriteRules.Existed(_request, index => bases.Result[index].Found),
        };
        return await CommitAsync(transaction, made, results, budget, cancellationToken);
    }

    private async Task<TransactResult> CommitAsync(
        TransactionCoordinator transaction,
        KeyWrite[] made,
        TransactResult results,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        for (var i = 0; i < made.Length; i++)
        {
            var write = _request.Writes[i];
            if (await transaction.WriteAsync(write.Keyspace, made[i], budget.Left, cancellationToken) is { } refused)
                return TransactResult.Failed(refused);
        }

        var stamp = _request.Idempotency;
        if (stamp is not null)
        {
            if (!TransactAnswer.TryEncode(results, _request.StoresDetails, out var answer))
                return TransactResult.Failed(AnswerTooLarge);
            stamp = stamp with { Answer = answer };
        }

        var result = await transaction.CommitAsync(stamp, budget.Left, cancellationToken);
        if (result.Failure is { } failure)
            return TransactResult.Failed(failure);
        if (transaction.Repeated is { } repeated)
            return await IdempotencyLookup.AnswerOfAsync(_context, _request, repeated, transaction.Id, budget);
        return results with
        {
            Committed = true,
            CommitTimestamp = result.CommitTimestamp,
            Transaction = transaction.Id,
        };
    }

    private int[] FailedChecks(ReadResult[] found) =>
        [.. Enumerable.Range(0, found.Length).Where(index => !WriteRules.Holds(_request.Checks[index], found[index]))];

    private static Failure AnswerTooLarge =>
        Failure.NotApplied(
            ErrorCode.TransactionTooLarge,
            "the response is too large to be stored with the idempotency key; "
                + $"the limit is {TransactionLimits.MaxIdempotencyAnswerBytes} bytes"
        );

    private Failure? Evaluate(ReadResult[] bases, out KeyWrite[] made, out long?[] increments)
    {
        made = new KeyWrite[bases.Length];
        increments = new long?[made.Length];
        for (var i = 0; i < bases.Length; i++)
        {
            var write = _request.Writes[i];
            var stored = WriteRules.ToItem(write.Write.Key, bases[i]);
            (made[i], increments[i], var refusal) = WriteRules.Make(write, stored, bases[i].ReadTimestamp);
            if (refusal is not null)
                return refusal;

            // The key is missing. The coordinator would read it again to find an expiry.
            if (made[i].KeepsExpiry)
                made[i] = made[i] with { KeepsExpiry = false };
        }

        return null;
    }

    /// <summary>Reads the version that a write replaces, if it matters.</summary>
    private Task<ReadResult> ReadBaseAsync(SharedReads keys, TransactWrite write) =>
        WriteRules.NeedOf(_request, write) is { IsAny: true } need
            ? keys.ReadAsync(write.Keyspace, write.Write.Key, need.Value ? ReadPurpose.Value : ReadPurpose.Write)
            : NoRead;

    private static async Task<(TransactFound? Found, Failure? Failure)> FindAsync(
        TransactionCoordinator transaction,
        SharedReads keys,
        TransactRead read,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        if (!read.IsScan)
        {
            var result = await keys.ReadAsync(read.Keyspace, read.Start, ReadPurpose.Value);
            return result.Failure is { } failure
                ? (null, failure)
                : (new TransactFound { Item = WriteRules.ToItem(read.Start, result) }, null);
        }

        var rows = new List<ScanItem>();
        var bytes = 0L;
        byte[]? resume = null;
        do
        {
            var page = await transaction.ScanAsync(
                read.Keyspace,
                new ScanQuery(
                    read.Start,
                    read.End,
                    Timestamp.Zero,
                    read.Limit - rows.Count,
                    Reverse: false,
                    KeysOnly: false,
                    resume
                ),
                budget.Left,
                cancellationToken
            );
            if (page.Failure is { } failure)
                return (null, failure);
            rows.AddRange(page.Items);
            bytes += page.Items.Sum(SizeOf);
            resume = page.ResumeKey;
        } while (resume is not null && rows.Count < read.Limit && bytes <= TransactionLimits.MaxBytes);

        return (new TransactFound { Rows = rows }, null);
    }

    private static long SizeOf(TransactFound found) =>
        (found.Item is { } item ? SizeOf(item) : 0) + (found.Rows?.Sum(SizeOf) ?? 0);

    private static long SizeOf(ScanItem item) => item.Key.Length + item.Value.Length;

    private static Failure? Validate(TransactRead read) =>
        read switch
        {
            { IsScan: false } => KeyLimits.Check(read.Start),
            { Limit: < 1 or > KeyLimits.MaxScanLimit } => Invalid(
                $"limit is {read.Limit}; it must be 1 to {KeyLimits.MaxScanLimit}"
            ),
            _ => null,
        };

    private static Failure? Validate(TransactWrite write, CoordinatorContext context) =>
        write.Write.Condition.Kind != ConditionKind.None
            ? Invalid("writes of a one-request transaction cannot have conditions; use checks")
        : write is { Increment: not null, Write.Kind: WriteKind.Delete }
            ? Invalid("a write cannot delete and increment")
        : WriteRules.Check(write.Keyspace, write.Write, context);

    private static Failure? Validate(TransactRequest request, PackedWrites rows, CoordinatorContext context)
    {
        if (rows.RequiresAbsence && request.Checks.Count > 0)
            return Invalid("packed writes that require their keys to be absent cannot have further checks");
        return rows.Extremes.Select(write => WriteRules.Check(rows.Keyspace, write, context))
            .FirstOrDefault(failure => failure is not null)
            ?? CheckBytes(rows.DataBytes);
    }

    private static Failure? CheckBytes(long written) =>
        written > TransactionLimits.MaxBytes
            ? Failure.NotApplied(
                ErrorCode.TransactionTooLarge,
                $"the transaction writes more than {TransactionLimits.MaxBytes} bytes, which is the limit"
            )
            : null;

    private static Failure? CheckTotals(TransactRequest request)
    {
        if (
            CheckBytes(request.Writes.Sum(write => (long)write.Write.Key.Length + write.Write.Value.Length)) is
            { } large
        )
            return large;
        var isTwice = request.Writes is [var first, var second]
            ? first.Keyspace == second.Keyspace && first.Write.Key.Span.SequenceEqual(second.Write.Key.Span)
            : request
                .Writes.GroupBy(write => write.Keyspace)
                .Any(keyspace =>
                    keyspace.Select(write => write.Write.Key).Distinct(KeyComparer.Instance).Count() != keyspace.Count()
                );
        return isTwice ? Invalid("a transaction can write each key only once") : null;
    }

    private static Failure Invalid(string detail) => Failure.NotApplied(ErrorCode.InvalidRequest, detail);

    /// <summary>
    /// Reads each key only once per attempt, however many checks, reads and increments need it. All use the same
    /// snapshot. Not thread-safe.
    /// </summary>
    private sealed class SharedReads(
        TransactionCoordinator transaction,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        private readonly Dictionary<string, Dictionary<ReadOnlyMemory<byte>, Task<ReadResult>>> _asked = new(
            StringComparer.Ordinal
        );

        /// <param name="keyspace">Name of the keyspace.</param>
        /// <param name="key">The user's key.</param>
        /// <param name="purpose">Why it is read. The read of a key that asks most must come first.</param>
        public Task<ReadResult> ReadAsync(string keyspace, ReadOnlyMemory<byte> key, ReadPurpose purpose)
        {
            if (!_asked.TryGetValue(keyspace, out var keys))
                _asked[keyspace] = keys = new(KeyComparer.Instance);
            if (!keys.TryGetValue(key, out var asked))
                keys[key] = asked = transaction
                    .ReadAsync(keyspace, key, purpose, budget.Left, cancellationToken)
                    .AsTask();
            return asked;
        }
    }
}
