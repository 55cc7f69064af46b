using System.Globalization;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keys;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys;

/// <summary>
/// Parses <c>GrainDb-Consistency</c> or <c>?consistency=</c>. Strong keyspaces read <c>linearizable</c> (default),
/// <c>session</c>, <c>bounded;max-staleness-ms=n[;fallback=none]</c> or <c>eventual</c>, and write <c>quorum</c>
/// (default), <c>all</c> or <c>regions=n</c>. Levels and parameters are lower case. Spaces and tabs around <c>;</c> are
/// ignored.
/// </summary>
internal static class Consistency
{
    public const string Header = "GrainDb-Consistency";
    public const string Parameter = "consistency";

    /// <summary>Longest bound: one day. For more, clients can use <c>eventual</c>.</summary>
    public const long MaxStalenessMs = 24L * 60 * 60 * 1000;

    private const string Staleness = "max-staleness-ms=";
    private const string NoFallback = "fallback=none";
    private const string ReadChoices = "linearizable, session, bounded;max-staleness-ms=n[;fallback=none] or eventual";
    private const string WriteChoices = "quorum, all or regions=n";
    private const string Regions = "regions=";

    public static ReadConsistency OfRead(IHeaderDictionary headers, QueryParameters query, Timestamp seen) =>
        Choice(headers, query) is { } choice ? ParseRead(choice, seen) : ReadConsistency.Linearizable;

    public static WriteLevel OfWrite(IHeaderDictionary headers, QueryParameters query) =>
        Choice(headers, query) is { } choice ? ParseWrite(choice) : WriteLevel.Quorum;

    /// <summary>The n of <c>regions=n</c>; zero for any other level.</summary>
    public static int RegionsOfWrite(IHeaderDictionary headers, QueryParameters query) =>
        Choice(headers, query) is { } choice ? ParseRegions(Trim(choice)) : 0;

    /// <exception cref="Interfaces.Errors.GrainDbException">It is not valid for reads of strong keyspaces.</exception>
    public static ReadConsistency ParseRead(string choice, Timestamp seen)
    {
        var parts = choice.Split(';');
        var level = Trim(parts[0]);
        switch (level)
        {
            case "linearizable":
                RefuseParameters(parts);
                return ReadConsistency.Linearizable;
            case "session":
                RefuseParameters(parts);
                return new ReadConsistency(ReadLevel.Session, MaxStaleness: default, seen, LocalOnly: false);
            case "eventual":
                RefuseParameters(parts);
                return new ReadConsistency(ReadLevel.Eventual, MaxStaleness: default, Seen: default, LocalOnly: false);
            case "bounded":
                return ParseBounded(parts, choice);
            case "quorum" or "all":
            case var _ when level.StartsWith(Regions, StringComparison.Ordinal):
                throw BadInput.Unsupported(
                    $"{Header} '{QueryParameters.Shorten(choice)}' is for writes; "
                        + $"a strong keyspace reads {ReadChoices}."
                );
            default:
                RefuseOtherFamily(level, choice, $"reads {ReadChoices}");
                throw BadInput.Request(
                    $"{Header} is '{QueryParameters.Shorten(choice)}'; a strong keyspace reads {ReadChoices}."
                );
        }
    }

    /// <exception cref="Interfaces.Errors.GrainDbException">It is not valid for writes to strong keyspaces.</exception>
    public static WriteLevel ParseWrite(string choice)
    {
        var parts = choice.Split(';');
        var level = Trim(parts[0]);
        switch (level)
        {
            case "quorum":
                RefuseParameters(parts);
                return WriteLevel.Quorum;
            case "all":
                RefuseParameters(parts);
                return WriteLevel.All;
            case var _ when ParseRegions(level) > 0:
                RefuseParameters(parts);
                return WriteLevel.Regions;
            case "linearizable" or "session" or "bounded" or "eventual":
                throw BadInput.Unsupported(
                    $"{Header} '{QueryParameters.Shorten(choice)}' is for reads; "
                        + $"a strong keyspace writes {WriteChoices}."
                );
            default:
                RefuseOtherFamily(level, choice, $"writes {WriteChoices}");
                throw BadInput.Request(
                    $"{Header} is '{QueryParameters.Shorten(choice)}'; a strong keyspace writes {WriteChoices}."
                );
        }
    }

    /// <summary>The level's name in requests.</summary>
    public static string NameOf(ReadLevel level) =>
        level switch
        {
            ReadLevel.Linearizable => "linearizable",
            ReadLevel.Session => "session",
            ReadLevel.Bounded => "bounded",
            ReadLevel.Eventual => "eventual",
            _ => throw new ArgumentOutOfRangeException(nameof(level), level, "Unknown level."),
        };

    /// <summary>The level's name in requests.</summary>
    public static string NameOf(WriteLevel level) =>
        level switch
        {
            WriteLevel.Quorum => "quorum",
            WriteLevel.All => "all",
            WriteLevel.Regions => "regions",
            _ => throw new ArgumentOutOfRangeException(nameof(level), level, "Unknown level."),
        };

    /// <summary>Returns the text of the header or parameter; null without both.</summary>
    public static string? Choice(IHeaderDictionary headers, QueryParameters query)
    {
        var header = Headers.Single(headers, Header);
        var parameter = query.Text(Parameter);
        return header is not null && parameter is not null && header != parameter
            ? throw BadInput.Request(
                $"{Header} is '{QueryParameters.Shorten(header)}', "
                    + $"but ?{Parameter}= is '{QueryParameters.Shorten(parameter)}'; give only one of them."
            )
            : header ?? parameter;
    }

    private static ReadConsistency ParseBounded(string[] parts, string choice)
    {
        TimeSpan? staleness = null;
        var localOnly = false;
        foreach (var raw in parts.AsSpan(1))
        {
            var part = Trim(raw);
            if (part == NoFallback && !localOnly)
                localOnly = true;
            else if (part.StartsWith(Staleness, StringComparison.Ordinal) && staleness is null)
                staleness = ParseStaleness(part.AsSpan(Staleness.Length), choice);
            else
                throw BadInput.Request(
                    $"{Header} is '{QueryParameters.Shorten(choice)}'; "
                        + "bounded supports max-staleness-ms=n and fallback=none, each once."
                );
        }

        return staleness is { } bound
            ? new ReadConsistency(ReadLevel.Bounded, bound, Seen: default, localOnly)
            : throw BadInput.Request($"{Header} 'bounded' needs max-staleness-ms=n.");
    }

    private static int ParseRegions(string level) =>
        !level.StartsWith(Regions, StringComparison.Ordinal) ? 0
        : byte.TryParse(level.AsSpan(Regions.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var regions)
        && regions > 0
            ? regions
        : throw BadInput.Request(
            $"{Header} is '{QueryParameters.Shorten(level)}'; regions must be a whole number from 1 to {byte.MaxValue}."
        );

    private static TimeSpan ParseStaleness(ReadOnlySpan<char> digits, string choice) =>
        long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds)
        && milliseconds <= MaxStalenessMs
            ? TimeSpan.FromMilliseconds(milliseconds)
            : throw BadInput.Request(
                $"{Header} is '{QueryParameters.Shorten(choice)}'; "
                    + $"max-staleness-ms must be a whole number from 0 to {MaxStalenessMs}."
            );

    private static void RefuseParameters(string[] parts)
    {
        if (parts.Length > 1)
            throw BadInput.Request($"{Header} '{QueryParameters.Shorten(Trim(parts[0]))}' has no parameters.");
    }

    private static void RefuseOtherFamily(string level, string choice, string choices)
    {
        if (
            level == "one"
            || level.StartsWith("r=", StringComparison.Ordinal)
            || level.StartsWith("w=", StringComparison.Ordinal)
        )
            throw BadInput.Unsupported(
                $"{Header} '{QueryParameters.Shorten(choice)}' is for eventual keyspaces; "
                    + $"this one is strong and {choices}."
            );
    }

    private static string Trim(string part) => part.Trim([' ', '\t']);
}
