using GrainDb.Engine.Catalog;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Control;

/// <summary>The two ways to ask for an election. Neither waits for it.</summary>
internal sealed class Elections(INodes nodes, ICatalog catalog, LeaderFinder finder)
{
    /// <summary>Asks the range's nodes to campaign, one after the other, unless one leads.</summary>
    public void Demand(RangeId range, ElectionReason reason) => DemandAsync(range, reason).Abandon();

    /// <summary>Asks one node to campaign.</summary>
    public void AskToCampaign(RangeId range, string node, ElectionReason reason) =>
        nodes.AskToCampaignAsync(node, range, reason).Abandon();

    private async Task DemandAsync(RangeId range, ElectionReason reason)
    {
        if (
            (catalog.Find(range) ?? (await catalog.RefreshAsync(CancellationToken.None)).FindRange(range)) is
            { } descriptor
        )
            await finder.SearchAsync(descriptor, new LeaderNeed(reason));
    }
}
