using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Replication;
using GrainDb.Grains.Clocks;
using GrainDb.Grains.Node;
using GrainDb.Grains.Nodes;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Clocks;

/// <summary>Nodes whose wall clocks are wrong and are set right again.</summary>
public sealed class WrongClockTests : IAsyncLifetime
{
    private const string Keyspace = "default";

    private readonly TestDirectory _directory = new();
    private readonly WallClock[] _clocks = [new(), new(), new()];
    private GrainDbCluster _cluster = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _cluster = await StartAsync();

    private Task<GrainDbCluster> StartAsync() =>
        GrainDbCluster.StartAsync(
            _directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            (name, services) => services.AddSingleton<TimeProvider>(_clocks[name[^1] - '0'])
        );

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    /// <summary>One host, or virtual machines of one.</summary>
    [Fact, OnlyInCi]
    public async Task After_all_clocks_were_ahead_and_set_right_every_node_serves_at_once()
    {
        var ahead = TimeSpan.FromSeconds(90);
        var wrong = await WriteWhileAllAreAheadAsync(ahead);

        SetAll(TimeSpan.Zero);

        for (var node = 0; node < _clocks.Length; node++)
        {
            var written = await PutAsync(node, $"k{node}");
            Assert.True(written > wrong);
            for (var reader = 0; reader < _clocks.Length; reader++)
                Assert.Equal(written, (await _cluster.GetAsync(reader, Keyspace, $"k{node}")).Version);
            await AssertClockLetsServeAsync(node);
        }
    }

    [LongFact]
    public async Task After_clocks_were_hours_ahead_a_restart_with_right_ones_serves_and_keeps_what_was_promised()
    {
        await WriteWhileAllAreAheadAsync(TimeSpan.FromHours(8));
        var written = await PutAsync(0, "k");
        var promised = await SnapshotAsync(1);

        await _cluster.DisposeAsync();
        SetAll(TimeSpan.Zero);
        _cluster = await StartAsync();

        await _cluster.UntilAsync(async () => (await _cluster.PutAsync(2, Keyspace, "first", "v")).Failure is null);
        var later = await PutAsync(2, "k");
        Assert.True(later > promised, $"{later} is not above {promised}");
        Assert.Equal(written, (await _cluster.GetAsync(1, Keyspace, "k", promised)).Version);
        Assert.Equal(later, (await _cluster.GetAsync(0, Keyspace, "k")).Version);
        Assert.Null((await CommitAsync(1)).Failure);
    }

    [LongTheory]
    [InlineData(90)]
    [InlineData(-90)]
    public async Task A_node_whose_clock_is_off_leaves_service_and_comes_back_when_it_is_right(int seconds)
    {
        var range = await WatchedRange.FindAsync(_cluster, Keyspace);
        var (off, others) = (range.Order[0], range.Order[1..]);
        await _cluster.UntilAsync(() => Task.FromResult(range.Leads(off)));

        _clocks[off].Ahead = TimeSpan.FromSeconds(seconds);

        await UntilOffBy90SecondsAsync(off);
        await _cluster.UntilAsync(() => Task.FromResult(Array.Exists(others, range.Leads)));
        foreach (var other in others)
        {
            await _cluster.UntilAsync(async () =>
                await _cluster.View(other).GetReadinessAsync(readsSuffice: false, Token) is null
            );
            Assert.InRange(
                (await PutAsync(other, "k")).ToTime(),
                _clocks[other].GetUtcNow().AddSeconds(-30),
                _clocks[other].GetUtcNow().AddSeconds(30)
            );
        }

        _clocks[off].Ahead = TimeSpan.Zero;

        await _cluster.UntilAsync(async () =>
            await _cluster.View(off).GetReadinessAsync(readsSuffice: false, Token) is null
        );
        await _cluster.UntilAsync(() => Task.FromResult(range.Leads(off)));
        Assert.InRange(
            (await PutAsync(off, "k")).ToTime(),
            _clocks[off].GetUtcNow().AddSeconds(-30),
            _clocks[off].GetUtcNow().AddSeconds(30)
        );
    }

    [LongFact]
    public async Task A_node_that_starts_with_a_wrong_clock_is_ready_when_it_is_right()
    {
        await _cluster.StopAsync(1);
        _clocks[1].Ahead = TimeSpan.FromSeconds(90);
        await _cluster.StartAgainAsync(1);
        await _cluster.UntilAsync(() => Task.FromResult(_cluster.Service<DatabaseMembership>(1).NotReady is null));
        await UntilOffBy90SecondsAsync(1);
        var ready = _cluster.View(1).WaitUntilReadyAsync(Token);
        Assert.False(ready.IsCompleted);

        _clocks[1].Ahead = TimeSpan.Zero;

        await ready.WaitAsync(Hanging.Limit, Token);
        await AssertClockLetsServeAsync(1);
    }

    /// <summary>The figure is measured, and may be a little smaller.</summary>
    private Task UntilOffBy90SecondsAsync(int node) =>
        _cluster.UntilAsync(async () =>
            await _cluster.View(node).GetReadinessAsync(readsSuffice: false, Token) is { } reason
            && (
                reason.Contains($"the wall clock of Silo_{node} is 90.", StringComparison.Ordinal)
                || reason.Contains($"the wall clock of Silo_{node} is 89.", StringComparison.Ordinal)
            )
        );

    /// <summary>Whatever its clock shows, a node is not ready while the catalog answers late.</summary>
    private Task AssertClockLetsServeAsync(int node)
    {
        Assert.Null(_cluster.Service<ClockWatch>(node).NotReadyReason);
        return _cluster.UntilAsync(async () =>
            await _cluster.View(node).GetReadinessAsync(readsSuffice: false, Token) is null
        );
    }

    private void SetAll(TimeSpan ahead) => Array.ForEach(_clocks, clock => clock.Ahead = ahead);

    /// <returns>A timestamp of that time.</returns>
    private async Task<Timestamp> WriteWhileAllAreAheadAsync(TimeSpan ahead)
    {
        SetAll(ahead);
        var last = Timestamp.Zero;
        await _cluster.UntilAsync(async () =>
        {
            for (var node = 0; node < _clocks.Length; node++)
            {
                if (
                    await _cluster.PutAsync(node, Keyspace, "wrong", "v") is not { Failure: null } written
                    || written.Version.ToTime() < _clocks[node].GetUtcNow().AddSeconds(-30)
                )
                    return false;
                last = written.Version;
            }

            return true;
        });
        return last;
    }

    private async Task<Timestamp> PutAsync(int node, string key)
    {
        var written = await _cluster.PutAsync(node, Keyspace, key, "v");
        Assert.True(written.Failure is null, $"node {node}: {written.Failure}");
        return written.Version;
    }

    /// <summary>A snapshot that was read and lies above every write.</summary>
    private async Task<Timestamp> SnapshotAsync(int node)
    {
        var read = await _cluster.GetAsync(node, Keyspace, "k");
        Assert.Null(read.Failure);
        return read.ReadTimestamp;
    }

    private async Task<TransactResult> CommitAsync(int node) =>
        await _cluster
            .Transactions(node)
            .TransactAsync(
                new TransactRequest
                {
                    Writes =
                    [
                        new TransactWrite(
                            Keyspace,
                            new KeyWrite(
                                "t"u8.ToArray(),
                                WriteKind.Put,
                                "v"u8.ToArray(),
                                "text/plain",
                                WriteCondition.None,
                                null
                            ),
                            null
                        ),
                    ],
                },
                GrainDbCluster.Timeout,
                Token
            );
}
