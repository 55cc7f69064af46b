using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Access;

/// <summary>
/// API keys as rows of the catalog. Every node checks that range each second anyway, so a revocation needs no
/// message of its own.
/// </summary>
internal sealed class ApiKeyStore(CatalogCache cache, MetaRequests meta, DatabaseTime time) : IApiKeyStore
{
    /// <summary>So long an expired key is listed, and tells an operator why a program is refused.</summary>
    private static readonly TimeSpan KeptExpired = TimeSpan.FromDays(7);

    public TimeSpan Age => cache.Age;

    public ApiKey? Find(string id) => cache.Current?.ApiKeys.GetValueOrDefault(id);

    public bool Owns(string id, TransactionId transaction) =>
        (
            cache.Current is { } snapshot
            && TransactionOwner.Sign(transaction, snapshot.Catalog.DatabaseId, TransactionOwner.AnyNode, id)
                == transaction
        ) || TransactionOwner.IsMarked(transaction, id);

    public async Task<IReadOnlyList<ApiKey>> RefreshAsync(CancellationToken cancellationToken) =>
        (await meta.RefreshAsync(cancellationToken)).ApiKeys.Values;

    public Task<bool> TryAddAsync(
        ApiKey key,
        Func<IReadOnlyList<ApiKey>, bool> unless,
        CancellationToken cancellationToken
    ) => meta.UpdateAsync(snapshot => Add(snapshot, key, unless), cancellationToken);

    public Task<bool> TryAddFirstAsync(ApiKey key, CancellationToken cancellationToken)
    {
        MetaChange[] rows =
        [
            MetaChange.Put(MetaRows.ApiKeyPrefix + key.Id, key),
            MetaChange.Put(MetaRows.FirstKeyKey, new FirstKeyRow(key.Id)),
        ];
        return meta.UpdateAsync<bool>(
            snapshot => snapshot.HadFirstKey ? new(snapshot.ApiKeys.ContainsKey(key.Id)) : new(true, rows),
            cancellationToken
        );
    }

    public Task<ApiKey?> RemoveAsync(string id, CancellationToken cancellationToken)
    {
        // If the key is gone at a later decision, this request's own write may have removed it. So of two requests
        // that revoke a key at the same moment, both may succeed.
        ApiKey? seen = null;
        return meta.UpdateAsync(Decide, cancellationToken);

        MetaUpdate<ApiKey?> Decide(CatalogSnapshot snapshot)
        {
            if (!snapshot.ApiKeys.TryGetValue(id, out var key))
                return new(seen);
            MetaChange[] rows =
            [
                MetaChange.Delete(MetaRows.ApiKeyPrefix + id),
                MetaChange.Put(MetaRows.RevokedKeysKey, snapshot.RevokedKeys.With(id)),
            ];
            return new(seen = key, rows);
        }
    }

    /// <summary>The row of a key has its role's name, so a node of 0.7.0 could no longer read the catalog.</summary>
    internal static void RequireKnownRole(CatalogSnapshot snapshot, Role role)
    {
        if (role == Role.Monitor && !snapshot.AllNodesKnow(NodeRow.FormatOf080))
            throw new GrainDbException(
                Failure.NotApplied(ErrorCode.Unavailable, "the role monitor needs release 0.8.0 on all nodes")
            );
    }

    private MetaUpdate<bool> Add(CatalogSnapshot snapshot, ApiKey key, Func<IReadOnlyList<ApiKey>, bool> unless)
    {
        if (snapshot.ApiKeys.ContainsKey(key.Id))
            return new(true);
        RequireKnownRole(snapshot, key.Role);
        var expired = snapshot.ApiKeys.Values.Where(old => old.HasExpired(time)).OrderBy(old => old.ExpiresAt).ToList();
        var removed = expired.FindAll(old => time.GetUtcNow() - old.ExpiresAt > KeptExpired);
        List<MetaChange> rows = [MetaChange.Put(MetaRows.ApiKeyPrefix + key.Id, key)];
        if (IsRefused() && expired.Count > removed.Count)
        {
            removed.Add(expired[removed.Count]);
            rows.Add(MetaChange.Put(MetaRows.RevokedKeysKey, snapshot.RevokedKeys.With(removed[^1].Id)));
        }

        if (IsRefused())
            return new(false);
        rows.AddRange(removed.Select(old => MetaChange.Delete(MetaRows.ApiKeyPrefix + old.Id)));
        return new(true, rows);

        bool IsRefused() =>
            unless([
                .. snapshot.ApiKeys.Values.ExceptBy(
                    removed.Select(old => old.Id),
                    each => each.Id,
                    StringComparer.Ordinal
                ),
            ]);
    }
}
