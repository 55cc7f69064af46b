using GrainDb.Client.Wire;

namespace GrainDb.Client;

/// <summary>
/// An eventual keyspace of sets of strings (policy <c>crdt:orset</c>). If one client adds an element while another
/// removes it, it stays. A set has at most 1 MiB, and each write costs as much as the whole set.
/// </summary>
public sealed class SetKeyspace
{
    private readonly DataTypeCalls _calls;

    internal SetKeyspace(DataTypeCalls calls) => _calls = calls;

    /// <summary>Its name.</summary>
    public string Name => _calls.Keyspace;

    /// <summary>The same keyspace with another level for its reads and writes.</summary>
    /// <param name="level">For how many replicas they wait.</param>
    public SetKeyspace At(EventualLevel level) => new(_calls with { Level = level });

    /// <summary>Adds elements.</summary>
    /// <remarks>
    /// If an attempt gets no response, the client retries it, and both can take effect. The first one then counts as a
    /// concurrent addition, which wins over a removal. So an element that you remove right afterwards can return.
    /// </remarks>
    /// <param name="key">The set.</param>
    /// <param name="elements">The elements.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task AddAsync(Key key, IEnumerable<string> elements, CancellationToken cancellationToken = default)
    {
        string[] names = [.. elements];
        return names.Length == 0
            ? Task.CompletedTask
            : _calls.ChangeAsync(key, "add", json => json.WriteNames(names), cancellationToken);
    }

    /// <summary>Removes elements, whether or not the set has them.</summary>
    /// <param name="key">The set.</param>
    /// <param name="elements">The elements.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task RemoveAsync(Key key, IEnumerable<string> elements, CancellationToken cancellationToken = default) =>
        _calls.RemoveAsync(key, [.. elements], cancellationToken);

    /// <summary>Reads a set.</summary>
    /// <param name="key">The set.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>Its elements; none if it does not exist.</returns>
    /// <exception cref="ValueFormatException">Another program added an element that is not a string.</exception>
    public async Task<IReadOnlySet<string>> GetAsync(Key key, CancellationToken cancellationToken = default) =>
        await _calls.ReadAsync(key, cancellationToken) is { } found
            ? found.Value.Read(key, WireJson.Default.HashSetString)
            : [];

    /// <summary>
    /// Reads all sets, each once, in no useful order and without a snapshot. One that is created or deleted
    /// meanwhile may or may not appear.
    /// </summary>
    /// <param name="prefix">Only keys that begin with this. The database still reads all keys.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    /// <exception cref="ValueFormatException">Another program added an element that is not a string.</exception>
    public IAsyncEnumerable<KeyValuePair<Key, IReadOnlySet<string>>> ListAsync(
        Key prefix = default,
        CancellationToken cancellationToken = default
    ) =>
        _calls.ListAsync<IReadOnlySet<string>>(
            prefix,
            (key, set) => set.Read(key, WireJson.Default.HashSetString),
            cancellationToken
        );

    /// <summary>Deletes a set. What others write at the same time can stay.</summary>
    /// <param name="key">The set.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task DeleteAsync(Key key, CancellationToken cancellationToken = default) =>
        _calls.DeleteAsync(key, cancellationToken);

    /// <summary>Does the same, and tells whether it found the set. Concurrent callers can all get true.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<bool> DeleteIfExistsAsync(Key key, CancellationToken cancellationToken = default) =>
        _calls.DeleteAsync(key, cancellationToken);
}
