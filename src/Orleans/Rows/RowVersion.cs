using System.Globalization;
using GrainDb.Client.Core;

namespace GrainDb.Providers.Rows;

/// <summary>A version is 16 hex digits: 12 of milliseconds, and 4 of a counter. It is also Orleans' ETag.</summary>
internal static class RowVersion
{
    /// <summary>Stands for a row that does not exist.</summary>
    public const string Absent = "absent";

    private const int Digits = 16;

    /// <summary>An ETag can be any text, for example that of another provider.</summary>
    public static bool CanMatch(string? expected) =>
        expected is null or Absent
        || (
            expected.Length == Digits
            && long.TryParse(expected, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number)
            && number > 0
        );

    public static DateTimeOffset ToTime(string version) => Versions.ToTime(Versions.ToNumber(version));

    /// <summary>The last version of a millisecond, so that a read at the time of a write sees that write.</summary>
    public static string LastAt(DateTimeOffset time) => $"{Math.Max(0, time.ToUnixTimeMilliseconds()):x12}ffff";
}
