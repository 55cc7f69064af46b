using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Hosting;

/// <summary>Shows a node's changes of the catalog to the checks and to the adversaries.</summary>
internal sealed class WatchedCatalog(SimulatedCluster cluster, NodeProcess node, ICatalog view) : ICatalog
{
    public CatalogSnapshot? Current => view.Current;

    public TimeSpan Age => view.Age;

    public Failure? CutOffFailure => view.CutOffFailure;

    public string? MissingVoters => view.MissingVoters;

    public RangeDescriptor? Find(RangeId range) => view.Find(range);

    public Failure? FindLostKeys(string name) => view.FindLostKeys(name);

    public Task<CatalogSnapshot> RefreshAsync(CancellationToken cancellationToken) =>
        view.RefreshAsync(cancellationToken);

    public Task<ReadOnlyMemory<byte>?> FindRepeatedAsync(
        IdempotencyStamp idempotency,
        CancellationToken cancellationToken
    ) => view.FindRepeatedAsync(idempotency, cancellationToken);

    public async Task<MetaChangeResult> TryChangeAsync(
        CatalogSnapshot based,
        CatalogRow catalog,
        IEnumerable<MetaChange> changes,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    )
    {
        MetaChange[] rows = [.. changes];
        cluster.OnCatalogWrite?.Invoke(node.Name);
        var result = await view.TryChangeAsync(based, catalog, rows, idempotency, cancellationToken);
        if (result.IsDone)
        {
            node.Trace($"wrote {string.Join(' ', rows.Select(row => row.Key))}");
            cluster.Checks.OnWritten(rows);
        }

        return result;
    }
}
