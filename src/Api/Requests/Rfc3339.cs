using System.Globalization;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Api.Requests;

/// <summary>Times in RFC 3339. Answers have them in UTC, with milliseconds.</summary>
internal static class Rfc3339
{
    // The last millisecond of a DateTimeOffset. A timestamp can be later.
    private static readonly long LastMillisecond = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    private static readonly string[] Formats =
    [
        "yyyy-MM-dd'T'HH:mm:ssK",
        "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK",
        "yyyy-MM-dd' 'HH:mm:ssK",
        "yyyy-MM-dd' 'HH:mm:ss.FFFFFFFK",
    ];

    public static string Format(Timestamp timestamp) =>
        Format(DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(timestamp.Milliseconds, LastMillisecond)));

    public static string Format(DateTimeOffset time) =>
        time.ToUniversalTime().ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>Parses a time with its offset. The result is the last timestamp of that millisecond.</summary>
    public static bool TryParse(string text, out Timestamp timestamp)
    {
        timestamp = default;
        var hasOffset =
            text.EndsWith('Z') || text.EndsWith('z') || (text.Length > 6 && text[^6] is '+' or '-' && text[^3] == ':');
        if (
            !hasOffset
            || !DateTimeOffset.TryParseExact(
                text.ToUpperInvariant(),
                Formats,
                CultureInfo.InvariantCulture,
                DateTimeStyles.None,
                out var time
            )
            || time.ToUnixTimeMilliseconds() is < 0 or > Timestamp.MaxMilliseconds
        )
            return false;
        timestamp = Timestamp.FromParts(time.ToUnixTimeMilliseconds(), ushort.MaxValue);
        return true;
    }
}
