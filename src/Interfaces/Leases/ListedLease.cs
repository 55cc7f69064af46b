namespace GrainDb.Interfaces.Leases;

/// <summary>A living lease, as operators see it.</summary>
/// <param name="Digest">See <see cref="LeaseDigest"/>.</param>
/// <param name="TimeToLive">How long it lives after a renewal.</param>
/// <param name="ExpiresAt">The earliest time at which it ends without another renewal.</param>
/// <param name="Remaining">The time until then; zero if that has passed.</param>
/// <param name="Keys">Its keys.</param>
/// <param name="KeysUncertain">Why the keys may be too few or too many; null if they are exact.</param>
internal sealed record ListedLease(
    string Digest,
    TimeSpan TimeToLive,
    DateTimeOffset ExpiresAt,
    TimeSpan Remaining,
    IReadOnlyList<LeasedKey> Keys,
    string? KeysUncertain
);
