using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>Sends decisions to participants.</summary>
internal interface IResolutions
{
    /// <summary>Sends a decision to every participant, and repeats it until each has it durably.</summary>
    /// <returns>
    /// True if all have confirmed. False if the queue gave up, and recovery or the anchor will do it. Never fails.
    /// </returns>
    Task<bool> ResolveAsync(Resolution resolution, IReadOnlyList<RangeId> participants);

    /// <summary>
    /// Tells an anchor, after a short delay, that all other participants have confirmed a commit. Never fails. If the
    /// message is lost, the anchor sends the decisions again.
    /// </summary>
    void Settle(TransactionId transaction, RangeId anchor);

    /// <summary>Sends a range its decisions beside earlier calls, because somebody waits for them.</summary>
    void Hurry(RangeId range) { }
}
