using GrainDb.Interfaces.Errors;

namespace GrainDb.Interfaces.Leases;

/// <summary>Bounds of leases. Every node of a cluster has the same.</summary>
public static class LeaseLimits
{
    /// <summary>Most keys that belong to one lease.</summary>
    public const int MaxKeys = 1_000;

    /// <summary>Shortest time to live.</summary>
    public static readonly TimeSpan MinTimeToLive = TimeSpan.FromSeconds(2);

    /// <summary>Longest time to live.</summary>
    public static readonly TimeSpan MaxTimeToLive = TimeSpan.FromHours(1);

    /// <summary>Returns why no lease can have this time to live; null if one can.</summary>
    public static Failure? Check(TimeSpan timeToLive) =>
        timeToLive >= MinTimeToLive && timeToLive <= MaxTimeToLive
            ? null
            : Failure.NotApplied(
                Errors.ErrorCode.InvalidRequest,
                FormattableString.Invariant($"the ttl of a lease must be 2s to 1h; it is {timeToLive.TotalSeconds}s")
            );
}
