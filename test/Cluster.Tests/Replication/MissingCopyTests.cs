using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Cluster.Tests.Replication;

/// <summary>Copies that are missing though all nodes are up and nobody uses their ranges.</summary>
public sealed class MissingCopyTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task A_range_that_went_idle_while_a_voter_was_away_fills_it_before_a_node_may_stop()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1, 1, 1], new StorageOptions());
        var range = await WatchedRange.CreateAsync(cluster, "quiet");
        var (first, second, away) = (range.Order[0], range.Order[1], range.Order[2]);
        await cluster.StopAsync(away);
        await range.UntilWrittenAsync(first, "missed", "value");
        var missed = range.Report(first)!.Applied;
        await cluster.UntilAsync(async () =>
        {
            await range.Host(second).UnloadAsync(range.Id, Token);
            await range.Host(first).UnloadAsync(range.Id, Token);
            return range.LeaderOn(second) is null
                && range.Host(second).FindOpen(range.Id) is not { ExpectsLeader: true };
        });

        await cluster.RestartAsync(away);
        await cluster.UntilAsync(() => MayStopAsync(cluster, away));

        Assert.True(range.Report(away)!.Lsn >= missed, $"{range}");
    }

    private static async Task<bool> MayStopAsync(GrainDbCluster cluster, int node)
    {
        try
        {
            return await cluster.View(node).CheckNodeMayStopAsync(Token) is null;
        }
        catch (GrainDbException)
        {
            return false; // the catalog is electing its leader
        }
    }
}
