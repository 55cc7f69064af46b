using System.Diagnostics.CodeAnalysis;
using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// One attempt of a one-request transaction without a snapshot. Each range evaluates its own part: the others while
/// they prepare, and the anchor while it commits. A prepare locks every key that it has evaluated, and the commit lies
/// above all prepares and below every expiry that they have found. So all values hold at the commit.
/// </summary>
/// <remarks>
/// A range without checks is preferred as the anchor, because a check that fails in a prepare costs no record.
/// </remarks>
internal static class EvaluatedCommit
{
    /// <returns>False if the transaction needs a snapshot. Nothing was sent then.</returns>
    public static bool TryBegin(
        CoordinatorContext context,
        TransactRequest request,
        TransactionId id,
        TimeBudget budget,
        CancellationToken cancellationToken,
        [NotNullWhen(true)] out Task<TransactResult>? result
    )
    {
        result = null;
        var packed = FindPackedInOneRange(context, request);
        if (packed is not null)
            request = request with { Writes = [packed[0]] };
        if (new RangeParts(request, context.EvaluatingRoutesOf).Divide(id, context.Clock.Now()) is not { } parts)
            return false;
        if (packed is not null)
            GiveToAnchor(parts, packed with { Keyspace = "" });

        // Only the anchor knows the whole answer, so it must be the range that stores it.
        var usual = DistributedCommit.UsualAnchor(context, parts);
        if (request.Idempotency is null || usual.Work.Idempotency is not null)
            result = QueueAsync(context, request, parts, Array.IndexOf(parts, usual), budget, cancellationToken);
        return result is not null;
    }

    /// <summary>
    /// Returns the request's packed writes if one range has them all. That range is the only one that writes, and so
    /// the anchor, which needs no intents. Until they reach it, their first row stands for them.
    /// </summary>
    private static PackedWrites? FindPackedInOneRange(CoordinatorContext context, TransactRequest request) =>
        request is { Writes: PackedWrites rows, Idempotency: null, ReportsExisted: false }
        && context.EvaluatingRoutesOf(rows.Keyspace) is { Keyspace.Partitioning: KeyspacePartitioning.Range } routes
        && routes.Find(rows.KeyAt(0).Span).Contains(rows.KeyAt(rows.Count - 1).Span)
            ? rows
            : null;

    private static void GiveToAnchor(CommitParticipant[] parts, PackedWrites rows)
    {
        var anchor = Array.FindIndex(parts, part => part.Work.Writes.Length > 0);
        var work = parts[anchor].Work;
        var part = work.Part! with { Request = work.Part.Request with { Writes = rows } };
        parts[anchor] = parts[anchor] with { Work = work with { Part = part } };
    }

    /// <summary>Makes the busiest range the anchor, and claims the written keys if one of them is busy.</summary>
    private static async Task<TransactResult> QueueAsync(
        CoordinatorContext context,
        TransactRequest request,
        CommitParticipant[] parts,
        int usual,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var (contention, writes) = (context.Contention, WritesOf(request, parts));
        var busiest = contention.Enter(writes, parts[usual].Range);
        try
        {
            var anchor = Array.FindIndex(parts, part => part.Range == busiest);
            if (anchor != usual && !TryMoveAnchor(context, request, ref parts[usual], ref parts[anchor]))
                anchor = usual;

            // An anchor locks nothing, so its keys are shared.
            using var claim = Array.Exists(writes, write => contention.IsBusy(write.Hash, context.Time))
                ? await Claim.TakeInFirstQueueAsync(
                    context,
                    writes.Select(write => (write.Name, write.Range == parts[anchor].Range)),
                    budget,
                    cancellationToken
                )
                : null;
            var hasWaited = claim is { HasWaited: true };
            for (var i = 0; hasWaited && i < parts.Length; i++)
                parts[i] = parts[i] with { Work = parts[i].Work with { ReadTimestamp = context.Clock.Now() } };
            var findings = new Findings(request);
            var commit = new DistributedCommit(context, parts[anchor].Work.Transaction, parts, findings, parts[anchor])
            {
                IsAwaited = claim is not null,
            };
            var result = await RunAsync(context, request, commit, findings, budget);
            foreach (var write in hasWaited || result.Failure is { Conflict: ConflictReason.Undecided } ? writes : [])
                contention.MarkBusy(write.Hash, context.Time);
            if (
                anchor == usual
                || result.Failure is not { Code: ErrorCode.Overloaded, Outcome: Outcome.NotApplied } full
            )
                return result;

            // It may have no room for the answers of all other ranges. The next attempt has the usual anchor.
            contention.Avoid(busiest, context.Time);
            return TransactResult.Failed(
                Failure.NotApplied(ErrorCode.TransactionConflict, full.Detail) with
                {
                    Conflict = ConflictReason.Aborted,
                }
            );
        }
        finally
        {
            contention.Leave(writes);
        }
    }

    /// <summary>Returns as many writes as a claim can have, range by range.</summary>
    private static Contention.Write[] WritesOf(TransactRequest request, CommitParticipant[] parts)
    {
        var writes = new Contention.Write[Math.Min(request.Writes.Count, TransactionLimits.MaxClaimedKeys)];
        var next = 0;
        foreach (var part in parts)
        {
            foreach (var place in part.Work.Part!.WritePlaces)
            {
                if (place >= writes.Length)
                    break;
                var name = new ConflictKey(part.Keyspace.Name, request.Writes[place].Write.Key);
                writes[next++] = new(part.Range, name, Claim.HashOf(name));
            }
        }

        return writes;
    }

    /// <summary>Repetitions still ask the usual range, so that one gets a pointer to the answer.</summary>
    private static bool TryMoveAnchor(
        CoordinatorContext context,
        TransactRequest request,
        ref CommitParticipant usual,
        ref CommitParticipant anchor
    )
    {
        if (
            context.AnchorRank(anchor.Range) < context.AnchorRank(usual.Range)
            || context.Contention.IsAvoided(anchor.Range, context.Time)
        )
            return false;
        if (request.Idempotency is not { } stamp)
            return true;
        if (!request.RepeatsExactly || context.MayWriteSystem)
            return false;
        var pointer = AnswerPointer.To(anchor.Work);
        var (atUsual, atAnchor) = CoordinatorFaults.StampOnlyAtAnchor
            ? (null, stamp)
            : (stamp with { Answer = pointer.Encode() }, pointer.AtAnchor(stamp));
        usual = usual with { Work = usual.Work with { Idempotency = atUsual } };
        anchor = anchor with { Work = anchor.Work with { Idempotency = atAnchor } };
        return true;
    }

    private static async Task<TransactResult> RunAsync(
        CoordinatorContext context,
        TransactRequest request,
        DistributedCommit commit,
        Findings findings,
        TimeBudget budget
    )
    {
        var (id, deciding) = (commit.Anchor.Work.Transaction, DecideAsync(commit, budget));
        await deciding.WaitAsync(budget.Left, context.Time).Quietly();
        var outcome = deciding.IsCompleted ? await deciding : CommitOutcome.Unknown(id);
        if (outcome.Failure is { } failure)
            return TransactResult.Failed(failure);
        if (outcome.Repeated is { } repeated)
            return await IdempotencyLookup.AnswerOfAsync(context, request, repeated, id, budget);
        if (
            (outcome.Found ?? await RecallAsync(context, commit.Anchor, outcome.CommitTimestamp, budget))
            is not { } found
        )
            return RepeatedAnswers.Lost(id, outcome.CommitTimestamp);
        findings.Add(commit.Anchor.Work.Part!, found);
        return findings.Result with { Committed = true, CommitTimestamp = outcome.CommitTimestamp, Transaction = id };
    }

    private static async Task<CommitOutcome> DecideAsync(DistributedCommit commit, TimeBudget budget)
    {
        CommitOutcome outcome;
        try
        {
            outcome = await commit.RunAsync(budget);
        }
        catch (OutOfMemoryException)
        {
            outcome = CommitOutcome.Unknown(commit.Anchor.Work.Transaction);
        }

        if (outcome.Status == TransactionStatus.Unknown)
            commit.FindOutcomeAsync().Abandon();
        return outcome;
    }

    /// <summary>
    /// Finds the anchor's results after its answer was lost. It saw the versions just below the commit, which never
    /// change. Reads find them also after a split. Returns null if one of them fails.
    /// </summary>
    private static async Task<TransactResult?> RecallAsync(
        CoordinatorContext context,
        CommitParticipant anchor,
        Timestamp commit,
        TimeBudget budget
    )
    {
        var (request, keyspace, hasFailed) = (anchor.Work.Part!.Request, anchor.Keyspace, false);
        var reads = await Task.WhenAll(request.Reads.Select(read => FindAsync(read.Start)));
        var bases = await Task.WhenAll(
            request.Writes.Select(write =>
                WriteRules.NeedOf(request, write).IsForAnswer
                    ? FindAsync(write.Write.Key)
                    : Task.FromResult<ScanItem?>(null)
            )
        );
        return hasFailed
            ? null
            : new()
            {
                Reads = Array.ConvertAll(reads, item => new TransactFound { Item = item }),
                Increments =
                [
                    .. request.Writes.Zip(bases, (write, item) => WriteRules.Make(write, item, commit.Previous).Sum),
                ],
                Existed = WriteRules.Existed(request, index => bases[index] is not null),
            };

        async Task<ScanItem?> FindAsync(ReadOnlyMemory<byte> key)
        {
            var read = await context.Ranges.ReadAsync(
                keyspace.Name,
                new(key, commit.Previous, Generation: 0),
                budget.Left,
                CancellationToken.None
            );
            if (read.Failure is not null)
                hasFailed = true;
            return read.ExpiresAt == commit
                ? null
                : WriteRules.ToItem(RoutingKey.ToUserKey(keyspace.Partitioning, key), read);
        }
    }
}
