using System.Text;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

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

    [Fact, OnlyInCi]
    public async Task A_write_for_all_fails_as_applied_while_a_replica_is_down()
    {
        var range = await WatchedRange.FindAsync(_cluster, "default");

        // This one also compiles the code, which on a busy machine could use up the short timeout of the next.
        Assert.Null((await WriteAsync("before", Hanging.Limit)).Failure);
        _cluster.Crash(range.Order[2]);

        var written = await WriteAsync("all", TimeSpan.FromSeconds(4));

        Assert.Equal((ErrorCode.LevelNotReached, Outcome.Applied), (written.Failure?.Code, written.Failure?.Outcome));
        Assert.True((await _cluster.GetAsync(range.Order[0], range.Keyspace, "all")).Found);

        ValueTask<WriteResult> WriteAsync(string key, TimeSpan timeout) =>
            _cluster
                .Keys(range.Order[0])
                .WriteAsync(
                    range.Keyspace,
                    new(Encoding.UTF8.GetBytes(key), WriteKind.Put, "v"u8.ToArray(), "text/plain", default, null),
                    new WriteOptions(WriteLevel.All, null),
                    timeout,
                    TestContext.Current.CancellationToken
                );
    }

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
