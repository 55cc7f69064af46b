using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Interfaces.Values;

/// <summary>
/// Parses and formats durations: a whole number and a unit, like <c>500ms</c>, <c>60s</c>, <c>15m</c>, <c>1h</c>,
/// <c>7d</c>. Definitions of sagas are stored and hashed in this form, so the output must not change.
/// </summary>
public static class DurationText
{
    private static readonly (string Unit, long Ticks)[] Units =
    [
        ("ms", TimeSpan.TicksPerMillisecond),
        ("s", TimeSpan.TicksPerSecond),
        ("m", TimeSpan.TicksPerMinute),
        ("h", TimeSpan.TicksPerHour),
        ("d", TimeSpan.TicksPerDay),
    ];

    /// <summary>Reads a header, parameter or member of a request, whose name the error repeats.</summary>
    /// <exception cref="GrainDbException">The text is no duration, or is out of bounds.</exception>
    internal static TimeSpan Read(string name, string text, TimeSpan least, TimeSpan most)
    {
        if (TryParse(text, out var duration) && duration >= least && duration <= most)
            return duration;
        var detail =
            $"{name} is '{JsonProblem.Shorten(text)}'; "
            + $"it must be from {Format(least)} to {Format(most)}, a whole number with its unit.";
        throw new GrainDbException(Failure.NotApplied(Errors.ErrorCode.InvalidRequest, detail));
    }

    /// <summary>Returns false if the text is no duration, or if a <see cref="TimeSpan"/> cannot hold it.</summary>
    public static bool TryParse([NotNullWhen(true)] string? text, out TimeSpan duration)
    {
        duration = default;
        var digits = text.AsSpan().IndexOfAnyExceptInRange('0', '9');
        if (
            digits <= 0
            || !long.TryParse(text.AsSpan(0, digits), NumberStyles.None, CultureInfo.InvariantCulture, out var count)
        )
            return false;
        foreach (var (unit, ticks) in Units)
        {
            if (!text.AsSpan(digits).SequenceEqual(unit) || count > TimeSpan.MaxValue.Ticks / ticks)
                continue;
            duration = TimeSpan.FromTicks(count * ticks);
            return true;
        }

        return false;
    }

    /// <summary>Formats a duration with the largest unit that divides it. Drops parts of a millisecond.</summary>
    public static string Format(TimeSpan duration)
    {
        if (duration.Ticks == 0)
            return "0s";
        for (var i = Units.Length - 1; i > 0; i--)
        {
            if (duration.Ticks % Units[i].Ticks == 0)
                return string.Create(CultureInfo.InvariantCulture, $"{duration.Ticks / Units[i].Ticks}{Units[i].Unit}");
        }

        return string.Create(CultureInfo.InvariantCulture, $"{duration.Ticks / TimeSpan.TicksPerMillisecond}ms");
    }
}
