using GrainDb.Api.Transactions;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Server.Backend;

/// <summary>Repeats a transaction in one request until its outcome is known. It takes effect once.</summary>
internal static class RepeatedTransaction
{
    /// <summary>
    /// After an attempt without an answer, a later refusal or failed check proves that nothing is written only if it is
    /// final. Until such an attempt, it leaves temporary refusals to <see cref="NodeAccess"/>.
    /// </summary>
    /// <exception cref="NodeException">It failed. The outcome is that of all attempts.</exception>
    public static async ValueTask<TransactResult> RunAsync(
        NodeAccess node,
        TransactRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(node.Time, timeout);
        var clock = node.Get<HybridLogicalClock>();
        for (var round = 0; ; round++)
        {
            // An attempt that lies in a paused node must not begin after the range has forgotten its brief key.
            if (request.Idempotency is { } key)
                request = request with
                {
                    Idempotency = key with { NotAfter = clock.Now().Add(budget.Left + clock.MaxOffset) },
                };
            var isInDoubt = request.Idempotency is { FollowsUnanswered: true };
            var result = await node.Transactions.TransactAsync(request, budget.Left, cancellationToken);
            if (FailureOf(request, result, isInDoubt) is not { } failure)
                return result;
            if (failure is { Outcome: Outcome.Applied } or { IsFinal: true } or { IsUndecidable: true })
                throw new NodeException(failure);

            if (failure.Outcome == Outcome.Unknown && request.Idempotency is { } stamp)
                request = request with
                {
                    Idempotency = stamp with { FollowsUnanswered = true, Lifetime = TimeSpan.Zero },
                };
            var mayRepeat =
                failure is { Outcome: Outcome.Unknown } or { Code: ErrorCode.UntimelyAttempt }
                || (isInDoubt && failure.Retryable);
            if (!mayRepeat || !await budget.TryPauseAsync(Client.Core.Backoff.After(round), cancellationToken))
                throw new NodeException(isInDoubt ? failure with { Outcome = Outcome.Unknown } : failure);
        }
    }

    /// <summary>Returns null if the result is the answer for all attempts.</summary>
    private static Failure? FailureOf(TransactRequest request, TransactResult result, bool isInDoubt)
    {
        if (result.Failure is not null)
            return result.Failure;
        if (isInDoubt && result is { Committed: false, IsFinal: false })
            return Failure.Undecidable(
                "A check does not hold now, but an earlier attempt had no response, and may still commit."
            );
        return TransactApi.IsComplete(request, result) ? null : TransactApi.Incomplete(result);
    }
}
