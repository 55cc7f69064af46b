using GrainDb.Interfaces.Keys;

namespace GrainDb.Api.Requests;

/// <summary>Parses times to live: <c>?ttl=60s</c>, and the member <c>ttl</c> of puts.</summary>
internal static class TimeToLive
{
    public static TimeSpan? Parse(string? text) =>
        text is null ? null : Duration.Read("ttl", text, KeyLimits.MinTimeToLive, KeyLimits.MaxTimeToLive);
}
