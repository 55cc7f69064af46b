using GrainDb.Interfaces.Keys;

namespace GrainDb.Server;

/// <summary>
/// Converts typed values to writes, and results to entries. Both ways copy, because the node shares its memory with all
/// readers.
/// </summary>
internal sealed class EntryFormat<T>(string mediaType, Func<T, byte[]> encode, Func<ReadOnlyMemory<byte>, T> decode)
{
    public KeyWrite Put(string key, T value, TimeSpan? ttl) =>
        ttl == Ttl.Keep ? Put(key, value, ttl: null) with { KeepsExpiry = true }
        : ttl < KeyLimits.MinTimeToLive || ttl > KeyLimits.MaxTimeToLive
            ? throw new ArgumentOutOfRangeException(
                nameof(ttl),
                ttl,
                $"it must be from {KeyLimits.MinTimeToLive.TotalSeconds} s to {KeyLimits.MaxTimeToLive.TotalDays} days"
            )
        : new(KeyText.Encode(key), WriteKind.Put, encode(value), mediaType, WriteCondition.None, ttl);

    public LocalEntry<T>? Read(string key, ReadResult result) =>
        result.Found ? new(key, decode(result.Value), result.Version, result.ExpiresAt.GetValueOrDefault()) : null;

    public LocalEntry<T> Read(ScanItem row) =>
        new(KeyText.Decode(row.Key), decode(row.Value), row.Version, row.ExpiresAt);
}
