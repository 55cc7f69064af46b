using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Grains.Hosting;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace GrainDb.Cluster.Tests.Replication;

/// <summary>
/// Two leaders of one range at once, by cuts and by force: epochs and leases decide, not who was activated.
/// </summary>
public sealed class CutOffLeaderTests : IAsyncDisposable
{
    private readonly TestDirectory _directory = new();
    private readonly Network _network = new();
    private GrainDbCluster _cluster = null!;

    private async Task StartAsync(bool buriesFast) =>
        _cluster = await GrainDbCluster.StartAsync(_directory, [1, 1, 1], new StorageOptions(), _network, buriesFast);

    /// <summary>No node is declared dead, however long it is cut off.</summary>
    private async Task StartWithoutDeathsAsync(ReplicationOptions replication) =>
        _cluster = await GrainDbCluster.StartAsync(
            _directory,
            [1, 1, 1],
            new StorageOptions(),
            _network,
            buriesFast: false,
            (_, services) =>
                services
                    .AddSingleton(replication)
                    .Configure<ClusterMembershipOptions>(options => options.LivenessEnabled = false)
        );

    public async ValueTask DisposeAsync()
    {
        _network.Heal();
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task A_leader_that_nobody_hears_takes_nothing_and_reads_nothing_once_its_lease_ran_out()
    {
        await StartAsync(buriesFast: true);
        var range = await WatchedRange.CreateAsync(_cluster, "cut");
        var (first, others) = (range.Order[0], range.Order[1..]);
        using var held = await range.HoldLeaderAsync();
        var old = held.Leader;
        var before = await CommitAsync(range, old, "before");
        var writtenElsewhere = false;
        using var stop = new CancellationTokenSource();
        var reading = Task.Run(async () =>
        {
            // Whatever the old leader still answers must have been asked before anybody else could write.
            var stale = 0;
            while (!stop.IsCancellationRequested)
            {
                var asked = Volatile.Read(ref writtenElsewhere);
                var read = await ReadAsync(range, old);
                if (asked && read.Failure is null && read.Version == before.Version)
                    stale++;
                await Task.Delay(TimeSpan.FromMilliseconds(1), CancellationToken.None);
            }

            return stale;
        });

        _network.Isolate($"Silo_{first}", _cluster.Silos.Keys, CutKind.BlackHole);
        _network.CutFromTable($"Silo_{first}");
        held.Dispose();
        await _cluster.UntilAsync(() => Task.FromResult(!old.HasLease));
        var refused = await PutAsync(range, old, "lost");
        Assert.NotNull(refused.Failure);
        Assert.NotNull((await ReadAsync(range, old)).Failure);

        // The others go on by themselves, and nothing of the old leader shows.
        WriteResult? written = null;
        await _cluster.UntilAsync(async () =>
            (written = await _cluster.PutAsync(others[0], range.Keyspace, "key", "after")).Failure is null
        );
        Volatile.Write(ref writtenElsewhere, true);
        ReadResult? seen = null;
        await _cluster.UntilAsync(async () =>
            (seen = await _cluster.GetAsync(others[1], range.Keyspace, "key")).Failure
                is not { Code: ErrorCode.Unavailable }
        );
        Assert.Equal(written!.Version, seen!.Version);
        Assert.NotNull((await PutAsync(range, old, "lost again")).Failure);
        await stop.CancelAsync();
        Assert.Equal(0, await reading);

        // It was declared dead, and a silo that learns that ends its process; it begins anew.
        _cluster.Crash(first);
        await _cluster.RestartAsync(first);
        await _cluster.UntilAsync(() => Task.FromResult(range.Leads(first) && range.IsSettled()));
        Assert.DoesNotContain(others, range.Leads);
        Assert.Equal(written.Version, (await _cluster.GetAsync(first, range.Keyspace, "key")).Version);
        await range.AssertSameStateAsync(written.Version, atLeast: 2);
    }

    [LongFact]
    public async Task Of_two_leaders_one_is_heard_and_the_other_follows_when_it_hears_of_it()
    {
        // The old leader stays, however long the election takes.
        await StartWithoutDeathsAsync(ReplicationOptions.Default with { GiveUpAfter = Hanging.Limit });
        var range = await WatchedRange.CreateAsync(_cluster, "two");
        var (first, second, third) = (range.Order[0], range.Order[1], range.Order[2]);
        using var held = await range.HoldLeaderAsync();
        var old = held.Leader;
        var version = (await CommitAsync(range, old, "before")).Version;
        _network.Cut($"Silo_{first}", $"Silo_{second}", CutKind.BlackHole);
        _network.Cut($"Silo_{first}", $"Silo_{third}", CutKind.BlackHole);
        held.Dispose();

        // The third may have stood by itself first.
        await range.Host(second).LeadAsync(range.Descriptor, KeyspacePartitioning.Range, ElectionReason.Request);
        using var fresh = await range.HoldLeaderAsync([second, third], [second, third]);
        Assert.True(fresh.Leader.Epoch > old.Epoch);
        Assert.False(old.IsStopped, "there are two leaders now");
        var results = await Task.WhenAll(
            PutAsync(range, old, "of the old one", version),
            CommitAsync(range, fresh.Leader, "of the fresh one", version)
        );
        Assert.NotNull(results[0].Failure);

        fresh.Dispose();
        _network.Heal();
        await old.Ended.WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken);
        Assert.NotNull((await ReadAsync(range, old)).Failure);
        await _cluster.UntilAsync(() => Task.FromResult(range.IsSettled()));
        var read = (await range.StateOnAsync(first, results[1].Version)).Single(item =>
            item.Key.Span.SequenceEqual("key"u8)
        );
        Assert.Equal(results[1].Version, read.Version);
    }

    /// <summary>
    /// A write that must succeed. A leader whose heartbeats were late refuses it until a quorum has answered.
    /// </summary>
    private async Task<WriteResult> CommitAsync(
        WatchedRange range,
        RangeLeader leader,
        string value,
        Timestamp expected = default
    )
    {
        WriteResult result = null!;
        await _cluster.UntilAsync(async () =>
            (result = await PutAsync(range, leader, value, expected)).Failure is not { Code: ErrorCode.Unavailable }
            || leader.IsStopped
        );
        Assert.Null(result.Failure);
        return result;
    }

    private static async Task<WriteResult> PutAsync(
        WatchedRange range,
        RangeLeader leader,
        string value,
        Timestamp expected = default
    )
    {
        var condition = expected.IsZero ? default : new WriteCondition(ConditionKind.VersionEquals, expected);
        return await leader.WriteAsync(
            new RangeWrite(
                [
                    new KeyWrite(
                        "key"u8.ToArray(),
                        WriteKind.Put,
                        System.Text.Encoding.UTF8.GetBytes(value),
                        "text/plain",
                        condition,
                        null
                    ),
                ],
                range.Descriptor.Generation
            )
        );
    }

    private static async Task<ReadResult> ReadAsync(WatchedRange range, RangeLeader leader) =>
        await leader.ReadAsync(new RangeRead("key"u8.ToArray(), default, range.Descriptor.Generation));
}
