namespace GrainDb.Shared;

/// <summary>The rules of one <c>UpdateAsync</c>: a read and a conditional put, repeated while others win.</summary>
internal sealed class KeyUpdate(TimeProvider time, TimeSpan timeout)
{
    private readonly long _began = time.GetTimestamp();
    private int _mismatches;

    /// <summary>Only a key with an expiry needs <paramref name="keep"/>, which earlier nodes refuse.</summary>
    public static TimeSpan? LifetimeOf(bool exists, DateTimeOffset? expiresAt, TimeSpan? ttl, TimeSpan keep) =>
        !exists ? ttl
        : expiresAt is null ? null
        : keep;

    /// <summary>Whether another round follows a put, and after which pause.</summary>
    public bool Repeats(bool isMismatch, out TimeSpan pause)
    {
        pause = isMismatch ? Backoff.After(_mismatches++) : TimeSpan.Zero;
        return isMismatch && time.GetElapsedTime(_began) < timeout;
    }
}
