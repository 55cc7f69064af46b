using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client.Wire;

namespace GrainDb.Client;

/// <summary>
/// An eventual keyspace of maps (policy <c>crdt:lwwmap</c>). Clients can write different fields at once; the newest
/// write of each field stays. A map has at most 1 MiB.
/// </summary>
/// <typeparam name="T">Type of the values.</typeparam>
public sealed class MapKeyspace<T>
{
    private readonly DataTypeCalls _calls;
    private readonly JsonTypeInfo<T> _type;

    internal MapKeyspace(DataTypeCalls calls, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        _calls = calls;
        _type = type;
    }

    /// <summary>Its name.</summary>
    public string Name => _calls.Keyspace;

    /// <summary>The same keyspace with another level for its reads and writes.</summary>
    /// <param name="level">For how many replicas they wait.</param>
    public MapKeyspace<T> At(EventualLevel level) => new(_calls with { Level = level }, _type);

    /// <summary>Sets a field.</summary>
    /// <param name="key">The map.</param>
    /// <param name="field">Name of the field.</param>
    /// <param name="value">Its value.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task SetAsync(Key key, string field, T value, CancellationToken cancellationToken = default) =>
        SetManyAsync(key, [new(field, value)], cancellationToken);

    /// <summary>Sets several fields in one write. The other fields stay.</summary>
    /// <param name="key">The map.</param>
    /// <param name="fields">Names and values.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task SetManyAsync(
        Key key,
        IEnumerable<KeyValuePair<string, T>> fields,
        CancellationToken cancellationToken = default
    )
    {
        var all = fields.ToList();
        return all.Count == 0 ? Task.CompletedTask : _calls.ChangeAsync(key, "set", Write, cancellationToken);

        void Write(Utf8JsonWriter json)
        {
            json.WriteStartObject();
            foreach (var (name, value) in all)
            {
                json.WritePropertyName(new Key(name).Bytes.Span);
                json.WriteValue(key, value, _type);
            }

            json.WriteEndObject();
        }
    }

    /// <summary>Removes fields, whether or not the map has them.</summary>
    /// <param name="key">The map.</param>
    /// <param name="fields">The fields.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task RemoveAsync(Key key, IEnumerable<string> fields, CancellationToken cancellationToken = default) =>
        _calls.RemoveAsync(key, [.. fields], cancellationToken);

    /// <summary>Reads a map.</summary>
    /// <param name="key">The map.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>Its fields; none if it does not exist.</returns>
    /// <exception cref="ValueFormatException">A value is no <typeparamref name="T"/>.</exception>
    public async Task<IReadOnlyDictionary<string, T>> GetAsync(
        Key key,
        CancellationToken cancellationToken = default
    ) => await _calls.ReadAsync(key, cancellationToken) is { } found ? Parse(key, found.Value) : [];

    /// <summary>
    /// Reads all maps, each once, in no useful order and without a snapshot. One that is created or deleted
    /// meanwhile may or may not appear.
    /// </summary>
    /// <param name="prefix">Only keys that begin with this. The database still reads all keys.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    /// <exception cref="ValueFormatException">A value is no <typeparamref name="T"/>.</exception>
    public IAsyncEnumerable<KeyValuePair<Key, IReadOnlyDictionary<string, T>>> ListAsync(
        Key prefix = default,
        CancellationToken cancellationToken = default
    ) => _calls.ListAsync<IReadOnlyDictionary<string, T>>(prefix, Parse, cancellationToken);

    /// <summary>Deletes a map. What others write at the same time can stay.</summary>
    /// <param name="key">The map.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task DeleteAsync(Key key, CancellationToken cancellationToken = default) =>
        _calls.DeleteAsync(key, cancellationToken);

    /// <summary>Does the same, and tells whether it found the map. Concurrent callers can all get true.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<bool> DeleteIfExistsAsync(Key key, CancellationToken cancellationToken = default) =>
        _calls.DeleteAsync(key, cancellationToken);

    private Dictionary<string, T> Parse(Key key, JsonElement map) =>
        map.EnumerateObject().ToDictionary(field => field.Name, field => field.Value.Read(key, _type));
}
