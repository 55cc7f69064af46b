using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace GrainDb.Api.Requests;

/// <summary>
/// Parses and formats durations: a whole number and a unit, like <c>500ms</c>, <c>60s</c>, <c>15m</c>, <c>1h</c>,
/// <c>7d</c>.
/// </summary>
internal static class Duration
{
    private static readonly (string Unit, long Ticks)[] Units =
    [
        ("ms", TimeSpan.TicksPerMillisecond),
        ("s", TimeSpan.TicksPerSecond),
        ("m", TimeSpan.TicksPerMinute),
        ("h", TimeSpan.TicksPerHour),
        ("d", TimeSpan.TicksPerDay),
    ];

    public static TimeSpan Read(string name, string text, TimeSpan least, TimeSpan most) =>
        TryParse(text, out var duration) && duration >= least && duration <= most
            ? duration
            : throw BadInput.Request(
                $"{name} is '{QueryParameters.Shorten(text)}'; "
                    + $"it must be from {Format(least)} to {Format(most)}, a whole number with its unit."
            );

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
