using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Leases;

namespace GrainDb.Engine.Leases;

/// <summary>Leases as this node shows them to operators.</summary>
internal sealed class LeaseDirectory(ILeaseRanges ranges, CatalogCache catalog, TimeProvider time) : ILeaseDirectory
{
    private readonly LeaseListing _listing = new(ranges, time);
    private readonly LeaseOperations _operations = new(ranges);

    /// <remarks>A region that is cut off from the catalog lists the keyspaces that it knows.</remarks>
    public async Task<LeasePage> ListAsync(
        string? after,
        int limit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        await catalog.TryRefreshAsync(timeout / 4, cancellationToken);
        var snapshot = catalog.Current
            ?? throw new GrainDbException(Failure.NotApplied(ErrorCode.Unavailable, "the catalog does not respond"));
        var keyspaces = snapshot
            .KeyspaceRows.Where(row => row.State == KeyspaceState.Active)
            .Select(row => row.Keyspace.Name)
            .Where(SystemKeyspaces.HasLeases);
        LeaseRows? last = after is null ? null : LeaseRows.OfDigest(after);
        var page = await _listing.ListAsync(keyspaces, last, limit, budget, cancellationToken);
        var sweeping = snapshot.Sweeps.SelectMany(row => row.Keyspaces).Distinct(StringComparer.Ordinal);
        return page with { Sweeping = [.. sweeping.Order(StringComparer.Ordinal)] };
    }

    public Task<ListedLease> FindAsync(string digest, TimeSpan timeout, CancellationToken cancellationToken) =>
        _listing.FindAsync(LeaseRows.OfDigest(digest), new(time, timeout), cancellationToken);

    public Task<Failure?> EndAsync(string digest, TimeSpan timeout, CancellationToken cancellationToken) =>
        _operations.EndAsync(LeaseRows.OfDigest(digest), new TimeBudget(time, timeout), cancellationToken);
}
