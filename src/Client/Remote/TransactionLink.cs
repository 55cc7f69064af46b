using System.Buffers.Text;
using System.Collections.Concurrent;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Remote;

/// <summary>
/// Directs the requests of a transaction to the endpoint that began it, and keeps it alive. Thread-safe.
/// </summary>
internal sealed class TransactionLink : IDisposable
{
    /// <summary>A third of the time after which a node gives up an idle transaction.</summary>
    public static readonly TimeSpan KeepAliveAfter = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan ReleaseLimit = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Transport _transport;
    private readonly Endpoints.Endpoint? _endpoint;

    /// <summary>The values that came with the begin, until their keys are written.</summary>
    private readonly ConcurrentDictionary<QualifiedKey, FirstValue> _brought = new(concurrencyLevel: 1, capacity: 0);
    private ITimer? _keepAlive;
    private long _aliveAt;
    private bool _hasEnded;

    public TransactionLink(
        Transport transport,
        OpenTransaction open,
        Endpoints.Endpoint? endpoint,
        QualifiedKey[] claimed,
        QualifiedKey? read
    )
    {
        (_transport, Open, _endpoint, HasClaim) = (transport, open, endpoint, claimed.Length > 0);
        Path = $"/v1/txn/{open.Id}";
        _aliveAt = transport.Time.GetTimestamp();
        foreach (var value in open.Claimed ?? [])
            _brought[claimed[value.Index]] = new(
                Found: true,
                value.Version,
                value.ContentType,
                value.Value64,
                ExpiresAt: null,
                LeaseDigest: null
            );
        if (read is { } key && open.Read is { } first)
            _brought[key] = first;
    }

    public OpenTransaction Open { get; }

    public string Path { get; }

    /// <summary>Whether it has queued for keys.</summary>
    public bool HasClaim { get; }

    /// <summary>Returns false unless the begin has brought the key. The row is null for a missing key.</summary>
    public bool TryRead(QualifiedKey key, out StoredRow? row)
    {
        row = null;
        if (!_brought.TryGetValue(key, out var read))
            return false;
        if (read.Found)
        {
            var value = new Blob(Base64Url.DecodeFromChars(read.Value64), read.ContentType);
            row = new StoredRow(key.Key, value, read.Version, read.ExpiresAt, read.LeaseDigest);
        }

        NoteUnsentCall();
        return true;
    }

    /// <summary>Call it for each write, which hides the value that the begin has brought.</summary>
    public void Forget(QualifiedKey key) => _brought.TryRemove(key, out _);

    public Call Ask(HttpMethod method, string path, Blob? body = null)
    {
        var call = Call.Harmless(method, path, body?.Bytes, body?.MediaType, isInTransaction: true);
        call.Preferred = _endpoint;
        return call;
    }

    /// <summary>Lets a get, the commit or the rollback travel in a bundle.</summary>
    public Call Share(Call call)
    {
        (call.Preferred, call.IsUrgent) = (_endpoint, HasClaim);
        return call.Shareable();
    }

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
}
