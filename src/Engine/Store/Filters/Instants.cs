using System.Globalization;

namespace GrainDb.Engine.Filters;

/// <summary>
/// Reads the times of RFC 3339, section 5.6. The framework's parsers round long fractions, refuse leap seconds and
/// large offsets, and can change between versions, which stored entries must not depend on.
/// </summary>
internal static class Instants
{
    private const int YearsOfCycle = 400;
    private const int DaysOfCycle = 146_097;

    public static bool IsDate(ReadOnlySpan<byte> text) => Fits(text, "0000-00-00"u8);

    /// <summary>Writes what <see cref="Read"/> has returned, in UTC.</summary>
    public static string Format(long ticks)
    {
        var (cycles, rest) = Math.DivRem(ticks, DaysOfCycle * TimeSpan.TicksPerDay);
        var time = new DateTime(rest, DateTimeKind.Utc);
        var year = time.Year + ((cycles - 1) * YearsOfCycle);
        return string.Create(CultureInfo.InvariantCulture, $"{year:0000}-{time:MM-dd'T'HH:mm:ss.FFFFFFF}Z");
    }

    /// <summary>
    /// Returns a positive number of 100 ns; null if the text is no time. No offset means UTC, and a date its midnight.
    /// </summary>
    public static long? Read(ReadOnlySpan<byte> text)
    {
        if (IsDate(text))
            return Read([.. text, .. "T00:00:00"u8]);
        if (text.Length < 19 || !IsDate(text[..10]) || !"Tt "u8.Contains(text[10]) || !Fits(text[11..19], "00:00:00"u8))
            return null;
        var (cycle, year) = Math.DivRem((Two(text) * 100) + Two(text[2..]), YearsOfCycle);
        var (month, day, second) = (Two(text[5..]), Two(text[8..]), Two(text[17..]));
        if (month is < 1 or > 12 || day < 1 || day > DateTime.DaysInMonth(YearsOfCycle + year, month) || second > 60)
            return null;
        var days = (cycle * DaysOfCycle) + new DateOnly(YearsOfCycle + year, month, day).DayNumber;
        var ticks = (days * TimeSpan.TicksPerDay) + ReadClock(text[11..16]) + (second * TimeSpan.TicksPerSecond);

        var at = 19;
        if (text[at..] is [(byte)'.', >= (byte)'0' and <= (byte)'9', ..])
        {
            for (
                var unit = TimeSpan.TicksPerSecond / 10;
                ++at < text.Length && char.IsAsciiDigit((char)text[at]);
                unit /= 10
            )
                ticks += (text[at] - '0') * unit;
        }

        return text[at..] switch
        {
            [] or [(byte)'Z' or (byte)'z'] => ticks,
            [(byte)'+', .. var offset] => ticks - ReadClock(offset),
            [(byte)'-', .. var offset] => ticks + ReadClock(offset),
            _ => null,
        };
    }

    private static long? ReadClock(ReadOnlySpan<byte> text) =>
        Fits(text, "00:00"u8) && (Two(text), Two(text[3..])) is (< 24 and var hours, < 60 and var minutes)
            ? ((hours * 60) + minutes) * TimeSpan.TicksPerMinute
            : null;

    private static int Two(ReadOnlySpan<byte> digits) => ((digits[0] - '0') * 10) + digits[1] - '0';

    /// <summary>A zero in the pattern stands for any digit.</summary>
    private static bool Fits(ReadOnlySpan<byte> text, ReadOnlySpan<byte> pattern)
    {
        var fits = text.Length == pattern.Length;
        for (var i = 0; fits && i < text.Length; i++)
            fits = pattern[i] == '0' ? char.IsAsciiDigit((char)text[i]) : text[i] == pattern[i];
        return fits;
    }
}
