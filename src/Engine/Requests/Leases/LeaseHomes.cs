using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Keyspaces;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Leases;

namespace GrainDb.Engine.Leases;

/// <summary>
/// Where leases are. The id decides the keyspace for good: a plain grant takes that of its node's region, and a grant
/// for a key takes one beside that key. The first grant creates the keyspace, so a database without leases pays
/// nothing.
/// </summary>
internal sealed class LeaseHomes(
    INodeSettings node,
    CatalogCache catalog,
    INodes nodes,
    KeyspaceCatalog keyspaces,
    TimeProvider time
)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Task<Failure?>> _creating = new(StringComparer.Ordinal);

    /// <summary>
    /// The home of this node's plain grants. Regions that share one Orleans cluster cannot go on alone, so they need
    /// no leases of their own.
    /// </summary>
    public LeaseHome Own =>
        LeaseHome.OfRegion(
            nodes.HasLinkedRegions
            && !node.IsWitness
            && catalog.Current is { } snapshot
            && snapshot.Regions.ElementAtOrDefault(0) != node.Region
                ? node.Region
                : null
        );

    /// <summary>The home of a lease for a key; null if this node knows no such strong keyspace.</summary>
    public LeaseHome? Of(LeasedKey key) =>
        catalog.Current is { } snapshot ? LeaseHome.OfKey(snapshot, key.Keyspace, key.Key.Span) : null;

    /// <summary>The keyspace of a lease with a valid id. It may not exist.</summary>
    public static string KeyspaceOf(string id) => SystemKeyspaces.LeasesOf(LeaseId.RegionOf(id));

    /// <summary>Creates the keyspace of a home, unless it exists.</summary>
    /// <returns>Null if it exists now.</returns>
    public async ValueTask<Failure?> EnsureAsync(LeaseHome home, TimeBudget budget, CancellationToken cancellationToken)
    {
        var name = home.Keyspace.Name;
        while (catalog.Current?.FindActive(name) is null)
        {
            Failure? failure;
            try
            {
                failure = await CreateOnceAsync(home.Keyspace).WaitAsync(budget.Left, time, cancellationToken);
            }
            catch (TimeoutException)
            {
                return Unavailable($"keyspace {name} is being created");
            }

            if (
                catalog.Current?.FindActive(name) is null
                && (
                    failure?.Code == ErrorCode.RegionUnreachable
                    || !await budget.TryPauseAsync(RetryPause, cancellationToken)
                )
            )
                return failure ?? Unavailable($"keyspace {name} is being created");
        }

        return null;
    }

    /// <summary>All grants that arrive meanwhile share one attempt.</summary>
    private Task<Failure?> CreateOnceAsync(KeyspaceDescriptor keyspace)
    {
        lock (_gate)
            return _creating.GetValueOrDefault(keyspace.Name) is { IsCompleted: false } running
                ? running
                : _creating[keyspace.Name] = nodes.Scheduler.RunAsync(() => CreateAsync(keyspace)).Unwrap();
    }

    private async Task<Failure?> CreateAsync(KeyspaceDescriptor keyspace)
    {
        // The default keyspace is created only while the database has no other.
        if (catalog.Current is not { Catalog.IsFresh: false })
            return Unavailable("the database is being created");
        try
        {
            if (catalog.CutOffFailure is { } refused)
                return refused;
            await keyspaces.EnsureAsync(keyspace, CancellationToken.None);
            return null;
        }
        catch (Exception exception) when (exception is GrainDbException || nodes.IsCallFailure(exception))
        {
            return Unavailable($"keyspace {keyspace.Name} cannot be created yet: {exception.Message}");
        }
    }

    private static Failure Unavailable(string why) =>
        Failure.NotApplied(ErrorCode.Unavailable, why) with
        {
            RetryAfter = TimeSpan.FromSeconds(1),
        };
}
