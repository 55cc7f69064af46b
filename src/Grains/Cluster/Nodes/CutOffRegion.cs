using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Sagas;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Grains.Nodes;

/// <summary>
/// Lets a node serve from the newest catalog in its region while the catalog does not answer, where other regions
/// may be the cause.
/// </summary>
internal sealed class CutOffRegion(
    NodeOptions node,
    NodeStorage storage,
    CatalogCache catalog,
    CatalogFile file,
    BuiltInSagas sagas,
    LiveNodes live,
    IGrainFactory grains,
    TimeProvider time
)
{
    /// <summary>
    /// How long a starting node waits for a catalog that may have a majority here, although a region is unreachable.
    /// </summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(10);

    private readonly long _started = time.GetTimestamp();

    /// <summary>
    /// Returns whether the node is ready. It takes the catalog from its disk only after it has tried its links, because
    /// that copy may be long outdated.
    /// </summary>
    public async Task<bool> IsReadyAsync()
    {
        if (!live.HasRemoteNodes || live.IsConnecting)
            return false;
        if (
            catalog.Current is null
            && catalog.CutOffFailure is null
            && (live.UnreachableRegions.Count == 0 || time.GetElapsedTime(_started) < StartTimeout)
        )
            return false;
        if (catalog.Current is null)
            file.Offer(file.TryRead(), catalog);
        if (
            !await AskOwnRegionAsync()
            || catalog.Current is not { Catalog.HadCache: true } snapshot
            || snapshot.Catalog.DatabaseId != storage.Identity.DatabaseId
        )
            return false;
        sagas.Follow(snapshot);
        return snapshot.FindNode(node.Name) is { State: not NodeState.Removed } row
            && row.Incarnation == storage.Identity.Incarnation;
    }

    /// <summary>
    /// Takes a newer catalog from the nodes of this region. Returns whether most of them answer; if not, this node is
    /// cut off, and not its region.
    /// </summary>
    private async Task<bool> AskOwnRegionAsync()
    {
        var asked = live.Names()
            .Where(name => !live.IsRemote(name))
            .Select(name => grains.GetGrain<INodeGrain>(name).CopyCatalogAsync(catalog.Current?.Version ?? default))
            .ToList();
        await ((Task)Task.WhenAll(asked)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var answers = asked.FindAll(answer => answer.IsCompletedSuccessfully);
        foreach (var answer in answers)
            file.Offer(await answer, catalog);
        return answers.Count * 2 > asked.Count;
    }
}
