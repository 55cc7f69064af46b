namespace GrainDb.Client;

/// <summary>
/// An eventual keyspace of counters (policy <c>crdt:counter</c>). Any number of clients can increment a counter at
/// once, and each increment counts once.
/// </summary>
public sealed class CounterKeyspace
{
    private readonly DataTypeCalls _calls;

    internal CounterKeyspace(DataTypeCalls calls) => _calls = calls;

    /// <summary>Its name.</summary>
    public string Name => _calls.Keyspace;

    /// <summary>The same keyspace with another level for its reads and writes.</summary>
    /// <param name="level">For how many replicas they wait.</param>
    public CounterKeyspace At(EventualLevel level) => new(_calls with { Level = level });

    /// <summary>Adds to a counter.</summary>
    /// <remarks>
    /// An increment that is retried in another region can count twice. So after an attempt with an unknown outcome, the
    /// client asks its endpoints for their regions, and retries only in the region of that attempt. If no endpoint
    /// there responds in time, it throws with the outcome <c>Unknown</c>. A dead endpoint cannot tell its region, so
    /// keep <c>PreferNearest</c> on: the client then asks at its first increment already.
    /// </remarks>
    /// <param name="key">The counter.</param>
    /// <param name="by">What to add; can be negative.</param>
    /// <param name="idempotencyKey">
    /// However often you increment with the same key within the server's guarantee, ten minutes by default, it counts
    /// once. Without a key every call counts.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="GrainDbException">
    /// The increment failed. One replica takes all increments of a key, so that each counts once; they fail while its
    /// node is down.
    /// </exception>
    public Task IncrementAsync(
        Key key,
        long by = 1,
        string? idempotencyKey = null,
        CancellationToken cancellationToken = default
    ) => _calls.ChangeAsync(key, "increment", json => json.WriteNumberValue(by), cancellationToken, idempotencyKey);

    /// <summary>Reads a counter.</summary>
    /// <param name="key">The counter.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The sum of all increments; 0 if there are none.</returns>
    public async Task<long> GetAsync(Key key, CancellationToken cancellationToken = default) =>
        (await _calls.ReadAsync(key, cancellationToken))?.Value.GetInt64() ?? 0;

    /// <summary>
    /// Reads all counters, each once, in no useful order and without a snapshot. One that is created or deleted
    /// meanwhile may or may not appear.
    /// </summary>
    /// <param name="prefix">Only keys that begin with this. The database still reads all keys.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    public IAsyncEnumerable<KeyValuePair<Key, long>> ListAsync(
        Key prefix = default,
        CancellationToken cancellationToken = default
    ) => _calls.ListAsync<long>(prefix, (_, sum) => sum.GetInt64(), cancellationToken);

    /// <summary>Deletes a counter. What others write at the same time can stay.</summary>
    /// <param name="key">The counter.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task DeleteAsync(Key key, CancellationToken cancellationToken = default) =>
        _calls.DeleteAsync(key, cancellationToken);

    /// <summary>Does the same, and tells whether it found the counter. Concurrent callers can all get true.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<bool> DeleteIfExistsAsync(Key key, CancellationToken cancellationToken = default) =>
        _calls.DeleteAsync(key, cancellationToken);
}
