using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// Finds the outcome of a transaction whose intent a node has met. It asks the transaction's anchor, which alone
/// decides, and sends the decision to all participants. If there is no decision and the intent is older than
/// <see cref="TransactionLimits.PrepareTimeout"/>, the coordinator is considered lost. The anchor is then asked to log
/// an abort, unless it has committed. After the deadline no commit is possible. The anchor remembers a commit until all
/// intents are resolved, so a missing commit then means an abort.
/// <para>
/// Several nodes and the coordinator may do this at the same time, because the anchor's log has only one first
/// decision. After a crash the intent still exists, and another node finds it again.
/// </para>
/// </summary>
internal sealed class TransactionRecovery
{
    private readonly ITransactionRanges _ranges;
    private readonly IResolutions _resolutions;
    private readonly HybridLogicalClock _clock;

    /// <summary>Creates the recovery of one node.</summary>
    public TransactionRecovery(ITransactionRanges ranges, IResolutions resolutions, HybridLogicalClock clock)
    {
        _ranges = ranges;
        _resolutions = resolutions;
        _clock = clock;
    }

    /// <summary>Finds or makes the decision, and sends it to the participants.</summary>
    /// <param name="participants">All ranges of the transaction, with the anchor first.</param>
    /// <param name="deadline">The transaction's deadline.</param>
    /// <param name="prepared">The timestamp of the oldest intent that was found.</param>
    /// <param name="timeout">The time for the request.</param>
    /// <returns>The decision; null if there is none yet or the anchor did not answer.</returns>
    public async Task<Resolution?> RecoverAsync(
        TransactionId transaction,
        IReadOnlyList<RangeId> participants,
        Timestamp deadline,
        Timestamp prepared,
        TimeSpan timeout
    )
    {
        var isOld = _clock.Now() >= prepared.Add(TransactionLimits.PrepareTimeout);
        var decision =
            isOld && CoordinatorFaults.RecoverWithoutAnchor
                ? new RangeDecision { Outcome = Timestamp.Zero }
                : await _ranges.DecideAsync(
                    participants[0],
                    new RangeDecide(transaction, deadline, Aborts: isOld, IsPrepared: true),
                    timeout
                );
        return Spread(transaction, participants, decision);
    }

    /// <summary>See <see cref="ITransactionRecovery.IsUndecidedAsync"/>.</summary>
    public async Task<bool> IsUndecidedAsync(
        TransactionId transaction,
        IReadOnlyList<RangeId> participants,
        Timestamp deadline,
        TimeSpan timeout
    )
    {
        var request = new RangeDecide(transaction, deadline, Aborts: false, IsPrepared: true);
        var decision = await _ranges.DecideAsync(participants[0], request, timeout);
        return Spread(transaction, participants, decision) is null && decision.Failure is null;
    }

    /// <summary>Sends a commit to the other participants, and tells the anchor when all have confirmed it.</summary>
    /// <param name="resolution">The commit.</param>
    /// <param name="others">The other participants.</param>
    /// <param name="anchor">The range that decided it.</param>
    /// <returns>Whether all have confirmed.</returns>
    public Task<bool> FinishAsync(Resolution resolution, IReadOnlyList<RangeId> others, RangeId anchor) =>
        FinishAsync(_resolutions, resolution, others, anchor);

    internal static async Task<bool> FinishAsync(
        IResolutions resolutions,
        Resolution resolution,
        IReadOnlyList<RangeId> others,
        RangeId anchor
    )
    {
        var confirming = resolutions.ResolveAsync(resolution, others);
        if (!CoordinatorFaults.SettleEarly && !await confirming)
            return false;
        resolutions.Settle(resolution.Transaction, anchor);
        return true;
    }

    /// <summary>Sends the anchor's decision to the participants. Returns null if there is none.</summary>
    private Resolution? Spread(TransactionId transaction, IReadOnlyList<RangeId> participants, RangeDecision decision)
    {
        if (decision is not { Failure: null, Outcome: { } outcome })
            return null;
        var resolution = new Resolution(transaction, outcome);
        _ = _resolutions.ResolveAsync(resolution, participants.Count == 1 ? participants : [.. participants.Skip(1)]);
        return resolution;
    }
}
