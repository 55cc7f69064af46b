using GrainDb.Engine.Tests.Planning;

namespace GrainDb.Engine.Tests.Catalog;

public sealed class RingReuseTests
{
    [Fact]
    public void Views_share_their_rings_until_a_node_changes()
    {
        var catalog = new RegionCatalog(4, "eu");
        var first = catalog.Snapshot;
        var ring = first.Rings["eu"];

        catalog.Create(new() { Name = "shop" });
        var second = catalog.Snapshot;
        second.ReuseRingsOf(first);
        catalog.Drain(ring.Nodes[0].Name);
        var third = catalog.Snapshot;
        third.ReuseRingsOf(second);

        Assert.Same(ring, second.Rings["eu"]);
        Assert.Equal(3, third.Rings["eu"].Nodes.Count);
    }
}
