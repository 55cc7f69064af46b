using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using Orleans.Runtime.Placement;

namespace GrainDb.Cluster.Tests.Ranges;

/// <summary>After a move, callers still remember the grain of a range on a node that has no replica any more.</summary>
public sealed class MisplacedRangeTests
{
    [LongFact]
    public async Task The_grain_follows_its_range_for_a_caller_that_has_no_replica_either()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1, 1, 1], new StorageOptions());
        await cluster
            .Keyspaces(0)
            .CreateAsync(new KeyspaceDescriptor { Name = "shop", ReplicationFactor = 1 }, cancellationToken);
        var range = (await cluster.View(0).GetRangesAsync("shop", unhealthyOnly: false, cancellationToken))
            .Single()
            .Descriptor;
        var others = Enumerable.Range(0, 3).Where(node => range.On(cluster.Nodes[node].Name) is null).ToList();
        var (caller, former) = (others[0], others[1]);
        RequestContext.Set(IPlacementDirector.PlacementHintKey, cluster.Nodes[former].Silo.SiloAddress);
        await cluster.Service<IGrainFactory>(caller).GetGrain<IKeyRangeGrain>(range.Id.Value).CheckpointAsync();
        RequestContext.Clear();

        // No request comes meanwhile: one that meets the grain while it ends is placed anew, by luck.
        await cluster.UntilAsync(async () =>
            (await cluster.View(caller).GetRangeAsync(range.Id, cancellationToken)).Leader is not null
        );
        Assert.Null((await cluster.PutAsync(caller, "shop", "k", "v")).Failure);
    }
}
