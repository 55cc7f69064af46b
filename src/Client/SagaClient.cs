using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;

namespace GrainDb.Client;

/// <summary>
/// Business processes that the database runs to their end, whichever node dies. All methods throw a
/// <see cref="GrainDbException"/> when the database refuses the request, or nobody answers in time.
/// </summary>
public sealed class SagaClient
{
    private const string MediaType = "application/json";

    private readonly Transport _transport;

    internal SagaClient(Transport transport) => _transport = transport;

    /// <summary>
    /// Stores a version of a definition. Storing the same again changes nothing, so a program can do that at every
    /// start.
    /// </summary>
    /// <param name="definition">Its name.</param>
    /// <param name="version">Its version, from 1.</param>
    /// <param name="json">The definition with its steps, as the HTTP API takes it.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async Task DefineAsync(
        string definition,
        int version,
        [StringSyntax(StringSyntaxAttribute.Json)] string json,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(definition);
        var call = Call.Write(
            HttpMethod.Put,
            $"/v1/saga-definitions/{Uri.EscapeDataString(definition)}/{version}",
            body: Encoding.UTF8.GetBytes(json),
            mediaType: MediaType
        );
        (await _transport.SendAsync(call.Named("saga.define"), cancellationToken)).Require();
    }

    /// <summary>
    /// Starts a saga. Starting it again with the same id, definition and input changes nothing, so a program can do
    /// that after a crash.
    /// </summary>
    /// <typeparam name="T">Type of the input.</typeparam>
    /// <param name="definition">Name of its definition. It gets the newest version.</param>
    /// <param name="id">
    /// Its id: 1 to 128 letters, digits and <c>. _ -</c>. <c>us:NAME</c> is at home in region <c>us</c>.
    /// </param>
    /// <param name="input">Its input.</param>
    /// <param name="type">Describes the type of the input.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The saga, whose start is durable.</returns>
    public async Task<Saga> StartAsync<T>(
        string definition,
        string id,
        T input,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(definition);
        ArgumentException.ThrowIfNullOrEmpty(id);
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body))
        {
            json.WriteStartObject();
            json.WriteString("id"u8, id);
            json.WriteString("definition"u8, definition);
            json.WritePropertyName("input"u8);
            JsonSerializer.Serialize(json, input, type);
            json.WriteEndObject();
        }

        return await SendAsync(
            "saga.start",
            Call.Write(HttpMethod.Post, "/v1/sagas", body: body.WrittenMemory, mediaType: MediaType),
            cancellationToken
        );
    }

    /// <summary>Reads a saga.</summary>
    /// <param name="id">Its id.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<Saga> GetAsync(string id, CancellationToken cancellationToken = default) =>
        SendAsync("saga.get", Call.Harmless(HttpMethod.Get, PathOf(id)), cancellationToken);

    /// <summary>
    /// Waits until a saga has ended. That can take days, for example when it waits for a signal or a person.
    /// </summary>
    /// <param name="id">Its id.</param>
    /// <param name="cancellationToken">Ends the waiting, and not the saga.</param>
    /// <returns>The saga: <see cref="Saga.IsCompleted"/>, undone, or closed by a person.</returns>
    public async Task<Saga> WaitAsync(string id, CancellationToken cancellationToken = default)
    {
        // An attempt has at least half of the time limit, and an answer needs some of that.
        var path = $"{PathOf(id)}?wait={Durations.Format(_transport.Timeout / 4)}";
        Saga saga;
        do saga = await SendAsync("saga.wait", Call.Harmless(HttpMethod.Get, path), cancellationToken);
        while (saga.EndedAt is null);
        return saga;
    }

    /// <summary>Sends a signal for which a step may wait. Only the first signal of a name counts.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="id">The saga's id.</param>
    /// <param name="name">The signal's name.</param>
    /// <param name="value">A value for later steps.</param>
    /// <param name="type">Describes the type of the value.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<Saga> SignalAsync<T>(
        string id,
        string name,
        T value,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        var body = JsonSerializer.SerializeToUtf8Bytes(value, type);
        return SendAsync(
            "saga.signal",
            Call.Write(
                HttpMethod.Post,
                $"{PathOf(id)}/signals/{Uri.EscapeDataString(name)}",
                body: body,
                mediaType: MediaType
            ),
            cancellationToken
        );
    }

    /// <summary>
    /// Lets the saga undo all its steps. After its point of no return that is refused with <c>saga_past_pivot</c>.
    /// </summary>
    /// <param name="id">The saga's id.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<Saga> CancelAsync(string id, CancellationToken cancellationToken = default) =>
        SendAsync("saga.cancel", Call.Write(HttpMethod.Post, $"{PathOf(id)}/cancel"), cancellationToken);

    private static string PathOf(string id)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        return $"/v1/sagas/{Uri.EscapeDataString(id)}";
    }

    private async Task<Saga> SendAsync(string operation, Call call, CancellationToken cancellationToken) =>
        (await _transport.SendAsync(call.Named(operation), cancellationToken)).Read(WireJson.Default.Saga);
}
