using System.Collections.Concurrent;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Api.Tests.Fakes;

/// <summary>
/// API keys and audit entries in memory. A node learns of a key only by a refresh, as if another node had created it.
/// </summary>
internal sealed class FakeAccess : IApiKeyStore, IAuditLog
{
    private readonly ConcurrentDictionary<string, ApiKey> _stored = new(StringComparer.Ordinal);
    private volatile ApiKey[] _known = [];
    private bool _hadFirst;

    /// <summary>Fails every refresh.</summary>
    public Failure? Outage { get; set; }

    /// <summary>A refresh sets it to zero.</summary>
    public TimeSpan Age { get; set; }

    /// <summary>The acts that have ended.</summary>
    public ConcurrentQueue<AuditEntry> Ended { get; } = [];

    public ApiKey? Find(string id) => Array.Find(_known, key => key.Id == id);

    public bool Owns(string id, TransactionId transaction) => TransactionOwner.IsMarked(transaction, id);

    public Task<IReadOnlyList<ApiKey>> RefreshAsync(CancellationToken cancellationToken)
    {
        if (Outage is not null)
            throw new GrainDbException(Outage);
        (_known, Age) = ([.. _stored.Values], TimeSpan.Zero);
        return Task.FromResult<IReadOnlyList<ApiKey>>(_known);
    }

    public Task<bool> TryAddAsync(
        ApiKey key,
        Func<IReadOnlyList<ApiKey>, bool> unless,
        CancellationToken cancellationToken
    ) => Task.FromResult(!unless([.. _stored.Values]) && _stored.TryAdd(key.Id, key));

    public Task<bool> TryAddFirstAsync(ApiKey key, CancellationToken cancellationToken) =>
        Task.FromResult(
            Interlocked.Exchange(ref _hadFirst, true) ? _stored.ContainsKey(key.Id) : _stored.TryAdd(key.Id, key)
        );

    public Task<ApiKey?> RemoveAsync(string id, CancellationToken cancellationToken) =>
        Task.FromResult(_stored.TryRemove(id, out var key) ? key : null);

    public Task<AuditEntry> BeginAsync(string action, string target, ApiKey? by, string? address) =>
        Task.FromResult(
            new AuditEntry("", default, "node1", by?.Id, by?.Name, address, action, target, Status: null, Detail: null)
        );

    public Task EndAsync(AuditEntry entry, int status, string? detail)
    {
        Ended.Enqueue(entry with { Status = status, Detail = detail });
        return Task.CompletedTask;
    }

    public Task<IReadOnlyList<AuditEntry>> ListAsync(
        string? before,
        int limit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => Task.FromResult<IReadOnlyList<AuditEntry>>([]);
}
