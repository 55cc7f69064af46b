using System.Globalization;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Api.Requests;

/// <summary>Formats times in JSON: RFC 3339, UTC, with milliseconds.</summary>
internal static class Rfc3339
{
    // The last millisecond of a DateTimeOffset. A timestamp can be later.
    private static readonly long LastMillisecond = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    public static string Format(Timestamp timestamp) =>
        Format(DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(timestamp.Milliseconds, LastMillisecond)));

    public static string Format(DateTimeOffset time) =>
        time.ToUniversalTime().ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
}
