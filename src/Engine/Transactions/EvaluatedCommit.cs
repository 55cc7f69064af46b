using System.Diagnostics.CodeAnalysis;
using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// One attempt of a one-request transaction without a snapshot. Each range evaluates its own part: the others while
/// they prepare, and the anchor while it commits. A prepare locks every key that it has evaluated, and the commit lies
/// above all prepares and below every expiry that they have found. So all values hold at the commit.
/// </summary>
internal static class EvaluatedCommit
{
    /// <returns>False if the transaction needs a snapshot. Nothing was sent then.</returns>
    public static bool TryBegin(
        CoordinatorContext context,
        TransactRequest request,
        TransactionId id,
        TimeBudget budget,
        [NotNullWhen(true)] out Task<TransactResult>? result
    )
    {
        result = null;
        if (new RangeParts(request, context.EvaluatingRoutesOf).Divide(id, context.Clock.Now()) is not { } parts)
            return false;

        // Only the anchor knows the whole answer, so it must be the range that stores it.
        var findings = new Findings(request);
        var commit = new DistributedCommit(context, id, parts, findings);
        if (request.Idempotency is null || commit.Anchor.Work.Idempotency is not null)
            result = RunAsync(context, commit, findings, budget);
        return result is not null;
    }

    private static async Task<TransactResult> RunAsync(
        CoordinatorContext context,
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
            return RepeatedAnswers.OfTransaction(repeated, id);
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
                write.Increment is not null || WriteRules.IsReportedDelete(request, write)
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
                    .. request.Writes.Zip(bases, (write, item) =>
                        write.Increment is { } by ? Increment.Add(item?.Value, by) : null
                    ),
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
