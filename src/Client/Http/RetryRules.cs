using GrainDb.Client.Core;

namespace GrainDb.Client.Http;

/// <summary>Decides whether a request is repeated after a failed attempt, and when.</summary>
internal static class RetryRules
{
    /// <summary>
    /// An endpoint that hangs gets at least this much time, so that a slow answer is not taken for none.
    /// </summary>
    private static readonly TimeSpan LeastAttempt = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Whether the same request may be sent again. After an unknown outcome a <see cref="Call.Write"/> still takes
    /// effect once, while the database remembers its idempotency key. A <see cref="Call.WriteAgain"/> has none, and can
    /// take effect twice. A transaction that met a conflict or has ended must run again as a whole, with other reads.
    /// </summary>
    public static bool MayRepeat(Failure failure, bool isInTransaction) =>
        failure.Outcome switch
        {
            Outcome.Unknown => !failure.IsUndecidable,
            Outcome.NotApplied => failure.IsTemporary && !(isInTransaction && failure.EndsTransaction),
            _ => false,
        };

    /// <summary>
    /// Returns the failure to report if the time runs out now. The last attempt has so little time that it can come too
    /// late, and that must not hide why the attempts before it failed.
    /// </summary>
    /// <param name="last">The failure of the last attempt.</param>
    /// <param name="limit">The time that this attempt had.</param>
    /// <param name="before">What would have been reported without it.</param>
    public static Failure ReasonAfter(Failure last, TimeSpan limit, Failure? before)
    {
        // A query spends nearly all of an attempt's time waiting for its index, so a short pause loses the answer.
        if (before is { Code: Failure.IndexNotReady } && last.Code == Failure.NoAnswer && limit <= LeastAttempt)
            return before;
        return last.Code == Failure.UntimelyAttempt ? before ?? last : last;
    }

    /// <summary>
    /// Returns what the caller of a request is told after its last attempt. Whoever refuses that one may know nothing
    /// about an earlier attempt, which may have taken effect elsewhere. So the outcome stays unknown once it was,
    /// unless the database says that the request took effect, that its refusal is final, or that the transaction has
    /// ended.
    /// </summary>
    public static Failure Conclude(Failure last, Call call, bool isEarlierUnknown)
    {
        last = RequestKeys.AddTo(last, call);
        if (!call.IsWrite)
            return last with { Outcome = Outcome.NotApplied };
        return
            isEarlierUnknown
            && last is { Outcome: not Outcome.Applied, IsFinal: false }
            && !(call.IsInTransaction && last.EndsTransaction)
            ? last with
            {
                Outcome = Outcome.Unknown,
            }
            : last;
    }

    /// <summary>Checks that the failed checks of a transaction hold for all its attempts.</summary>
    /// <param name="call">The transaction.</param>
    /// <param name="isFinal">Whether the database says so.</param>
    /// <exception cref="GrainDbException">An earlier attempt may still commit.</exception>
    public static void RequireFinal(Call call, bool isFinal)
    {
        if (call.IsWrite && call.MayArriveAgain && !isFinal)
            throw new GrainDbException(
                Failure.OutcomeUnknown,
                Outcome.Unknown,
                "A check does not hold now, but an earlier attempt had no response, and may still commit."
            );
    }

    /// <summary>
    /// How long one attempt can take. While there are other endpoints it leaves them half of the time, because this one
    /// may hang.
    /// </summary>
    public static TimeSpan LimitAttempt(TimeSpan left, bool hasOthers)
    {
        var share = left / 2 > LeastAttempt ? left / 2 : LeastAttempt;
        return hasOthers && share < left ? share : left;
    }

    /// <summary>
    /// How long to wait before the next attempt: not at all while another endpoint has not had its chance, else a
    /// random time that grows with each round, so that many clients do not come back at once.
    /// </summary>
    /// <param name="failure">Of the last attempt.</param>
    /// <param name="attempts">Number of attempts so far.</param>
    /// <param name="endpoints">Number of endpoints.</param>
    public static TimeSpan PauseAfter(Failure failure, int attempts, int endpoints) =>
        failure.IsOfEndpoint && attempts % endpoints != 0
            ? TimeSpan.Zero
            : failure.RetryAfter + Backoff.After((attempts - 1) / endpoints);
}
