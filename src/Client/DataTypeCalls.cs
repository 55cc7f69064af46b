using System.Buffers;
using System.Text.Json;
using GrainDb.Client.Core;
using GrainDb.Client.Http;
using GrainDb.Client.Remote;
using GrainDb.Client.Wire;

namespace GrainDb.Client;

/// <summary>The requests that counters, sets, maps and registers share.</summary>
/// <param name="Transport">Where to ask.</param>
/// <param name="Keyspace">Name of the keyspace.</param>
/// <param name="Type">The data type, as the API names it.</param>
internal sealed record DataTypeCalls(Transport Transport, string Keyspace, string Type)
{
    public const string Counter = "counter";

    private const string Route = "/v1/crdt";

    public string Keyspace { get; } =
        string.IsNullOrEmpty(Keyspace)
            ? throw new ArgumentException("The keyspace has no name.", nameof(Keyspace))
            : Keyspace;

    /// <summary>Null for the default of the keyspace.</summary>
    public EventualLevel? Level { get; init; }

    /// <returns>Null if the key does not exist.</returns>
    public async Task<DataTypeDocument?> ReadAsync(Key key, CancellationToken cancellationToken)
    {
        var answer = await Transport.SendAsync(
            Call.Harmless(HttpMethod.Get, key.PathBelow(Route, Keyspace)).At(Level).Named("get", Keyspace),
            cancellationToken
        );
        if (answer.Failure?.Code == Failure.KeyNotFound)
            return null;
        var document = answer.Read(WireJson.Default.DataTypeDocument);
        return document.Type == Type
            ? document
            : throw new InvalidOperationException(
                $"The keyspace {Keyspace} has the data type {document.Type}, not {Type}."
            );
    }

    /// <summary>Lists the keys with a prefix, each with its parsed content.</summary>
    public IAsyncEnumerable<KeyValuePair<Key, T>> ListAsync<T>(
        Key prefix,
        Func<Key, JsonElement, T> parse,
        CancellationToken cancellationToken
    ) =>
        new KeyListing(Transport, Keyspace, Level, prefix.Copy()).ReadAsync(
            Type,
            (key, row) => parse(key, row.Json),
            cancellationToken
        );

    public Task ChangeAsync(
        Key key,
        string operation,
        Action<Utf8JsonWriter> writeOperand,
        CancellationToken cancellationToken,
        string? idempotencyKey = null,
        string? context = null
    )
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body))
        {
            json.WriteStartObject();
            json.WritePropertyName(operation);
            writeOperand(json);
            json.WriteEndObject();
        }

        var call = NewWrite(HttpMethod.Post, key.PathBelow(Route, Keyspace), body.WrittenMemory, idempotencyKey);
        call.With("Prefer", "return=minimal"); // otherwise the response has the whole set or map
        if (Type == Counter)
            call.Incrementing(new(Keyspace, key));
        return SendAsync(operation, call, context, cancellationToken);
    }

    /// <summary>
    /// Reads first: without a context, a replica that lags would not remove what the caller has just written.
    /// </summary>
    public async Task RemoveAsync(Key key, string[] names, CancellationToken cancellationToken)
    {
        if (names.Length > 0 && await ReadAsync(key, cancellationToken) is { } found)
            await ChangeAsync(key, "remove", json => json.WriteNames(names), cancellationToken, context: found.Context);
    }

    /// <inheritdoc cref="RemoveAsync"/>
    /// <returns>Whether the read found the key.</returns>
    public async Task<bool> DeleteAsync(Key key, CancellationToken cancellationToken)
    {
        if (await ReadAsync(key, cancellationToken) is not { } found)
            return false;
        var call = NewWrite(HttpMethod.Delete, key.PathBelow("/v1/kv", Keyspace), body: null, idempotencyKey: null);
        await SendAsync("delete", call, found.Context, cancellationToken);
        return true;
    }

    /// <summary>
    /// An idempotency key needs one certain replica. Only counters pay that price, because they would count a
    /// repetition.
    /// </summary>
    private Call NewWrite(HttpMethod method, string path, ReadOnlyMemory<byte>? body, string? idempotencyKey) =>
        Type == Counter
            ? Call.Write(method, path, idempotencyKey, body, "application/json")
            : Call.WriteAgain(method, path, body, "application/json");

    private async Task SendAsync(string operation, Call call, string? context, CancellationToken cancellationToken)
    {
        HttpBackend.RefuseInDelegate(Transport);
        call.At(Level).With(Call.ContextHeader, context).Named(operation, Keyspace);
        (await Transport.SendAsync(call, cancellationToken)).Require();
    }
}
