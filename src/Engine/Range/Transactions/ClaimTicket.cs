using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>One claim in a <see cref="KeyQueue"/>. Its task ends its wait. Requires the queue's gate.</summary>
/// <param name="request">What it asks for.</param>
/// <param name="keys">The lines of its keys.</param>
/// <param name="arrival">Its place in all lines.</param>
/// <param name="enteredAt">When it began to wait.</param>
internal sealed class ClaimTicket(
    RangeClaim request,
    (ClaimLine Line, bool IsShared)[] keys,
    long arrival,
    TimeSpan enteredAt
) : TaskCompletionSource<ClaimResult>
{
    public TransactionId Id => request.Id;

    public TimeSpan LastDuration => request.LastDuration;

    public (ClaimLine Line, bool IsShared)[] Keys => keys;

    public bool HoldsOthers => request.HoldsOthers;

    public long Arrival => arrival;

    public TimeSpan EnteredAt => enteredAt;

    /// <summary>Null while it waits.</summary>
    public TimeSpan? GrantedAt { get; set; }

    public bool Holds => GrantedAt is not null;

    /// <summary>How often a later claim has got one of its keys first.</summary>
    public int Overtakes { get; set; }

    /// <summary>Whether it was granted out of its turn.</summary>
    public bool HasJumped { get; set; }
}
