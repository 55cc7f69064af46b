using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Values;

namespace GrainDb.Api.Admin;

/// <summary>Reads the members that the bodies of API keys and join tokens share.</summary>
internal static class CredentialMembers
{
    private const int MaxNameLength = 100;

    public static string ReadName(string? name) =>
        name is { Length: > 0 and <= MaxNameLength } && !name.Any(char.IsControl)
            ? name
            : throw BadInput.Request($"name must have 1 to {MaxNameLength} characters, and no control characters.");

    /// <summary>
    /// Reads <c>expires</c>, which is a duration or a time, as whole milliseconds from <paramref name="now"/>.
    /// </summary>
    public static TimeSpan ReadLifetime(string text, DateTimeOffset now, TimeSpan most)
    {
        var life =
            DurationText.TryParse(text, out var duration) ? (long)duration.TotalMilliseconds
            : AsOf.TryParse(text, out var end) ? end.Milliseconds - now.ToUnixTimeMilliseconds()
            : 0;
        return life > 0 && life <= most.TotalMilliseconds
            ? TimeSpan.FromMilliseconds(life)
            : throw BadInput.Request(
                $"expires is '{QueryParameters.Shorten(text)}'; it must be a duration like 90d or an RFC 3339 time, "
                    + $"within the next {DurationText.Format(most)}."
            );
    }
}
