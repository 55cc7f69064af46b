using System.Buffers;
using System.Text.Json;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Http;

/// <summary>Begins a transaction, directs its requests to the same endpoint, and keeps it alive. Thread-safe.</summary>
internal sealed class TransactionLink : IDisposable
{
    /// <summary>A third of the time after which a node gives up an idle transaction.</summary>
    public static readonly TimeSpan KeepAliveAfter = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly Transport _transport;
    private readonly Endpoints.Endpoint? _endpoint;
    private readonly bool _hasClaim;
    private ITimer? _keepAlive;
    private long _aliveAt;
    private bool _hasEnded;

    private TransactionLink(Transport transport, OpenTransaction open, Endpoints.Endpoint? endpoint, bool hasClaim)
    {
        (_transport, Open, _endpoint, _hasClaim) = (transport, open, endpoint, hasClaim);
        Path = $"/v1/txn/{open.Id}";
        _aliveAt = transport.Time.GetTimestamp();
    }

    public OpenTransaction Open { get; }

    public string Path { get; }

    /// <summary>Whether all nodes take claims, writes with a commit, and transactions in bundles.</summary>
    public bool TakesWrites => Open.TakesWrites;

    public static async Task<TransactionLink> BeginAsync(
        Transport transport,
        TransactionOptions options,
        QualifiedKey[]? claim,
        CancellationToken cancellationToken
    )
    {
        var hints = transport.Transactions;
        for (var isNewForm = hints.TakesWrites ?? claim is [_, ..]; ; isNewForm = false)
        {
            var body = BodyOf(options, isNewForm ? claim : null);
            var call = Call.Harmless(
                    HttpMethod.Post,
                    "/v1/txn",
                    body,
                    "application/json",
                    options.Session,
                    isInTransaction: true
                )
                .Named("begin");
            var answer = await transport.SendAsync(
                isNewForm ? call.Shareable(hints.FirstKey) : call,
                cancellationToken
            );
            if (isNewForm && answer.Failure is { Code: "invalid_request" or "route_not_found" })
                continue; // a node of 0.4.0
            var open = answer.Read(WireJson.Default.OpenTransaction);
            hints.TakesWrites = open.TakesWrites;
            return new(transport, open, call.SentTo, claim is [_, ..]);
        }
    }

    public Call Ask(HttpMethod method, string path, Blob? body = null)
    {
        var call = Call.Harmless(method, path, body?.Bytes, body?.MediaType, isInTransaction: true);
        call.Preferred = _endpoint;
        return call;
    }

    /// <summary>Lets a get, the commit or the rollback travel in a bundle.</summary>
    public Call Share(Call call)
    {
        (call.Preferred, call.IsUrgent) = (_endpoint, _hasClaim);
        return TakesWrites ? call.Shareable() : call;
    }

    /// <summary>Notes a call that needed no request. The node must not take the transaction for idle.</summary>
    public void NoteUnsentCall()
    {
        lock (_lock)
        {
            var due = KeepAliveAfter - _transport.Time.GetElapsedTime(_aliveAt);
            if (!_hasEnded)
                _keepAlive ??= _transport.Time.CreateTimer(
                    static link => _ = ((TransactionLink)link!).KeepAliveAsync(),
                    this,
                    TimeSpan.FromMilliseconds(Math.Max(1, due.TotalMilliseconds)),
                    Timeout.InfiniteTimeSpan
                );
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _hasEnded = true;
            _keepAlive?.Dispose();
        }
    }

    private async Task KeepAliveAsync()
    {
        lock (_lock)
        {
            _keepAlive?.Dispose();
            (_keepAlive, _aliveAt) = (null, _transport.Time.GetTimestamp());
        }

        // If it fails, the commit tells.
        Task sending = _transport.TryAsync(Ask(HttpMethod.Post, $"{Path}/keepalive"), KeepAliveAfter, default);
        await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static ReadOnlyMemory<byte> BodyOf(TransactionOptions options, QualifiedKey[]? claim)
    {
        var body = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(body);
        json.WriteStartObject();
        json.WriteIsolation(options.Isolation);
        json.WriteBoolean("readOnly"u8, options.IsReadOnly);
        if (claim is not null)
        {
            json.WriteStartArray("claim"u8);
            foreach (var key in claim)
            {
                json.WriteStartObject();
                json.WriteOperand(key.Keyspace, key.Key);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        }

        json.WriteEndObject();
        json.Flush();
        return body.WrittenMemory;
    }
}
