using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Access;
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

    public async Task<bool> TryAddAsync(
        ApiKey key,
        Func<IReadOnlyList<ApiKey>, bool> unless,
        CancellationToken cancellationToken
    )
    {
        while (true)
        {
            var snapshot = await meta.RefreshAsync(cancellationToken);
            if (snapshot.ApiKeys.ContainsKey(key.Id))
                return true;
            var expired = snapshot
                .ApiKeys.Values.Where(old => old.HasExpired(time))
                .OrderBy(old => old.ExpiresAt)
                .ToList();
            var removed = expired.FindAll(old => time.GetUtcNow() - old.ExpiresAt > KeptExpired);
            List<MetaChange> rows = [MetaChange.Put(MetaRows.ApiKeyPrefix + key.Id, key)];
            if (IsRefused() && expired.Count > removed.Count)
            {
                removed.Add(expired[removed.Count]);
                rows.Add(MetaChange.Put(MetaRows.RevokedKeysKey, snapshot.RevokedKeys.With(removed[^1].Id)));
            }

            if (IsRefused())
                return false;
            rows.AddRange(removed.Select(old => MetaChange.Delete(MetaRows.ApiKeyPrefix + old.Id)));
            if (await meta.TryChangeAsync(snapshot, snapshot.Catalog, rows, cancellationToken))
                return true;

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

    public async Task<bool> TryAddFirstAsync(ApiKey key, CancellationToken cancellationToken)
    {
        while (true)
        {
            var snapshot = await meta.RefreshAsync(cancellationToken);
            if (snapshot.HadFirstKey)
                return snapshot.ApiKeys.ContainsKey(key.Id);
            MetaChange[] rows =
            [
                MetaChange.Put(MetaRows.ApiKeyPrefix + key.Id, key),
                MetaChange.Put(MetaRows.FirstKeyKey, new FirstKeyRow(key.Id)),
            ];
            if (await meta.TryChangeAsync(snapshot, snapshot.Catalog, rows, cancellationToken))
                return true;
        }
    }

    public async Task<ApiKey?> RemoveAsync(string id, CancellationToken cancellationToken)
    {
        while (true)
        {
            var snapshot = await meta.RefreshAsync(cancellationToken);
            if (!snapshot.ApiKeys.TryGetValue(id, out var key))
                return null;
            MetaChange[] rows =
            [
                MetaChange.Delete(MetaRows.ApiKeyPrefix + id),
                MetaChange.Put(MetaRows.RevokedKeysKey, snapshot.RevokedKeys.With(id)),
            ];
            if (await meta.TryChangeAsync(snapshot, snapshot.Catalog, rows, cancellationToken))
                return key;
        }
    }
}
