using System.Buffers.Binary;
using Microsoft.Extensions.Caching.Distributed;

namespace GrainDb.Client.Caching;

/// <summary>
/// A value of the cache. It is stored as its five numbers, each 64 bits little-endian, and then its bytes. Times are
/// Unix milliseconds.
/// </summary>
/// <remarks>
/// A copy of a replaced entry can appear later as a sibling: a reader renewed it at that moment, or a node returns with
/// the first attempt of a repeated write. The copy must not bring the old value back. So the highest generation counts,
/// even if it has expired, and it stays stored for as long as a copy could live.
/// </remarks>
/// <param name="Generation">Higher than that of every entry that it replaced. A renewal keeps it.</param>
/// <param name="ExpiresAt">From then on the entry is absent.</param>
/// <param name="Deadline">The absolute expiration, which no renewal passes.</param>
/// <param name="Sliding">The sliding expiration; 0 for none.</param>
/// <param name="HidesUntil">Until then a copy of a replaced entry could live.</param>
/// <param name="Value">The user's bytes.</param>
internal sealed record CacheEntry(
    long Generation,
    long ExpiresAt,
    long Deadline,
    long Sliding,
    long HidesUntil,
    ReadOnlyMemory<byte> Value
)
{
    private const string MediaType = "application/vnd.graindb.cache-entry";
    private const int HeaderBytes = 5 * sizeof(long);
    private const long Never = long.MaxValue;

    /// <summary>Covers a renewal that is under way, and clocks of programs that differ.</summary>
    private const long SlackMilliseconds = 2 * TimeSpan.MillisecondsPerMinute;

    /// <summary>
    /// How long an entry that never expires is hidden. Without a limit, a removed key would stay stored for ever.
    /// </summary>
    private const long EndlessEntryHiddenFor = 7 * TimeSpan.MillisecondsPerDay;

    private const long ShortestTimeToLive = TimeSpan.MillisecondsPerSecond;
    private const long LongestTimeToLive = 3650 * TimeSpan.MillisecondsPerDay;

    /// <summary>What a removal writes: an entry that has expired.</summary>
    public static CacheEntry Removed { get; } = new(0, 0, 0, 0, 0, default);

    /// <exception cref="ArgumentOutOfRangeException">The absolute expiration has passed.</exception>
    public static CacheEntry Create(byte[] value, DistributedCacheEntryOptions options, long now)
    {
        var deadline =
            now + Milliseconds(options.AbsoluteExpirationRelativeToNow)
            ?? options.AbsoluteExpiration?.ToUnixTimeMilliseconds()
            ?? Never;
        return deadline > now
            ? new CacheEntry(0, 0, deadline, Milliseconds(options.SlidingExpiration) ?? 0, 0, value).Renew(now)
            : throw new ArgumentOutOfRangeException(
                nameof(options),
                options.AbsoluteExpiration,
                "The absolute expiration must be in the future."
            );

        static long? Milliseconds(TimeSpan? time) => time is { } given ? Core.Durations.Milliseconds(given) : null;
    }

    /// <summary>
    /// Returns the entry that counts among the values of a key; null if there is none or it has expired.
    /// </summary>
    public static CacheEntry? Choose(IEnumerable<Blob> siblings, long now) =>
        Newest(siblings) is { } newest && newest.ExpiresAt > now ? newest : null;

    /// <summary>
    /// Returns what a reader must write to renew the newest entry, or to drop older ones that could outlive it; null
    /// for nothing.
    /// </summary>
    public static CacheEntry? ToWriteBack(IReadOnlyList<Blob> siblings, long now)
    {
        if (Newest(siblings) is not { } newest)
            return null;

        // Copies of one generation are no reason to write. Readers that write at once leave such copies, and would
        // never come to rest.
        var older = Decode(siblings).Where(entry => entry.Generation < newest.Generation).ToList();
        if (newest.NeedsRenewal(now))
            return newest.Renew(now).Hiding(older, now);
        return older.Count > 0 ? newest.Hiding(older, now) : null;
    }

    /// <summary>Adds a tenth to the sliding expiration. Reads within that tenth need no renewal.</summary>
    public CacheEntry Renew(long now) =>
        this with
        {
            ExpiresAt = Sliding == 0 ? Deadline : Math.Min(Deadline, now + Sliding + (Sliding / 10)),
        };

    /// <summary>Returns this entry as the successor of a key's values.</summary>
    public CacheEntry Replacing(IEnumerable<Blob> siblings, long now)
    {
        var older = Decode(siblings).ToList();
        return Hiding(older, now) with { Generation = older.Select(old => old.Generation + 1).Append(now).Max() };
    }

    /// <summary>How long the database must keep it; null for ever.</summary>
    public TimeSpan? TimeToLive(long now) =>
        StoredUntil() - now is var left and <= LongestTimeToLive
            ? TimeSpan.FromMilliseconds(Math.Max(left, ShortestTimeToLive))
            : null;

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
    private static IEnumerable<CacheEntry> Decode(IEnumerable<Blob> siblings) =>
        siblings
            .Where(blob => blob is { MediaType: MediaType, Bytes.Length: >= HeaderBytes })
            .Select(blob => new CacheEntry(
                Number(blob, 0),
                Number(blob, 1),
                Number(blob, 2),
                Number(blob, 3),
                Number(blob, 4),
                blob.Bytes[HeaderBytes..]
            ));

    private static long Number(Blob blob, int index) =>
        BinaryPrimitives.ReadInt64LittleEndian(blob.Bytes.Span[(index * sizeof(long))..]);

    private static CacheEntry? Newest(IEnumerable<Blob> siblings) =>
        Decode(siblings).MaxBy(entry => (entry.Generation, entry.ExpiresAt));

    private bool NeedsRenewal(long now) =>
        Sliding > 0 && ExpiresAt > now && ExpiresAt < Math.Min(Deadline, now + Sliding);

    private CacheEntry Hiding(List<CacheEntry> older, long now) =>
        this with
        {
            HidesUntil = older.Select(old => old.Renew(now).MustBeHiddenUntil(now)).Append(HidesUntil).Max(),
        };

    private long MustBeHiddenUntil(long now) =>
        TimeToLive(now) is null ? Math.Max(HidesUntil, now + EndlessEntryHiddenFor) : StoredUntil();

    private long StoredUntil() => Math.Max(HidesUntil, Sliding > 0 ? ExpiresAt + SlackMilliseconds : ExpiresAt);
}
