using System.Text;
using GrainDb.Engine.Jobs.Failover;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Regions;

/// <summary>
/// Checks that two regions have each of some keys. It looks into the replicas, whatever the catalog says of them.
/// </summary>
/// <param name="nodes">The nodes that count.</param>
/// <param name="keyspace">The keyspace, partitioned by range.</param>
/// <param name="keys">The keys.</param>
internal sealed class CopyWatch(IReadOnlyList<ClusterNode> nodes, string keyspace, IReadOnlyList<string> keys)
{
    private static readonly RangeDescriptor Everything = new(default, "", [], End: null, Generation: 1, []);

    /// <summary>Looks twice, because one look may reach a new copy too early and the old one too late.</summary>
    public async Task AssertTwoRegionsAsync()
    {
        var copies = (await FindAsync()).Union(await FindAsync()).ToLookup(copy => copy.Key, copy => copy.Region);
        if (keys.FirstOrDefault(key => copies[key].Count() < 2) is { } exposed)
            Assert.Fail($"key {exposed} is only in [{string.Join(", ", copies[exposed])}]");
    }

    private async Task<List<(string Key, string Region)>> FindAsync()
    {
        var found = new List<(string, string)>();
        foreach (var node in nodes)
        {
            var ranges = node.Services.GetRequiredService<NodeStorage>().Replicas.Keys.Select(id => new RangeId(id));
            var view = ForcedFailoverTests.ViewOf(node);
            foreach (var range in ranges.Where(id => (view.FindSuccessor(id)?.Keyspace ?? keyspace) == keyspace))
                found.AddRange((await ReadAsync(node, range)).Select(key => (key, node.Region)));
        }

        return found;
    }

    private static async Task<List<string>> ReadAsync(ClusterNode node, RangeId range)
    {
        var host = node.Services.GetRequiredService<ReplicaHost>();
        if (await host.FindAsync(range) is not { } replica)
            return [];
        try
        {
            if (!replica.Replica.IsLoaded || host.FindSlot(range)?.Leader is null)
                replica.Load();
            return
            [
                .. LaterWrites
                    .Find(replica.Replica, Everything, KeyspacePartitioning.Range, Timestamp.Zero)
                    .Select(later => Encoding.UTF8.GetString(later.Write.Key.Span)),
            ];
        }
        catch (Exception) when (host.FindOpen(range) != replica)
        {
            return await ReadAsync(node, range); // it was closed or deleted meanwhile
        }
    }
}
