using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// Decides what a transaction appends to one saga's log. A <see cref="SagaDriver"/> forms the batches, so they are
/// those that an activation would have appended, with the row <c>failedOver</c> if the log needs one. They commit
/// together, if the first one's sequence number is still free. An activation of the saga then loses its next append, as
/// it would to another activation.
/// </summary>
/// <param name="Batches">In order; none if the log has all the requests already.</param>
/// <param name="Refusal">Why a request is refused, so that the transaction must not commit; otherwise null.</param>
internal sealed record TransactionAppends(IReadOnlyList<SagaEffect.Append> Batches, Failure? Refusal)
{
    /// <param name="id">The saga's id.</param>
    /// <param name="state">The saga as its log has it; null if there is none.</param>
    /// <param name="failedOverAt">The last forced failover of the log.</param>
    /// <param name="now">The time.</param>
    /// <param name="requests">They make the proposals, in the order of the transaction's calls.</param>
    public static TransactionAppends Form(
        string id,
        SagaState? state,
        DateTimeOffset failedOverAt,
        DateTimeOffset now,
        IReadOnlyList<Func<Action<SagaVerdict>, SagaProposal>> requests
    )
    {
        if (requests.Count > SagaLimits.MaxProposals)
            return new([], TooMany(id, requests.Count));

        var driver = SagaDriver.Beside(id, state, failedOverAt);
        var undecided = requests.Count;
        Failure? refusal = null;
        foreach (var request in requests)
            driver.Propose(request(Note));

        var batches = new List<SagaEffect.Append>();
        while (undecided > 0)
        {
            var effects = driver.Next(now);
            if (refusal is not null)
                return new([], refusal);

            // What follows without a request is left to the saga's activation.
            if (undecided == 0)
                break;
            batches.Add((SagaEffect.Append)effects[0]);
            driver.Appended(SagaAppendOutcome.Appended, now);
        }

        return new(batches, Refusal: null);

        void Note(SagaVerdict verdict)
        {
            undecided--;
            refusal ??= (verdict as SagaVerdict.Refused)?.Why;
        }
    }

    private static Failure TooMany(string id, int count) =>
        Failure.NotApplied(
            ErrorCode.TransactionTooLarge,
            $"the transaction changes saga {id} {count} times; the limit is {SagaLimits.MaxProposals}"
        );
}
