using GrainDb.Client.Core;
using Microsoft.Extensions.Caching.Distributed;

namespace GrainDb.Client.Caching;

/// <summary>
/// A cache in an eventual keyspace that keeps siblings. <see cref="CacheEntry"/> decides between them.
/// </summary>
internal sealed class DistributedCache(
    EventualKeyspace<Blob> keyspace,
    string prefix,
    TimeSpan limit,
    TimeProvider time
) : IDistributedCache
{
    private const int KeyLocks = 1024;
    private const int MostAttempts = 10;

    /// <summary>After this time, or half of its own, a writer goes on without the lock of its key.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);

    private readonly OutageGuard _guard = new(keyspace.Time);

    /// <summary>
    /// Within this program a key has one writer at a time. Else each would leave a sibling, which every later read has
    /// to carry.
    /// </summary>
    private readonly SemaphoreSlim[] _keyLocks = [.. Enumerable.Range(0, KeyLocks).Select(_ => new SemaphoreSlim(1))];

    private long Now => time.GetUtcNow().ToUnixTimeMilliseconds();

    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default) =>
        (await ReadAsync(KeyOf(key), mustRenew: false, token))?.Value.ToArray();

    public Task RefreshAsync(string key, CancellationToken token = default) =>
        ReadAsync(KeyOf(key), mustRenew: true, token);

    public Task SetAsync(
        string key,
        byte[] value,
        DistributedCacheEntryOptions options,
        CancellationToken token = default
    )
    {
        ArgumentNullException.ThrowIfNull(value);
        ArgumentNullException.ThrowIfNull(options);
        var entry = CacheEntry.Create(value, options, Now);
        return WriteAsync(KeyOf(key), found => entry.Replacing(found, Now), token);
    }

    public Task RemoveAsync(string key, CancellationToken token = default) =>
        WriteAsync(KeyOf(key), found => found.Count == 0 ? null : CacheEntry.Removed.Replacing(found, Now), token);

    // Task.Run leaves the caller's synchronization context, which the caller blocks.
    public byte[]? Get(string key) => Task.Run(() => GetAsync(key)).GetAwaiter().GetResult();

    public void Refresh(string key) => Task.Run(() => RefreshAsync(key)).GetAwaiter().GetResult();

    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) =>
        Task.Run(() => SetAsync(key, value, options)).GetAwaiter().GetResult();

    public void Remove(string key) => Task.Run(() => RemoveAsync(key)).GetAwaiter().GetResult();

    private Key KeyOf(string key) => prefix + (key ?? throw new ArgumentNullException(nameof(key)));

    private async Task<CacheEntry?> ReadAsync(Key key, bool mustRenew, CancellationToken cancellationToken)
    {
        var began = Begin();
        var siblings = await GetAsync(key, began, cancellationToken);
        var now = Now;
        try
        {
            if (CacheEntry.ToWriteBack(siblings.Values, now) is not null)
                await WriteAsync(key, found => CacheEntry.ToWriteBack(found, now), began, cancellationToken);
            _guard.NoteAnswer();
        }
        catch (GrainDbException) when (!mustRenew)
        {
            // What was read is still right, and the next read tries the write again.
        }

        return CacheEntry.Choose(siblings.Values, now);
    }

    private async Task WriteAsync(
        Key key,
        Func<IReadOnlyList<Blob>, CacheEntry?> change,
        CancellationToken cancellationToken
    )
    {
        await WriteAsync(key, change, Begin(), cancellationToken);
        _guard.NoteAnswer();
    }

    /// <summary>
    /// Replaces the values of a key by what <paramref name="change"/> makes of them, unless that is null.
    /// </summary>
    private async Task WriteAsync(
        Key key,
        Func<IReadOnlyList<Blob>, CacheEntry?> change,
        long began,
        CancellationToken cancellationToken
    )
    {
        var keyLock = _keyLocks[(uint)key.GetHashCode() % KeyLocks];
        var half = Left(began) / 2;
        var isLocked = await keyLock.WaitAsync(half < LongestWait ? half : LongestWait, cancellationToken);
        try
        {
            for (var attempts = 1; ; attempts++)
            {
                var pause = Backoff.After(attempts);
                try
                {
                    var found = await GetAsync(key, began, cancellationToken);
                    if (change(found.Values) is { } entry)
                        await PutAsync(key, entry, found.Context, began, cancellationToken);
                    return;
                }
                catch (GrainDbException exception)
                    when (exception.Code == Failure.TooManySiblings && attempts < MostAttempts && pause < Left(began))
                {
                    await Task.Delay(pause, TimeProvider.System, cancellationToken);
                }
            }
        }
        finally
        {
            if (isLocked)
                keyLock.Release();
        }
    }

    /// <returns>The time at which a call of the cache began.</returns>
    private long Begin()
    {
        _guard.Admit();
        return keyspace.Time.GetTimestamp();
    }

    /// <summary>At least the shortest time limit that a request can have.</summary>
    private TimeSpan Left(long began) =>
        TimeSpan.FromMilliseconds(Math.Max(1, (limit - keyspace.Time.GetElapsedTime(began)).TotalMilliseconds));

    private Task<Siblings<Blob>> GetAsync(Key key, long began, CancellationToken cancellationToken) =>
        AskAsync(began, within => within.GetAsync(key, cancellationToken));

    private Task<bool> PutAsync(
        Key key,
        CacheEntry entry,
        string? context,
        long began,
        CancellationToken cancellationToken
    ) => AskAsync(began, async within =>
        {
            await within.PutAsync(key, entry.Encode(), context, entry.TimeToLive(Now), cancellationToken);
            return true;
        });

    /// <summary>Makes a request in the time that its call has left.</summary>
    private async Task<T> AskAsync<T>(long began, Func<EventualKeyspace<Blob>, Task<T>> request)
    {
        var left = Left(began);
        try
        {
            return await request(keyspace.Within(left));
        }
        // A request that had hardly any time says nothing about the database.
        catch (GrainDbException exception) when (left >= limit / 4)
        {
            _guard.Note(exception.Failure);
            throw;
        }
    }
}
