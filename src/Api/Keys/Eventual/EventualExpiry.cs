using GrainDb.Api.Requests;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Values;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys.Eventual;

/// <summary>
/// The expiry of a PUT of an eventual key. A client keeps an expiry by sending the header of its read back. The header
/// overrides <c>ttl</c>, so that a request can have both, and still expires on nodes that do not know the header.
/// </summary>
/// <param name="At">A fixed expiry; zero for none. It may have passed.</param>
/// <param name="TimeToLive">The time that is left; null for never.</param>
internal readonly record struct EventualExpiry(Timestamp At, TimeSpan? TimeToLive)
{
    public static EventualExpiry Read(IHeaderDictionary headers, QueryParameters query, TimeProvider time)
    {
        var timeToLive = Requests.TimeToLive.ParseEventual(query.Text(KeyWrites.TimeToLiveParameter));
        if (Headers.Single(headers, KeyHeaders.ExpiresAt) is not { } text)
            return new(Timestamp.Zero, timeToLive);
        var now = time.GetUtcNow();
        var latest = Timestamp.FromTime(now + KeyLimits.MaxTimeToLive + AsOf.MaxAhead);
        if (!AsOf.TryParse(text, out var parsed) || parsed.Milliseconds == 0 || parsed > latest)
            throw BadInput.Request(
                $"{KeyHeaders.ExpiresAt} is '{QueryParameters.Shorten(text)}'; it must be an RFC 3339 time with its "
                    + $"offset, at most {DurationText.Format(KeyLimits.MaxTimeToLive)} ahead."
            );
        return Fixed(Timestamp.FromTime(parsed.ToTime()), Timestamp.FromTime(now));
    }

    /// <summary>The expiry for a value that replaces others: the latest of theirs.</summary>
    public static EventualExpiry Latest(EventualContent replaced, Timestamp now) =>
        replaced.Values.Count == 0 || replaced.Values.Any(value => value.ExpiresAt.IsZero)
            ? default
            : Fixed(replaced.Values.Max(value => value.ExpiresAt), now);

    private static EventualExpiry Fixed(Timestamp at, Timestamp now) =>
        new(at, TimeSpan.FromMilliseconds(Math.Max(1, at.Milliseconds - now.Milliseconds)));
}
