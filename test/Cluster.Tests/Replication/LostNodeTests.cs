using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Grains.Node;

namespace GrainDb.Cluster.Tests.Replication;

/// <summary>The quick case of a killed leader. <c>test/Faults</c> kills and stops real processes.</summary>
public sealed class LostNodeTests : IAsyncLifetime
{
    private readonly TestDirectory _directory = new();
    private readonly Network _network = new();
    private GrainDbCluster _cluster = null!;

    public async ValueTask InitializeAsync() => _cluster = await StartAsync();

    public async ValueTask DisposeAsync()
    {
        _network.Heal();
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    private Task<GrainDbCluster> StartAsync() =>
        GrainDbCluster.StartAsync(
            _directory,
            [1, 1, 1],
            new StorageOptions(),
            _network,
            buriesFast: true,
            (_, services) => services.AddPatientLeaders()
        );

    [LongFact]
    public async Task A_killed_leader_takes_nothing_acknowledged_along_and_leads_again_when_it_is_back()
    {
        var range = await WatchedRange.FindAsync(_cluster, "default");
        var (first, others) = (range.Order[0], range.Order[1..]);
        var load = new WriteLoad(_cluster, range.Keyspace, [.. others, .. others]);
        await load.ProgressAsync(20);

        _cluster.Crash(first);
        await load.ProgressAsync(20);
        await _cluster.UntilAsync(() => Task.FromResult(others.Count(range.Leads) == 1));
        await load.AssertTrueAsync(others[0]);

        await _cluster.RestartAsync(first);
        await _cluster.UntilAsync(() => Task.FromResult(range.Leads(first)));
        await load.ProgressAsync(20);
        await load.StopAsync();
        await load.AssertTrueAsync(first);
        await _cluster.UntilAsync(() => Task.FromResult(range.IsSettled()));
        await range.AssertSameStateAsync(load.Acknowledged.Max(write => write.Result.Version), load.Acknowledged.Count);
    }
}
