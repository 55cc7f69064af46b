using System.Globalization;

namespace GrainDb.Providers.Rows;

/// <summary>A version is 16 hex digits: 12 of milliseconds, and 4 of a counter. It is also Orleans' ETag.</summary>
internal static class RowVersion
{
    /// <summary>Stands for a row that does not exist.</summary>
    public const string Absent = "absent";

    private const int Digits = 16;
    private const int CounterBits = 16;

    /// <summary>An ETag can be any text, for example that of another provider.</summary>
    public static bool CanMatch(string? expected) =>
        expected is null or Absent
        || (
            expected.Length == Digits
            && long.TryParse(expected, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number)
            && number > 0
        );

    public static long ToNumber(string version) => Convert.ToInt64(version, 16);

    public static DateTimeOffset ToTime(string version) => ToTime(ToNumber(version));

    public static DateTimeOffset ToTime(long version) =>
        DateTimeOffset.FromUnixTimeMilliseconds(version >> CounterBits);

    /// <summary>The last version of a millisecond, so that a read at the time of a write sees that write.</summary>
    public static string LastAt(DateTimeOffset time) => $"{Math.Max(0, time.ToUnixTimeMilliseconds()):x12}ffff";
}
