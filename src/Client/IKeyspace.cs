using GrainDb.Updates;

namespace GrainDb.Client;

/// <summary>
/// The everyday methods of <see cref="Keyspace{T}"/>, for code whose tests fake the keyspace. Test transactions with
/// the package <c>GrainDb.Testing</c>.
/// </summary>
/// <typeparam name="T">Type of the values.</typeparam>
public interface IKeyspace<T>
{
    /// <inheritdoc cref="Keyspace{T}.Name"/>
    string Name { get; }

    /// <inheritdoc cref="Keyspace{T}.GetAsync(Key, CancellationToken)"/>
    Task<Entry<T>?> GetAsync(Key key, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="Keyspace{T}.GetManyAsync"/>
    Task<IReadOnlyList<Entry<T>?>> GetManyAsync(IReadOnlyList<Key> keys, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="Keyspace{T}.ExistsAsync"/>
    Task<bool> ExistsAsync(Key key, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="Keyspace{T}.PutAsync(Key, T, TimeSpan?, CancellationToken)"/>
    Task<string> PutAsync(Key key, T value, TimeSpan? ttl = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="Keyspace{T}.TryAddAsync"/>
    Task<string?> TryAddAsync(Key key, T value, TimeSpan? ttl = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="Keyspace{T}.TryUpdateAsync"/>
    Task<string?> TryUpdateAsync(
        Key key,
        T value,
        string version,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    );

    /// <inheritdoc cref="Keyspace{T}.UpdateAsync"/>
    Task<Entry<T>> UpdateAsync(
        Key key,
        Func<Entry<T>?, T> change,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    );

    /// <inheritdoc cref="Keyspace{T}.UpdateOrSkipAsync"/>
    async Task<Entry<T>?> UpdateOrSkipAsync(
        Key key,
        Func<Entry<T>?, Update<T>> change,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    )
    {
        // So that a fake needs only UpdateAsync. Only an exception keeps that from writing.
        ArgumentNullException.ThrowIfNull(change);
        var skipped = new OperationCanceledException("The update is skipped.");
        Entry<T>? last = null;
        try
        {
            return await UpdateAsync(
                key,
                found => change(last = found) is { HasValue: true } update ? update.Value : throw skipped,
                ttl,
                cancellationToken
            );
        }
        catch (OperationCanceledException thrown) when (thrown == skipped)
        {
            return last;
        }
    }

    /// <inheritdoc cref="Keyspace{T}.DeleteAsync"/>
    Task DeleteAsync(Key key, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="Keyspace{T}.DeleteIfExistsAsync"/>
    Task<bool> DeleteIfExistsAsync(Key key, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="Keyspace{T}.TryDeleteAsync"/>
    Task<bool> TryDeleteAsync(Key key, string version, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="Keyspace{T}.ScanPageAsync"/>
    Task<Page<T>> ScanPageAsync(
        KeyRange range,
        int limit,
        string? cursor = null,
        CancellationToken cancellationToken = default
    );
}
