using System.Globalization;

namespace GrainDb.Client.Core;

/// <summary>A version or a timestamp is 16 hex digits: 12 of milliseconds since 1970, and 4 of a counter.</summary>
internal static class Versions
{
    private const int CounterBits = 16;

    public static long ToNumber(string version) =>
        long.Parse(version, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);

    public static string ToText(long version) => version.ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>Returns a timestamp below all that a clock has drawn in some time before this one.</summary>
    public static long Before(long timestamp, TimeSpan time) =>
        (((timestamp >> CounterBits) - Durations.Milliseconds(time)) << CounterBits) - 1;

    public static DateTimeOffset ToTime(long version) =>
        DateTimeOffset.FromUnixTimeMilliseconds(version >> CounterBits);
}
