using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Values;

namespace GrainDb.Api.Requests;

/// <summary>Parses times to live: <c>?ttl=60s</c>, and the member <c>ttl</c> of puts.</summary>
/// <param name="Duration">How long after its commit the value expires; null for never.</param>
/// <param name="Keeps">Whether the value expires with the one that it replaces.</param>
internal readonly record struct TimeToLive(TimeSpan? Duration, bool Keeps)
{
    public const string Keep = "keep";

    /// <summary>Parses that of a strong key.</summary>
    public static TimeToLive Parse(string? text) =>
        text switch
        {
            null => default,
            Keep => new(Duration: null, Keeps: true),
            _ => new(DurationText.Read("ttl", text, KeyLimits.MinTimeToLive, KeyLimits.MaxTimeToLive), Keeps: false),
        };

    /// <summary>Parses that of an eventual key.</summary>
    public static TimeSpan? ParseEventual(string? text) =>
        text == Keep
            ? throw BadInput.Unsupported(
                "ttl=keep is only for strong keyspaces, because the replica that takes an eventual write may not have "
                    + "the old value. Send the GrainDb-Expires-At of your read with the PUT."
            )
            : Parse(text).Duration;

    /// <summary>Returns a put of a strong key with this time to live.</summary>
    public KeyWrite Put(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        string contentType,
        WriteCondition condition
    ) => new(key, WriteKind.Put, value, contentType, condition, Duration) { KeepsExpiry = Keeps };
}
