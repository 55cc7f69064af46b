using System.Buffers;
using System.Text.Json;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Http;

/// <summary>Begins a transaction, directs its requests to the same endpoint, and keeps it alive. Thread-safe.</summary>
internal sealed class TransactionLink : IDisposable
{
    /// <summary>A third of the time after which a node gives up an idle transaction.</summary>
    public static readonly TimeSpan KeepAliveAfter = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan ReleaseLimit = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Transport _transport;
    private readonly Endpoints.Endpoint? _endpoint;
    private ITimer? _keepAlive;
    private long _aliveAt;
    private bool _hasEnded;

    private TransactionLink(
        Transport transport,
        OpenTransaction open,
        Endpoints.Endpoint? endpoint,
        QualifiedKey[] claimed
    )
    {
        (_transport, Open, _endpoint, ClaimedKeys) = (transport, open, endpoint, claimed);
        Path = $"/v1/txn/{open.Id}";
        _aliveAt = transport.Time.GetTimestamp();
    }

    public OpenTransaction Open { get; }

    public string Path { get; }

    /// <summary>Whether all nodes take claims, writes with a commit, and transactions in bundles.</summary>
    public bool TakesWrites => Open.TakesWrites;

    /// <summary>The keys for which it has queued, as <see cref="OpenTransaction.Claimed"/> counts them.</summary>
    public QualifiedKey[] ClaimedKeys { get; }

    /// <summary>Begins without its claim if that could not wait.</summary>
    public static async Task<TransactionLink> BeginAsync(
        Transport transport,
        TransactionOptions options,
        ClaimRequest<QualifiedKey>? claim,
        CancellationToken cancellationToken
    )
    {
        if (claim is not { Keys: [_, ..] })
            return await SendBeginAsync(transport, options, claim, isOptional: false, cancellationToken);
        return await TryQueueAsync(transport, options, claim, isOptional: false, cancellationToken)
            ?? await SendBeginAsync(transport, options, claim: null, isOptional: false, cancellationToken);
    }

    /// <summary>Begins with a claim of some keys. Returns null if too many begins wait already.</summary>
    public static Task<TransactionLink?> TryQueueAsync(
        Transport transport,
        TransactionOptions options,
        ClaimRequest<QualifiedKey> claim,
        bool isOptional,
        CancellationToken cancellationToken
    )
    {
        // The line can outlast this call, after which the caller may reuse the key's buffer.
        var first = claim.Keys[0].Key;
        return transport.WaitingBegins.TrySendAsync(
            first with
            {
                Key = new(first.Key.Bytes.ToArray()),
            },
            () => SendBeginAsync(transport, options, claim, isOptional, cancellationToken),
            static link => link.RollBackAsync(),
            cancellationToken
        );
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
        (call.Preferred, call.IsUrgent) = (_endpoint, ClaimedKeys.Length > 0);
        return TakesWrites ? call.Shareable() : call;
    }

    /// <summary>
    /// Frees what the node keeps for the transaction, and its claim. If that fails, the node does it by itself after
    /// some seconds. A commit that has begun is not affected.
    /// </summary>
    public Task RollBackAsync() => EndAsync("rollback");

    /// <summary>Releases the claim of a transaction without writes, as one whose turn was used.</summary>
    public Task CommitNothingAsync() => EndAsync("commit");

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

    private static async Task<TransactionLink> SendBeginAsync(
        Transport transport,
        TransactionOptions options,
        ClaimRequest<QualifiedKey>? claim,
        bool isOptional,
        CancellationToken cancellationToken
    )
    {
        var hints = transport.Transactions;
        for (
            var (isNewForm, hasOptions) = hints.Nodes ?? (claim is { Keys: [_, ..] }, false);
            ;
            (isNewForm, hasOptions) = (false, false)
        )
        {
            // A node without the options would make readers wait for each other.
            var sent =
                !isNewForm || claim is null ? null
                : hasOptions ? claim
                : claim with { Keys = Array.FindAll(claim.Keys, key => !key.IsShared) };
            var call = Call.Harmless(
                    HttpMethod.Post,
                    "/v1/txn",
                    BodyOf(options, sent, hasOptions),
                    "application/json",
                    options.Session,
                    isInTransaction: true
                )
                .Named("begin");
            (call.FinishesAttempt, call.IsOptional) = (sent is { Keys: [_, ..] }, isOptional);
            var answer = await transport.SendAsync(
                isNewForm ? call.Shareable(hints.FirstKey) : call,
                cancellationToken
            );
            if (isNewForm && answer.Failure is { Code: "invalid_request" or "route_not_found" })
                continue; // a node of an earlier release
            var open = answer.Read(WireJson.Default.OpenTransaction);
            hints.Nodes = (open.TakesWrites, open.TakesClaimOptions);
            return new(transport, open, call.SentTo, Array.ConvertAll(sent?.Keys ?? [], key => key.Key));
        }
    }

    private Task<Answer> EndAsync(string route) =>
        _transport.TryAsync(Share(Ask(HttpMethod.Post, $"{Path}/{route}")), ReleaseLimit, CancellationToken.None);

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

    private static ReadOnlyMemory<byte> BodyOf(
        TransactionOptions options,
        ClaimRequest<QualifiedKey>? claim,
        bool hasOptions
    )
    {
        var body = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(body);
        json.WriteStartObject();
        json.WriteIsolation(options.Isolation);
        json.WriteBoolean("readOnly"u8, options.IsReadOnly);
        if (claim is not null)
        {
            json.WriteStartArray("claim"u8);
            foreach (var (key, isShared) in claim.Keys)
            {
                json.WriteStartObject();
                json.WriteOperand(key.Keyspace, key.Key);
                if (isShared)
                    json.WriteBoolean("shared"u8, value: true);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            if (hasOptions && claim.LastDuration > TimeSpan.Zero)
                json.WriteString("lastDuration"u8, Durations.Format(claim.LastDuration));
        }
        else if (hasOptions)
        {
            json.WriteBoolean("useClaims"u8, value: false);
        }

        json.WriteEndObject();
        json.Flush();
        return body.WrittenMemory;
    }
}
