namespace GrainDb.Api.Idempotency;

/// <summary>The <c>Idempotency-Key</c> of a request.</summary>
/// <param name="Text">The key as ranges know it.</param>
/// <param name="Lifetime">See <see cref="Interfaces.Transactions.IdempotencyStamp.Lifetime"/>.</param>
/// <param name="Scope">See <see cref="Interfaces.Transactions.IdempotencyStamp.Scope"/>.</param>
internal sealed record SentKey(string Text, TimeSpan Lifetime, uint Scope)
{
    /// <summary>See <see cref="Interfaces.Transactions.IdempotencyStamp.FollowsUnanswered"/>.</summary>
    public bool FollowsUnanswered { get; init; }

    /// <summary>See <see cref="Interfaces.Transactions.IdempotencyStamp.NotAfter"/>.</summary>
    public Interfaces.Keys.Timestamp NotAfter { get; init; }
}
