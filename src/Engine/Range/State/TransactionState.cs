using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Interfaces.Values;

namespace GrainDb.Engine.State;

/// <summary>
/// A range's data about transactions: prepared ones, unsettled commits, remembered decisions and commits, results by
/// idempotency key, and writes by their ids. It depends only on the log.
/// <para>
/// Invariants: an intent exists from its prepare record to its resolve record. A decision is remembered until the
/// transaction's deadline, so that a late prepare is refused. A commit that this range decided for others is known
/// until all of them have it (<see cref="Unsettled"/>).
/// </para>
/// <para>
/// A resolve record's timestamp is above the commit timestamps of the transactions prepared here, and record timestamps
/// grow along the log. So everything that is prepared or committed after a decision was applied gets a higher timestamp
/// than it, even if the transaction only read here. This is the range's watermark. It needs no state of its own,
/// because the log's largest timestamp preserves it.
/// </para>
/// A checkpoint contains this state exactly as it was at the checkpoint's LSN (<see cref="Capture"/>), unlike the
/// versions, which are fuzzy. The owner synchronizes.
/// </summary>
internal sealed class TransactionState(RangeCapacity capacity)
{
    // About the bytes of one entry, with the spare room of the tables that hold it.
    private const long PreparedBytes = 1024;
    private const long OutcomeBytes = 128;
    private const long WriteIdBytes = 48;

    public TransactionState()
        : this(RangeCapacity.Default) { }

    /// <summary>Intents and locks.</summary>
    public IntentTable Prepared { get; } = new();

    /// <summary>
    /// The decisions of other ranges, including aborts of transactions that were not prepared here. This range's own
    /// decisions are in <see cref="Commits"/>.
    /// </summary>
    public OutcomeMemory Decisions { get; } = new(capacity.Decisions);

    /// <summary>The commits that this range decided, alone or as an anchor.</summary>
    public OutcomeMemory Commits { get; } = new(capacity.Commits);

    /// <summary>Those commits that other participants have not all confirmed yet.</summary>
    public UnsettledCommits Unsettled { get; } = new();

    /// <summary>Whether the keyspace is being deleted. The range then neither prepares nor commits.</summary>
    public bool IsClosed { get; set; }

    /// <summary>Results by idempotency key.</summary>
    public IdempotencyMemory Idempotency { get; } = new();

    /// <summary>Those that were logged without terms.</summary>
    public EarlierResults EarlierResults { get; } = new();

    /// <summary>The memory of both.</summary>
    public long ResultBytes => Idempotency.Bytes + EarlierResults.Figures.Bytes;

    /// <summary>The newest plain writes by their ids.</summary>
    public LoggedWrites Writes { get; } = new(capacity.WriteIds);

    /// <summary>About the memory of intents, outcomes, stored results and ids of writes.</summary>
    public long AllocatedBytes =>
        Prepared.Bytes
        + (Prepared.Count * PreparedBytes)
        + ((Decisions.Count + Commits.Count + Unsettled.Count) * OutcomeBytes)
        + ResultBytes
        + (Writes.Count * WriteIdBytes);

    /// <summary>Whether it remembers a commit, the id of a write, or an idempotency key.</summary>
    public bool HasResults => Commits.Count + Writes.Count + Idempotency.Count + EarlierResults.Count > 0;

    /// <summary>
    /// Applies a <see cref="RangeRecordType.Prepare"/>, <see cref="RangeRecordType.Resolve"/> or
    /// <see cref="RangeRecordType.Commit"/> record.
    /// </summary>
    /// <exception cref="InvalidDataException">The payload is invalid or contradicts the present state.</exception>
    public void Apply(byte type, Timestamp timestamp, ReadOnlyMemory<byte> payload, MvccStore store)
    {
        Decisions.Expire(timestamp);
        Commits.Expire(timestamp);
        Idempotency.Expire(timestamp);
        EarlierResults.Expire(timestamp);
        switch (type)
        {
            case RangeRecordType.Prepare:
                // The transaction may stay prepared for long, so copy its payload, which is a part of a batch.
                Prepared.Add(PrepareCodec.Decode(payload.ToArray(), timestamp));
                break;
            case RangeRecordType.Resolve:
                foreach (var resolution in ResolveCodec.Decode(payload))
                    Apply(resolution, timestamp, store);
                break;
            case RangeRecordType.Commit:
                ApplyCommit(timestamp, payload, store);
                break;
            default:
                throw new ArgumentOutOfRangeException(nameof(type), type, "not a transaction record");
        }
    }

    /// <summary>Returns what is stored under an idempotency key; null if nothing is.</summary>
    public FoundResult? FindResult(string key) => Idempotency.Find(key) ?? EarlierResults.Find(key);

    /// <summary>
    /// Removes all that has expired at the timestamp of a threshold's record. A full node takes no transactions, whose
    /// records would do that. A replica that does not gets the same state with the next such record.
    /// </summary>
    public void Expire(Timestamp now)
    {
        Writes.Expire(now);
        Decisions.Expire(now);
        Commits.Expire(now);
        Idempotency.Expire(now);
        EarlierResults.Expire(now);
    }

    /// <summary>Returns the timestamp of a commit that this range decided; null if none is known.</summary>
    public Timestamp? FindCommit(TransactionId transaction) => Commits.Find(transaction) ?? Unsettled.Find(transaction);

    /// <summary>
    /// Returns the outcome of a transaction: its commit timestamp, zero if it was aborted, or null if it is unknown. A
    /// fence in this range says nothing about the outcome elsewhere.
    /// </summary>
    public Timestamp? FindOutcome(TransactionId transaction) =>
        FindCommit(transaction)
        ?? (FindDecision(transaction) is { } decision && decision != Resolution.Fence ? decision : null);

    /// <summary>
    /// Returns what <see cref="Decisions"/> has of a transaction, unless that is an abort and its commit may have been
    /// removed early. A late request of recovery aborts every transaction that the range does not know, also one that
    /// has long committed. That abort changes no data, but no client may be told of it.
    /// </summary>
    public Timestamp? FindDecision(TransactionId transaction) =>
        Decisions.Find(transaction) is { } decision
        && (
            !decision.IsZero
            || TransactionFaults.TrustLateAbort
            || (transaction.Began > Decisions.ForgottenUpTo && !Commits.MayHaveForgotten(transaction))
        )
            ? decision
            : null;

    /// <summary>Captures the present state, to encode it later.</summary>
    public TransactionStateCapture Capture() =>
        new(
            [.. Prepared.ByAge],
            Decisions.Capture(),
            Commits.Capture(),
            EarlierResults.Capture(),
            Idempotency.Capture(),
            [.. Unsettled.ByAge],
            Decisions.ForgottenUpTo,
            IsClosed,
            WriteIdFaults.CheckpointWithoutIds ? LoggedWritesCapture.Empty : Writes.Capture()
        );

    /// <summary>
    /// Returns what a new range takes over that is split off now: decisions and results, so that late or repeated
    /// requests get the same answer there. A result with a routing key leaves this range if its key does. Commits that
    /// others have not confirmed stay with this range, which those others know as the anchor.
    /// </summary>
    /// <param name="start">The first key of the new range.</param>
    /// <exception cref="InvalidDataException">A transaction is prepared. No leader writes such a log.</exception>
    public TransactionStateCapture SplitOff(ReadOnlyMemory<byte> start)
    {
        if (Prepared.Count > 0 && !SplittingFaults.SplitPrepared)
            throw new InvalidDataException($"the range is split although {Prepared.Count} transactions are prepared");
        var (results, bound) = (Idempotency.Capture(), start.ToArray());
        Idempotency.RemoveFrom(bound);
        return new(
            [],
            SplittingFaults.ForgetDecisions ? [] : Decisions.Capture(),
            SplittingFaults.ForgetDecisions ? [] : Commits.Capture(),
            EarlierResults.Capture(),
            SplittingFaults.ForgetResults
                ? IdempotencyCapture.Empty
                : results.Where(result => result.RoutingKey.IsEmpty || IsUpper(result)),
            [],
            Decisions.ForgottenUpTo,
            IsClosed,
            SplittingFaults.ForgetWriteIds ? LoggedWritesCapture.Empty : Writes.Capture()
        );

        bool IsUpper(StoredResult result) => result.RoutingKey.Span.SequenceCompareTo(bound) >= 0;
    }

    private void Apply(Resolution resolution, Timestamp timestamp, MvccStore store)
    {
        if (resolution == Resolution.Closed)
        {
            IsClosed = true;
            return;
        }

        if (resolution == ResolveCodec.DropSpare)
        {
            Idempotency.DropSpare(timestamp);
            return;
        }

        if (resolution.IsSettled)
        {
            Unsettled.Remove(resolution.Transaction);
            return;
        }

        if (resolution.IsFence && Prepared.Find(resolution.Transaction) is not null)
            return;
        if (Prepared.Remove(resolution.Transaction) is not { } prepared)
        {
            var latest = resolution.Transaction.Began.Add(TransactionMemory.LongestLife);
            if (latest >= timestamp)
                Decisions.Add(new(resolution.Transaction, resolution.CommitTimestamp, latest));
            return;
        }

        if (!resolution.CommitTimestamp.IsZero)
        {
            if (resolution.CommitTimestamp < prepared.Prepared)
                throw new InvalidDataException(
                    $"transaction {prepared.Id} cannot commit at {resolution.CommitTimestamp}, "
                        + $"because it prepared at {prepared.Prepared}"
                );
            ApplyWrites(prepared, resolution.CommitTimestamp, store);
            if (prepared.Idempotency is { } stamp)
            {
                var lowest = prepared.Writes.Aggregate(default(ReadOnlyMemory<byte>), (low, write) =>
                    Lower(low, write.Key)
                );
                Remember(stamp, prepared.Terms, new(resolution.CommitTimestamp, prepared.Existed, lowest), timestamp);
            }
        }

        Decisions.Add(new(prepared.Id, resolution.CommitTimestamp, prepared.Deadline));
    }

    private static void ApplyWrites(PreparedTransaction prepared, Timestamp commit, MvccStore store)
    {
        var origin = new VersionOrigin(prepared.Id, prepared.Prepared);
        foreach (var write in prepared.Writes)
            ApplyVersion(
                store,
                write.Key.Span,
                commit,
                write.IsTombstone,
                write.ExpiresAt(commit),
                origin,
                write.Stored.Span
            );
    }

    private void ApplyCommit(Timestamp commit, ReadOnlyMemory<byte> payload, MvccStore store)
    {
        var (head, writes) = CommitCodec.Decode(payload);
        var origin = head.Transaction.IsNone ? (VersionOrigin?)null : new(head.Transaction, Timestamp.Zero);
        var lowest = default(ReadOnlyMemory<byte>);
        var last = lowest;

        // The writes of one decoding can be enumerated only once.
        var isLargeDeletion =
            head.IsOfInterval && CommitCodec.Decode(payload).Writes.Skip(capacity.LargeDeletion - 1).Any();
        if (isLargeDeletion)
            store.BeginDeletion();
        foreach (var write in writes)
        {
            ApplyVersion(store, write.Key.Span, commit, write.IsTombstone, write.ExpiresAt, origin, write.Stored.Span);
            lowest = Lower(lowest, write.Key);
            last = write.Key;
        }

        if (isLargeDeletion)
            store.EndDeletion(lowest.Span, last.Span, commit);
        if (origin is not null)
            Commits.Add(new(head.Transaction, commit, head.Deadline.Add(TransactionLimits.RetryWindow)));
        if (head.Others.Length > 0)
            Unsettled.Add(new(head.Transaction, commit, head.Others));

        // A repeated step goes to the start of its interval, which a split can part from all deleted keys.
        if (head.Stamp is { } stamp)
            Remember(stamp, head.Terms, new(commit, head.Existed, head.IsOfInterval ? default : lowest), commit);
    }

    private static void ApplyVersion(
        MvccStore store,
        ReadOnlySpan<byte> key,
        Timestamp commit,
        bool tombstone,
        Timestamp expiresAt,
        VersionOrigin? origin,
        ReadOnlySpan<byte> stored
    )
    {
        if (origin is not { } from)
        {
            store.Apply(key, commit, tombstone, expiresAt, stored);
            return;
        }

        var bytes = BufferPool.Rent(StoredValue.MaxOriginBytes + stored.Length);
        var length = StoredValue.WriteOrigin(from, bytes);
        stored.CopyTo(bytes.AsSpan(length));
        store.Apply(key, commit, tombstone, expiresAt, bytes.AsSpan(0, length + stored.Length));
        BufferPool.Return(bytes);
    }

    /// <summary>No key is empty, so an empty one stands for none.</summary>
    private static ReadOnlyMemory<byte> Lower(ReadOnlyMemory<byte> lowest, ReadOnlyMemory<byte> key) =>
        lowest.IsEmpty || key.Span.SequenceCompareTo(lowest.Span) < 0 ? key : lowest;

    private void Remember(
        IdempotencyStamp stamp,
        IdempotencyTerms? terms,
        IdempotencyMemory.Effect effect,
        Timestamp now
    )
    {
        if (terms is { } logged)
        {
            Idempotency.Add(stamp, logged, effect, now);
            return;
        }

        // The stamp is kept for long, so copy its answer, which is a part of a payload.
        EarlierResults.Add(new(stamp with { Answer = stamp.Answer.ToArray() }, effect.Version, effect.Existed, now));
    }
}
