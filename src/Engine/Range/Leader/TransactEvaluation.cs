using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Evaluates a one-request transaction, or this range's part of one. Changes nothing. The caller holds the replica's
/// gate.
/// </summary>
internal sealed class TransactEvaluation(RangeDescriptor descriptor, KeyspacePartitioning partitioning)
{
    /// <summary>Evaluates the checks and reads.</summary>
    /// <returns>Null if all were evaluated. <paramref name="result"/> then says which checks failed.</returns>
    public Failure? Read(RangeTransact request, NewestState state, out TransactResult result)
    {
        var transaction = request.Request;
        var failed = new List<int>();
        var found = new List<TransactFound>();
        result = new TransactResult
        {
            CommitTimestamp = state.At,
            Transaction = request.Transaction,
            FailedChecks = failed,
            Reads = found,
        };
        for (var i = 0; i < transaction.Checks.Count; i++)
        {
            if (
                !WriteRules.Holds(
                    transaction.Checks[i],
                    state.Find(transaction.Checks[i].Key, NeedsValue(transaction.Checks[i]))
                )
            )
                failed.Add(i);
        }

        if (transaction.Writes is PackedWrites { RequiresAbsence: true } packed)
            failed.AddRange(PackedRouting.ToUserIndexes(partitioning, packed, FindExisting(packed, state)));

        var bytes = KeyLimits.MaxScanPageBytes;
        foreach (var read in transaction.Reads)
        {
            var one = read.IsScan
                ? new TransactFound { Rows = state.FindIn(Clip(read.Start), ClipEnd(read.End), read.Limit, bytes) }
                : new TransactFound { Item = state.Find(read.Start) };
            foreach (var row in one.Rows ?? (one.Item is { } item ? [item] : []))
                bytes -= row.Key.Length + row.Value.Length;
            if (bytes < 0 || state.IsExhausted)
            {
                return RangeFailures.TooLarge(
                    $"the reads of the transaction exceed {KeyLimits.MaxScanPageBytes} bytes or "
                        + $"{NewestState.MaxExamined} examined versions"
                );
            }

            found.Add(
                new TransactFound
                {
                    Item = one.Item is { } key ? ToUser(key) : null,
                    Rows = one.Rows is { } rows ? [.. rows.Select(ToUser)] : null,
                }
            );
        }

        result = result with { Committed = failed.Count == 0 };
        return null;
    }

    /// <summary>
    /// Evaluates a committed transaction again, because its answer was lost. It found the versions just below its
    /// commit timestamp, and these never change.
    /// </summary>
    /// <returns>
    /// Null if they were collected, or if one of them expired exactly at the commit, so that the transaction did not
    /// see it.
    /// </returns>
    public TransactResult? Recall(RangeTransact request, VersionStore store, Timestamp commit)
    {
        var state = new NewestState(store, new ProposalOverlay(), new Timestamp(commit.Value - 1));
        var transaction = PackedWrites.Unpack(request.Request) with { Checks = [] };
        if (
            !store.CanReadAt(state.At)
            || Read(request with { Request = transaction }, state, out var result) is not null
            || MakeWrites(transaction, state, out _, out var increments) is not null
        )
            return null;
        var found = result
            .Reads.SelectMany(read => read.Rows ?? (read.Item is { } item ? [item] : []))
            .Concat(
                transaction
                    .Writes.Where(write => WriteRules.NeedOf(transaction, write).IsForAnswer)
                    .Select(write => state.Find(write.Write.Key, withValue: false))
                    .OfType<ScanItem>()
            );
        return found.Any(item => item.ExpiresAt == commit)
            ? null
            : result with
            {
                CommitTimestamp = commit,
                Increments = increments,
                Existed = FindExisted(transaction, state),
            };
    }

    /// <summary>Returns <see cref="TransactResult.Existed"/>.</summary>
    public static bool[] FindExisted(TransactRequest transaction, NewestState state) =>
        WriteRules.Existed(transaction, index => state.Exists(transaction.Writes[index].Write.Key));

    /// <summary>Returns the writes, with the new values for increments and the expiries that are kept.</summary>
    /// <param name="state">The state that the transaction finds.</param>
    /// <param name="writes">The writes in the order of the request.</param>
    /// <param name="increments">The new value of each increment, and null for others. Empty for packed writes.</param>
    /// <returns>
    /// Null if all writes are possible, otherwise the reason why not. The reason depends on <paramref name="state"/>.
    /// </returns>
    public static Failure? MakeWrites(
        TransactRequest transaction,
        NewestState state,
        out CommitWrites writes,
        out long?[] increments
    )
    {
        if (transaction.Writes is PackedWrites packed)
        {
            writes = packed;
            increments = [];
            return null;
        }

        var made = new KeyWrite[transaction.Writes.Count];
        writes = made;
        increments = new long?[made.Length];
        for (var i = 0; i < made.Length; i++)
        {
            var write = transaction.Writes[i];
            var need = WriteRules.NeedOf(transaction, write);
            var stored = need.IsForWrite ? state.Find(write.Write.Key, need.Value) : null;
            (made[i], increments[i], var refusal) = WriteRules.Make(write, stored, state.At);
            if (refusal is not null)
                return refusal;
        }

        return null;
    }

    /// <summary>What an evaluation at or after a timestamp reads.</summary>
    public IEnumerable<LayerQuery> Queries(TransactRequest transaction, Timestamp at) =>
        [
            .. transaction
                .Reads.Where(read => read.IsScan)
                .Select(read => new LayerQuery(QueryKind.Scan, Clip(read.Start), at, WithValues: true)
                {
                    End = ClipEnd(read.End)?.ToArray(),
                    Limit = read.Limit,
                }),
            .. transaction.Checks.Select(check => LayerQuery.Newest(check.Key, NeedsValue(check))),
            .. transaction
                .Reads.Where(read => !read.IsScan)
                .Select(read => LayerQuery.Newest(read.Start, withValue: true)),
            .. QueriesOfWrites(transaction),
        ];

    /// <summary>Evaluates this range's part of a transaction over several.</summary>
    /// <param name="work">Has the part. It gets the writes with their values.</param>
    /// <param name="state">The state that the part finds.</param>
    /// <param name="others">See <see cref="RangeCommit.Found"/>.</param>
    /// <returns>The part's results; null if the answer needs a snapshot.</returns>
    public TransactResult? EvaluatePart(ref TransactionWork work, NewestState state, TransactResult? others)
    {
        var (part, stamp) = (work.Part!, work.Idempotency);

        // The coordinator counts packed writes as their first row.
        if (work.Packed is { } packed)
            part = part with { Request = part.Request with { Writes = [packed[0]] } };
        if (
            Read(new(part.Request, work.Transaction, work.Deadline, work.Generation), state, out var read) is not null
            || !read.Committed
            || read.Reads.Sum(static each => each.Item is { } item ? (long)item.Key.Length + item.Value.Length : 0)
                > part.MaxReadBytes
            || MakeWrites(part.Request, state, out var writes, out var increments) is not null
        )
            return null;
        var found = new TransactResult
        {
            Reads = read.Reads,
            Increments = increments,
            Existed = FindExisted(part.Request, state),
        };

        // The stamp of a prepare has its answer already: a pointer to the anchor.
        if (stamp is not null && others is not null)
        {
            var whole = new Findings(others);
            whole.Add(part, found);
            if (!TransactAnswer.TryEncode(whole.Result, part.Request.StoresDetails, out var answer))
                return null;
            stamp = stamp with { Answer = answer };
        }

        work = work with { Writes = writes.Ordinary, Idempotency = stamp };
        return found;
    }

    private static IEnumerable<LayerQuery> QueriesOfWrites(TransactRequest transaction) =>
        transaction.Writes switch
        {
            PackedWrites { RequiresAbsence: true } packed => packed.Keys.Select(key =>
                LayerQuery.Newest(key, withValue: false)
            ),
            PackedWrites => [],
            var writes => writes
                .Where(write => WriteRules.NeedOf(transaction, write).IsAny)
                .Select(write => LayerQuery.Newest(write.Write.Key, WriteRules.NeedOf(transaction, write).Value)),
        };

    private static List<int> FindExisting(PackedWrites rows, NewestState state) =>
        [.. Enumerable.Range(0, rows.Count).Where(index => state.Exists(rows.KeyAt(index)))];

    private static bool NeedsValue(TransactCheck check) =>
        check.Kind is not (CheckKind.VersionEquals or CheckKind.Exists or CheckKind.NotExists);

    private ScanItem ToUser(ScanItem item) => item with { Key = RoutingKey.ToUserKey(partitioning, item.Key) };

    private ReadOnlyMemory<byte> Clip(ReadOnlyMemory<byte> start) =>
        start.Span.SequenceCompareTo(descriptor.Start) < 0 ? descriptor.Start : start;

    private ReadOnlyMemory<byte>? ClipEnd(ReadOnlyMemory<byte>? end) =>
        descriptor.End is { } bound && (end is not { } given || given.Span.SequenceCompareTo(bound) > 0) ? bound : end;
}
