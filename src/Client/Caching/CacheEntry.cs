using System.Buffers.Binary;
using Microsoft.Extensions.Caching.Distributed;

namespace GrainDb.Client.Caching;

/// <summary>
/// A value of the cache. It is stored as its five numbers, each 64 bits little-endian, and then its bytes. Times are Unix milliseconds.
/// </summary>
/// <remarks>
/// A reader renews a sliding entry by writing it again. If somebody replaces the entry at that moment, the key has both as siblings. The renewal must not bring
/// the old value back. So the highest generation counts, even if it has expired, and it stays stored for as long as such a renewal could live.
/// </remarks>
/// <param name="Generation">Higher than that of every entry that it replaced. A renewal keeps it.</param>
/// <param name="ExpiresAt">From then on the entry is absent.</param>
/// <param name="Deadline">The absolute expiration, which no renewal passes.</param>
/// <param name="Sliding">The sliding expiration; 0 for none.</param>
/// <param name="HidesUntil">Until then a renewal of a replaced entry could live.</param>
/// <param name="Value">The user's bytes.</param>
internal sealed record CacheEntry(long Generation, long ExpiresAt, long Deadline, long Sliding, long HidesUntil, ReadOnlyMemory<byte> Value)
{
    private const string MediaType = "application/vnd.graindb.cache-entry";
    private const int HeaderBytes = 5 * sizeof(long);
    private const long Never = long.MaxValue;

    /// <summary>Covers a renewal that is under way, and clocks of programs that differ.</summary>
    private const long SlackMilliseconds = 2 * TimeSpan.MillisecondsPerMinute;

    private const long ShortestTimeToLive = TimeSpan.MillisecondsPerSecond;
    private const long LongestTimeToLive = 3650 * TimeSpan.MillisecondsPerDay;

    /// <summary>What a removal writes: an entry that has expired.</summary>
    public static CacheEntry Removed { get; } = new(0, 0, 0, 0, 0, default);

    /// <exception cref="ArgumentOutOfRangeException">The absolute expiration has passed.</exception>
    public static CacheEntry Create(byte[] value, DistributedCacheEntryOptions options, long now)
    {
        var deadline = now + Milliseconds(options.AbsoluteExpirationRelativeToNow) ?? options.AbsoluteExpiration?.ToUnixTimeMilliseconds() ?? Never;
        return deadline > now
            ? new CacheEntry(0, 0, deadline, Milliseconds(options.SlidingExpiration) ?? 0, 0, value).Renew(now)
            : throw new ArgumentOutOfRangeException(nameof(options), options.AbsoluteExpiration, "The absolute expiration must be in the future.");

        static long? Milliseconds(TimeSpan? time) => time is { } given ? Http.Durations.Milliseconds(given) : null;
    }

    /// <summary>Returns the entry that counts among the values of a key; null if there is none or it has expired.</summary>
    public static CacheEntry? Choose(IEnumerable<Blob> siblings, long now) =>
        Decode(siblings).MaxBy(entry => (entry.Generation, entry.ExpiresAt)) is { } newest && newest.ExpiresAt > now ? newest : null;

    public bool NeedsRenewal(long now) => Sliding > 0 && ExpiresAt < Math.Min(Deadline, now + Sliding);

    /// <summary>Adds a tenth to the sliding expiration. Reads within that tenth need no renewal.</summary>
    public CacheEntry Renew(long now) => this with { ExpiresAt = Sliding == 0 ? Deadline : Math.Min(Deadline, now + Sliding + (Sliding / 10)) };

    /// <summary>Returns this entry as the successor of a key's values.</summary>
    public CacheEntry Replacing(IEnumerable<Blob> siblings, long now)
    {
        var (generation, hidesUntil) = (now, 0L);
        foreach (var old in Decode(siblings))
        {
            generation = Math.Max(generation, old.Generation + 1);
            hidesUntil = Math.Max(hidesUntil, old.Sliding > 0 ? old.Renew(now).StoredUntil() : old.HidesUntil);
        }

        return this with { Generation = generation, HidesUntil = hidesUntil };
    }

    /// <summary>How long the database must keep it; null for ever.</summary>
    public TimeSpan? TimeToLive(long now) => StoredUntil() - now is var left and <= LongestTimeToLive ? TimeSpan.FromMilliseconds(Math.Max(left, ShortestTimeToLive)) : null;

    public Blob Encode()
    {
        var bytes = new byte[HeaderBytes + Value.Length];
        ReadOnlySpan<long> numbers = [Generation, ExpiresAt, Deadline, Sliding, HidesUntil];
        for (var i = 0; i < numbers.Length; i++)
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(i * sizeof(long)), numbers[i]);
        Value.CopyTo(bytes.AsMemory(HeaderBytes));
        return new(bytes, MediaType);
    }

    /// <summary>Leaves out values that the cache did not write.</summary>
    private static IEnumerable<CacheEntry> Decode(IEnumerable<Blob> siblings) => siblings
        .Where(blob => blob is { MediaType: MediaType, Bytes.Length: >= HeaderBytes })
        .Select(blob => new CacheEntry(Number(blob, 0), Number(blob, 1), Number(blob, 2), Number(blob, 3), Number(blob, 4), blob.Bytes[HeaderBytes..]));

    private static long Number(Blob blob, int index) => BinaryPrimitives.ReadInt64LittleEndian(blob.Bytes.Span[(index * sizeof(long))..]);

    private long StoredUntil() => Math.Max(HidesUntil, Sliding > 0 ? ExpiresAt + SlackMilliseconds : ExpiresAt);
}
