using System.Globalization;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Files;

/// <summary>
/// Reads expiries. It guesses neither the order of day and month nor a time zone, because a wrong guess deletes data at
/// the wrong time.
/// </summary>
internal sealed class ExpiryParser
{
    private static readonly string[] Dates =
    [
        "yyyy-M-d",
        "yyyy/M/d",
        "d.M.yyyy",
        "d MMM yyyy",
        "d MMMM yyyy",
        "d-MMM-yyyy",
        "MMM d, yyyy",
        "MMMM d, yyyy",
    ];
    private static readonly string[] Times =
    [
        "'T'H:mm:ss.FFFFFFFK",
        "'T'H:mmK",
        " H:mm:ss.FFFFFFFK",
        " H:mm:sszz",
        " H:mmK",
        " h:mm:ss tt",
        " h:mm tt",
        "",
    ];

    private readonly string[] _formats;
    private readonly TimeZoneInfo? _zone;

    /// <param name="dateFormat">A further format of dates, in the notation of .NET; null for none.</param>
    /// <param name="zone">The zone of times without an offset; null to refuse them.</param>
    public ExpiryParser(string? dateFormat, string? zone)
    {
        // In dd/mm/yyyy, .NET would read minutes and make every month January.
        if (dateFormat is not null && !"yMd".All(dateFormat.Contains))
            throw new VerbException(
                $"--date-format is '{dateFormat}'; it needs d for the day, "
                    + "a capital M for the month and y for the year, like d/M/yyyy."
            );
        if (zone is not null && !TimeZoneInfo.TryFindSystemTimeZoneById(zone, out _zone))
            throw new VerbException($"--time-zone is '{zone}'; it must be a name like UTC or {ExampleZone}.");
        _formats =
        [
            .. (dateFormat is null ? Dates : [dateFormat, .. Dates]).SelectMany(date =>
                Times.Select(time => date + time)
            ),
        ];
    }

    /// <summary>Without ICU, which the program does not load, Windows knows only its own names.</summary>
    private static string ExampleZone => OperatingSystem.IsWindows() ? "\"W. Europe Standard Time\"" : "Europe/Berlin";

    public DateTimeOffset Parse(string text)
    {
        const DateTimeStyles Styles = DateTimeStyles.AllowWhiteSpaces | DateTimeStyles.AdjustToUniversal;
        if (
            !DateTime.TryParseExact(
                text.Replace(" UTC", "Z", StringComparison.Ordinal),
                _formats,
                CultureInfo.InvariantCulture,
                Styles,
                out var time
            )
        )
            throw new VerbException(
                $"The expiry '{Shown.Cut(text)}' is no clear date. Write it like 2030-01-31T12:00:00Z, "
                    + "or give its order, like --date-format d/M/yyyy or M/d/yyyy."
            );
        if (time.Kind == DateTimeKind.Utc)
            return new DateTimeOffset(time);
        if (_zone is null)
            throw new VerbException(
                $"The expiry '{text}' has no time zone. Name one, like --time-zone UTC or {ExampleZone}."
            );
        return _zone.IsInvalidTime(time) || _zone.IsAmbiguousTime(time)
            ? throw new VerbException(
                $"The clocks of {_zone.Id} skip or repeat the time '{text}'. Add its offset, like +01:00."
            )
            : new DateTimeOffset(TimeZoneInfo.ConvertTimeToUtc(time, _zone));
    }
}
