using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Server;

/// <summary>Repeats a transaction in one request until its outcome is known. It takes effect once.</summary>
internal static class RepeatedTransaction
{
    /// <summary>The key is random, so no other request has it. Checks alone store nothing, and need none.</summary>
    public static TransactRequest WithKey(NodeAccess node, TransactRequest request) =>
        request.Writes.Count == 0
            ? request
            : request with
            {
                Idempotency = new(Guid.NewGuid().ToString("N"), RequestHash: 0, Answer: default)
                {
                    Lifetime = 2 * node.Timeout,
                },
            };

    /// <summary>
    /// After an attempt without an answer, a later refusal or failed check proves that nothing is written only if it is
    /// final.
    /// </summary>
    public static async ValueTask<TransactResult> RunAsync(
        NodeAccess node,
        TransactRequest request,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(node.Time, node.Timeout);
        TransactResult? unknown = null;
        for (var round = 0; ; round++)
        {
            // An attempt that lies in a paused node must not begin after the range has forgotten its brief key.
            if (request.Idempotency is { } key)
                request = request with
                {
                    Idempotency = key with { NotAfter = node.Clock.Now().Add(budget.Left + node.Clock.MaxOffset) },
                };
            var result = await node.Transactions.TransactAsync(request, budget.Left, cancellationToken);
            if (result is { Failure: null, Committed: false, IsFinal: false })
                return unknown ?? result;
            if (result.Failure is not { Outcome: not Outcome.Applied, IsUndecidable: false } failure)
                return result;
            if (failure.Outcome == Outcome.Unknown && request.Idempotency is { } stamp)
            {
                unknown = result;
                request = request with
                {
                    Idempotency = stamp with { FollowsUnanswered = true, Lifetime = TimeSpan.Zero },
                };
            }

            if (
                failure is { Outcome: Outcome.NotApplied, Retryable: false, Code: not ErrorCode.UntimelyAttempt }
                || !await budget.TryPauseAsync(Client.Core.Backoff.After(round), cancellationToken)
            )
                return unknown ?? result;
        }
    }
}
