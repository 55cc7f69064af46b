using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Time;

/// <summary>
/// Refuses an attempt of a write whose sender has stopped waiting for it. Such an attempt may have lain in a paused
/// node or in a proxy, while its repetition succeeded and later writes followed, which it would undo.
/// <para>
/// Whoever gives the write its timestamp checks it, in the same step, so that no pause can come in between. The lookup
/// of the idempotency key and of the write's id must come first: a write that has taken effect gets its stored result.
/// </para>
/// </summary>
internal static class NotAfter
{
    /// <summary>
    /// Twice the longest timeout of a request. A time further ahead comes from a wrong clock, and would protect
    /// nothing. Its refusal tells the sender the right time.
    /// </summary>
    public static readonly TimeSpan MaxAhead = TimeSpan.FromMinutes(2);

    /// <summary>Returns the stamp of an attempt that can get a stored result, but never takes effect itself.</summary>
    public static IdempotencyStamp OnlyLookUp(IdempotencyStamp stamp) => stamp with { NotAfter = Timestamp.Zero.Next };

    /// <summary>Returns the refusal of an attempt; null if it may begin.</summary>
    /// <param name="now">The timestamp that the write would get.</param>
    /// <param name="stamp">Its idempotency key, which may have a time; null for none.</param>
    /// <param name="own">The time that the write has apart from a key; zero for none.</param>
    public static Failure? Check(Timestamp now, IdempotencyStamp? stamp, Timestamp own = default)
    {
        var limit = stamp is { NotAfter.IsZero: false } ? stamp.NotAfter : own;
        if (limit.IsZero || AttemptFaults.IgnoreNotAfter)
            return null;
        var left = limit.Milliseconds - now.Milliseconds;
        if (left >= 0 && left <= MaxAhead.TotalMilliseconds)
            return null;
        var why =
            left < 0
                ? $"this attempt came {-left} ms after the latest time that its sender allowed"
                : $"the latest time of this attempt is {left / 1000} s ahead; the limit is {MaxAhead.TotalSeconds} s";
        return Failure.NotApplied(ErrorCode.UntimelyAttempt, why) with { Now = now };
    }
}
