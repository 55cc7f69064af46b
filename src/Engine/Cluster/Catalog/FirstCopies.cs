using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// A database begins with one copy, on its first node, and the other nodes are ready before they have theirs. So with
/// <see cref="CatalogRow.AwaitedNodes"/> it refuses clients' writes at first. That wait never returns, so an old view
/// of the catalog can only refuse too long. Pure.
/// </summary>
internal static class FirstCopies
{
    /// <summary>Why a client must not write yet; null if it may.</summary>
    public static Failure? CheckWrite(CatalogSnapshot? view)
    {
        if (view?.Catalog.AwaitedNodes is not { } awaited)
            return null;
        var missing = HasNodes(view)
            ? "its ranges are still being copied to its nodes"
            : $"only {CountNodes(view)} of the {awaited} nodes that init has named have joined";
        var detail =
            $"the new database takes no writes yet, because {missing}. "
            + "To do without those copies, POST /v1/admin/allow-writes";
        return Failure.NotApplied(ErrorCode.Unavailable, detail) with { RetryAfter = TimeSpan.FromSeconds(1) };
    }

    public static bool HasNodes(CatalogSnapshot view) => CountNodes(view) >= view.Catalog.AwaitedNodes;

    private static int CountNodes(CatalogSnapshot view) => view.Nodes.Count(node => node.State == NodeState.Active);
}
