using System.Text.Json.Serialization.Metadata;
using GrainDb.Client.Wire;

namespace GrainDb.Client;

/// <summary>
/// An eventual keyspace of registers (policy <c>crdt:register</c>). A register has one value: the newest write stays.
/// </summary>
/// <typeparam name="T">Type of the values.</typeparam>
public sealed class RegisterKeyspace<T>
{
    private readonly DataTypeCalls _calls;
    private readonly JsonTypeInfo<T> _type;

    internal RegisterKeyspace(DataTypeCalls calls, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        _calls = calls;
        _type = type;
    }

    /// <summary>Its name.</summary>
    public string Name => _calls.Keyspace;

    /// <summary>The same keyspace with another level for its reads and writes.</summary>
    /// <param name="level">For how many replicas they wait.</param>
    public RegisterKeyspace<T> At(EventualLevel level) => new(_calls with { Level = level }, _type);

    /// <summary>Sets a register.</summary>
    /// <param name="key">The register.</param>
    /// <param name="value">The value.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task SetAsync(Key key, T value, CancellationToken cancellationToken = default) =>
        _calls.ChangeAsync(key, "set", json => json.WriteValue(key, value, _type), cancellationToken);

    /// <summary>Reads a register.</summary>
    /// <param name="key">The register.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>Its value; the default of <typeparamref name="T"/> if it does not exist.</returns>
    /// <exception cref="ValueFormatException">A value is no <typeparamref name="T"/>.</exception>
    public async Task<T?> GetAsync(Key key, CancellationToken cancellationToken = default) =>
        await _calls.ReadAsync(key, cancellationToken) is { } found ? found.Value.Read(key, _type) : default;

    /// <summary>
    /// Reads all registers, each once, in no useful order and without a snapshot. One that is created or deleted
    /// meanwhile may or may not appear.
    /// </summary>
    /// <param name="prefix">Only keys that begin with this. The database still reads all keys.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    /// <exception cref="ValueFormatException">A value is no <typeparamref name="T"/>.</exception>
    public IAsyncEnumerable<KeyValuePair<Key, T>> ListAsync(
        Key prefix = default,
        CancellationToken cancellationToken = default
    ) => _calls.ListAsync<T>(prefix, (key, value) => value.Read(key, _type), cancellationToken);

    /// <summary>Deletes a register. What others write at the same time can stay.</summary>
    /// <param name="key">The register.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task DeleteAsync(Key key, CancellationToken cancellationToken = default) =>
        _calls.DeleteAsync(key, cancellationToken);

    /// <summary>Does the same, and tells whether it found the register. Concurrent callers can all get true.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<bool> DeleteIfExistsAsync(Key key, CancellationToken cancellationToken = default) =>
        _calls.DeleteAsync(key, cancellationToken);
}
