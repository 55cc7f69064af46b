using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Transactions;

/// <summary>Asks a leader's queue for an advisory lock on keys, or releases one. The leader logs nothing.</summary>
/// <param name="Id">Names the claim.</param>
/// <param name="Keys">All its keys, each once; empty to release it.</param>
/// <param name="Clock">The sender's clock.</param>
[GenerateSerializer, Immutable, Alias("graindb.range-claim")]
public sealed record RangeClaim(
    [property: Id(0)] TransactionId Id,
    [property: Id(1)] ClaimedKey[] Keys,
    [property: Id(2)] Timestamp Clock
)
{
    /// <summary>How long the last attempt of its transaction took; zero if that is unknown.</summary>
    [Id(3)]
    internal TimeSpan LastDuration { get; init; }

    /// <summary>Whether its transaction holds busy keys in another queue, whose users wait for it meanwhile.</summary>
    [Id(4)]
    internal bool HoldsOthers { get; init; }

    /// <summary>Of a release: whether the holder gave up before its commit, as a cancelled caller does.</summary>
    [Id(5)]
    internal bool IsAbandoned { get; init; }
}

/// <summary>One key of a claim.</summary>
/// <param name="Hash">Of the keyspace's name and the user's key.</param>
/// <param name="IsShared">Whether other shared claims may hold the key at the same time.</param>
[GenerateSerializer, Immutable, Alias("graindb.claimed-key")]
public readonly record struct ClaimedKey([property: Id(0)] ulong Hash, [property: Id(1)] bool IsShared);

/// <summary>Answer to <see cref="RangeClaim"/>: the transaction may go on, with its claim or without.</summary>
[GenerateSerializer, Immutable, Alias("graindb.claim-result")]
public sealed record ClaimResult : IFailable<ClaimResult>
{
    /// <summary>Null if the queue has answered.</summary>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>The highest clock of earlier holders. A snapshot above it has their commits.</summary>
    [Id(1)]
    public Timestamp Clock { get; init; }

    /// <summary>Whether other claims were in the way.</summary>
    [Id(2)]
    public bool HasWaited { get; init; }

    /// <summary>Whether it goes on without its claim, because the wait was too long or the queue is full.</summary>
    [Id(3)]
    internal bool IsDenied { get; init; }

    /// <summary>A failed request.</summary>
    public static ClaimResult Failed(Failure failure) => new() { Failure = failure };
}
