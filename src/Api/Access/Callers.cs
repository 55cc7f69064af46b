using System.Collections.Concurrent;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Access;

namespace GrainDb.Api.Access;

/// <summary>
/// The API keys that were used at this node. Ends the running requests of those that are revoked or expire. While the
/// node's copy of the keys is stale, any key may be revoked, so all count as unknown.
/// </summary>
internal sealed class Callers : IDisposable
{
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// How long a request waits for a stale copy to be refreshed. That has failed for long, so another node will answer
    /// sooner.
    /// </summary>
    private static readonly TimeSpan StaleTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The sources are never disposed: they have no timers, and requests may still use their tokens.</summary>
    private readonly ConcurrentDictionary<string, (Caller Caller, CancellationTokenSource Ended)> _byId = new(
        StringComparer.Ordinal
    );

    private readonly IApiKeyStore _keys;
    private readonly Func<TimeSpan> _maxAge;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;

    public Callers(IApiKeyStore keys, ApiOptions options, TimeProvider time)
    {
        _keys = keys;
        _maxAge = options.MaxKeyAge;
        _time = time;
        _timer = time.CreateTimer(_ => Sweep(), state: null, SweepInterval, SweepInterval);
    }

    private bool IsStale => _keys.Age > _maxAge();

    /// <summary>Returns the caller who has this secret; null if it is wrong, expired or revoked.</summary>
    /// <exception cref="Interfaces.Errors.GrainDbException">
    /// This node does not know the key or its copy is stale, and the catalog does not answer.
    /// </exception>
    public async ValueTask<Caller?> FindAsync(
        ReadOnlyMemory<char> secret,
        bool admitsStale,
        CancellationToken cancellationToken
    )
    {
        if (ApiKeySecret.IdOf(secret.Span) is not { } id)
            return null;
        if (!admitsStale && IsStale)
            await RefreshStaleAsync(cancellationToken);
        var key = _keys.Find(id);
        if (key is null)
        {
            // Another node may just have created it. All requests share one refresh, so wrong keys cannot flood the
            // catalog.
            await _keys.RefreshAsync(cancellationToken);
            key = _keys.Find(id);
        }

        if (key is null || !ApiKeySecret.Matches(key, secret.Span) || key.HasExpired(_time))
            return null;
        if (_byId.TryGetValue(id, out var known))
            return known.Caller;
        var ended = new CancellationTokenSource();
        return _byId.GetOrAdd(id, (new Caller(key, _keys, _time, ended.Token), ended)).Caller;
    }

    public void Dispose() => _timer.Dispose();

    private async Task RefreshStaleAsync(CancellationToken cancellationToken)
    {
        using var late = new CancellationTokenSource(StaleTimeout, _time);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, late.Token);
        try
        {
            await _keys.RefreshAsync(ending.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw BadInput.Of(ErrorCode.Unavailable, "The catalog does not respond.");
        }
    }

    private void Sweep()
    {
        foreach (var (id, _) in _byId)
        {
            if ((IsStale || _keys.Find(id)?.HasExpired(_time) != false) && _byId.TryRemove(id, out var removed))
                _ = removed.Ended.CancelAsync();
        }
    }
}
