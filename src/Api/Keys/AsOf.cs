using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Api.Keys;

/// <summary>
/// Parses <c>?asOf=</c>: a timestamp (16 hex digits) or an RFC 3339 time. A time means the end of its millisecond, so
/// that commits in that millisecond are visible.
/// </summary>
internal static class AsOf
{
    /// <summary>
    /// How far a snapshot can be ahead of this machine's clock. After the nodes' clocks were set back, timestamps can
    /// stay ahead for up to a day. Within this limit, the serving node refuses snapshots that are ahead of its
    /// timestamps.
    /// </summary>
    public static readonly TimeSpan MaxAhead = TimeSpan.FromHours(24) + TimeSpan.FromSeconds(1);

    /// <summary>Parses a snapshot; zero, which means now, for null.</summary>
    public static Timestamp Parse(string? text, TimeProvider time)
    {
        if (text is null)
            return Timestamp.Zero;
        if (!TryParse(text, out var timestamp))
            throw BadInput.Request(
                $"asOf is '{QueryParameters.Shorten(text)}'; "
                    + "it must be a timestamp of 16 hex digits or an RFC 3339 time with its offset, such as "
                    + $"2030-01-31T12:00:00Z{(HasLostItsPlus(text) ? " (in a URL, write + as %2B)" : "")}."
            );
        if (timestamp.IsZero)
            throw BadInput.Request("asOf is 0, which is before every version; it must be a timestamp above 0.");
        if (IsInFuture(timestamp, time))
            throw BadInput.Request(
                $"asOf is '{QueryParameters.Shorten(text)}', which is in the future; it must not be after the present."
            );
        return timestamp;
    }

    /// <summary>Parses both forms, without checking the bounds.</summary>
    public static bool TryParse(string text, out Timestamp timestamp) =>
        Timestamp.TryParse(text, out timestamp) || Rfc3339.TryParse(text, out timestamp);

    /// <summary>Whether a snapshot is further ahead than timestamps can be.</summary>
    public static bool IsInFuture(Timestamp timestamp, TimeProvider time) =>
        timestamp.Milliseconds > time.GetUtcNow().Add(MaxAhead).ToUnixTimeMilliseconds();

    /// <summary>A URL turns the + of an offset into a space.</summary>
    private static bool HasLostItsPlus(string text) =>
        text is [.., ' ', _, _, ':', _, _] && Rfc3339.TryParse($"{text[..^6]}+{text[^5..]}", out _);
}
