using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Access;

/// <summary>
/// API keys as rows of the catalog. Every node checks that range each second anyway, so a revocation needs no
/// message of its own.
/// </summary>
internal sealed class ApiKeyStore(CatalogCache cache, MetaRequests meta) : IApiKeyStore
{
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
            if (unless(snapshot.ApiKeys.Values))
                return false;
            if (
                await meta.TryChangeAsync(
                    snapshot,
                    snapshot.Catalog,
                    [MetaChange.Put(MetaRows.ApiKeyPrefix + key.Id, key)],
                    cancellationToken
                )
            )
                return true;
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
