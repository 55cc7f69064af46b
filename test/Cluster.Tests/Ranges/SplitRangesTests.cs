using System.Text;
using GrainDb.Cluster.Tests.Changes;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Replication;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs.Splits;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Ranges;

/// <summary>Ranges that are split, as clients and operators see it.</summary>
public sealed class SplitRangesTests : IAsyncLifetime
{
    private const int Keys = 40;

    private readonly TestDirectory _directory = new();
    private GrainDbCluster _cluster = null!;

    private static CancellationToken CancellationToken => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _cluster = await GrainDbCluster.StartAsync(
            _directory,
            [1, 1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            (_, services) => services.AddPatientLeaders()
        );
        await _cluster
            .Keyspaces(0)
            .CreateAsync(new KeyspaceDescriptor { Name = "shop", ReplicationFactor = 3 }, CancellationToken);
        for (var i = 0; i < Keys; i++)
            Assert.Null((await _cluster.PutAsync(i % 4, "shop", KeyOf(i), $"v{i}")).Failure);
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task What_clients_hold_goes_on_over_a_split()
    {
        await using var reader = new RestartingReader(_cluster, node: 1, "shop");
        var page = await ScanAsync(resume: null, asOf: default, limit: 5);
        var stamp = new IdempotencyStamp("k1", 7, default);
        var first = await WriteOnceAsync(stamp);

        await SplitAsync(KeyOf(20));

        var rest = await ScanAsync(page.ResumeKey, page.ReadTimestamp, limit: Keys);
        Assert.Equal(
            Enumerable.Range(0, Keys).Select(KeyOf),
            page.Items.Concat(rest.Items).Select(item => Encoding.UTF8.GetString(item.Key.Span))
        );
        var repeated = await WriteOnceAsync(stamp);
        Assert.Equal((first.Version, true), (repeated.Version, repeated.IsRepeated));
        Assert.False((await _cluster.GetAsync(3, "shop", "once", page.ReadTimestamp)).Found); // as it was before
        var (lower, upper) = (
            await _cluster.PutAsync(2, "shop", KeyOf(0), "new"),
            await _cluster.PutAsync(2, "shop", KeyOf(39), "new")
        );
        Assert.True(upper.Version > lower.Version);
        await reader.UntilAsync(upper.Version);
        await reader.StopAsync();
        Assert.Equal(
            [first.Version, lower.Version, upper.Version],
            reader.Changes.Select(change => change.Version).Where(version => version > page.ReadTimestamp)
        );
    }

    [LongFact]
    public async Task Parts_are_split_again_and_everything_is_there_after_a_restart_of_all_nodes()
    {
        foreach (var key in (int[])[20, 10, 30, 25])
            await SplitAsync(KeyOf(key));
        await AssertWholeAsync(ranges: 5);

        for (var node = 0; node < 4; node++)
            _cluster.Crash(node);
        for (var node = 0; node < 4; node++)
            await _cluster.StartAgainAsync(node);
        await Task.WhenAll(_cluster.Nodes.Select(_cluster.WaitUntilReadyAsync));

        await AssertWholeAsync(ranges: 5);
        foreach (var range in await RangesAsync())
            Assert.Null(
                await OnceAvailableAsync(() => _cluster.View(0).CheckpointAsync(range.Descriptor.Id, CancellationToken))
            );
    }

    [LongFact]
    public async Task Both_parts_leave_a_node_that_is_drained()
    {
        await SplitAsync(KeyOf(20));
        var leaving = (await RangesAsync())[0].Descriptor.Replicas[0].Node;
        var topology = _cluster.Service<IClusterTopology>(0);

        var operation = await topology.DrainAsync(leaving, CancellationToken);

        await _cluster.UntilAsync(async () =>
            (await topology.GetOperationAsync(operation.Id, CancellationToken))!.State == OperationState.Done
        );
        await AssertWholeAsync(ranges: 2);
        Assert.DoesNotContain(await RangesAsync(), range => range.Descriptor.On(leaving) is not null);
    }

    [LongFact]
    public async Task A_keyspace_takes_its_new_ranges_with_it()
    {
        var split = await SplitAsync(KeyOf(20));

        await _cluster.Keyspaces(0).DeleteAsync("shop", idempotency: null, CancellationToken);

        await _cluster.UntilAsync(() =>
            Task.FromResult(
                Enumerable.Range(0, 4).All(node => _cluster.Service<NodeStorage>(node).FindReplica(split.Id) is null)
            )
        );
    }

    [LongFact]
    public async Task What_cannot_be_split_is_refused_with_the_reason()
    {
        var wide = new KeyspaceDescriptor
        {
            Name = "wide",
            Family = KeyspaceFamily.Eventual,
            Partitions = 1,
            Partitioning = KeyspacePartitioning.Hash,
        };
        await _cluster.Keyspaces(0).CreateAsync(wide, CancellationToken);
        await _cluster.Keyspaces(0).CreateAsync(new KeyspaceDescriptor { Name = "empty" }, CancellationToken);

        await AssertRefusedAsync("wide", ErrorCode.UnsupportedForFamily, "eventual");
        await AssertRefusedAsync("empty", ErrorCode.InvalidRequest, "fewer than two keys");
        await AssertRefusedAsync("system.sagas", ErrorCode.Forbidden, "system.sagas", key: "x");
        await SplitAsync(KeyOf(20));
        await AssertRefusedAsync("shop", ErrorCode.InvalidRequest, "not inside", KeyOf(30));
        Assert.Null((await _cluster.PutAsync(0, "shop", KeyOf(0), "still led")).Failure);
    }

    [LongFact]
    public async Task A_node_that_does_not_answer_leaves_the_range_certainly_as_it_was()
    {
        var range = await WatchedRange.FindAsync(_cluster, "shop");
        using var held = await range.HoldLeaderAsync();
        var leader = range.Order[0];
        // The split writes there first.
        var meta = (await _cluster.View(0).GetRangeAsync(new RangeId(0), CancellationToken)).Leader;
        var follower = Enumerable
            .Range(0, 4)
            .First(node =>
                node != leader
                && _cluster.Nodes[node].Name != meta
                && range.Descriptor.On(_cluster.Nodes[node].Name) is not null
            );

        await _cluster.CutAsync(_cluster.Nodes[leader], _cluster.Nodes[follower]);
        held.Dispose();
        var refused = await Assert.ThrowsAsync<GrainDbException>(() =>
            _cluster.Service<RangeSplits>(leader).SplitAsync(held.Leader, key: null, CancellationToken)
        );
        await _cluster.HealAsync();

        Assert.Equal((ErrorCode.Unavailable, Outcome.NotApplied), (refused.Failure.Code, refused.Failure.Outcome));
        Assert.Contains(
            $"{_cluster.Nodes[follower].Name} does not respond",
            refused.Failure.Detail,
            StringComparison.Ordinal
        );
    }

    [LongFact]
    public async Task A_split_waits_for_an_election_of_the_meta_range()
    {
        var range = await WatchedRange.FindAsync(_cluster, "shop");
        using var held = await range.HoldLeaderAsync();
        var (leader, cache) = (range.Order[0], _cluster.Service<CatalogCache>(range.Order[0]));
        var meta = new WatchedRange(_cluster, SystemKeyspaces.Meta, cache.MetaRange);
        Task<RangeDescriptor> split;

        using (await meta.HoldElectionAsync())
        {
            held.Dispose();
            split = _cluster
                .Service<RangeSplits>(leader)
                .SplitAsync(held.Leader, Encoding.UTF8.GetBytes(KeyOf(20)), CancellationToken);
            // It ends no earlier than the split's first look.
            await Assert.ThrowsAsync<GrainDbException>(() => cache.RefreshAsync(CancellationToken));
        }

        Assert.Equal(KeyOf(20), Encoding.UTF8.GetString((await split).Start));
        Assert.Equal(2, (await RangesAsync()).Count);
    }

    private static string KeyOf(int number) => $"k{number:00}";

    private async Task AssertRefusedAsync(string keyspace, ErrorCode code, string reason, string? key = null)
    {
        var range = (await _cluster.View(0).GetRangesAsync(keyspace, unhealthyOnly: false, CancellationToken))[0]
            .Descriptor
            .Id;
        var refused = await OnceAvailableAsync(() =>
            _cluster
                .View(0)
                .SplitAsync(
                    range,
                    key is null ? default(ReadOnlyMemory<byte>?) : Encoding.UTF8.GetBytes(key),
                    CancellationToken
                )
        );
        Assert.NotNull(refused);
        Assert.Equal((code, Outcome.NotApplied), (refused.Code, refused.Outcome));
        Assert.Contains(reason, refused.Detail, StringComparison.Ordinal);
    }

    /// <summary>How an operator's request ends when no election is in its way; null if it succeeds.</summary>
    private async Task<Failure?> OnceAvailableAsync(Func<Task> request)
    {
        Failure? failure = null;
        await _cluster.UntilAsync(async () =>
        {
            try
            {
                await request();
                failure = null;
            }
            catch (GrainDbException exception)
            {
                failure = exception.Failure;
            }

            return failure is not { Code: ErrorCode.Unavailable or ErrorCode.RangeMoved, Outcome: Outcome.NotApplied };
        });
        return failure;
    }

    private async Task<IReadOnlyList<RangeStatus>> RangesAsync() =>
        await _cluster.View(0).GetRangesAsync("shop", unhealthyOnly: false, CancellationToken);

    /// <summary>Splits the range of a key at that key, once the last split of that range is finished.</summary>
    private async Task<RangeDescriptor> SplitAsync(string key)
    {
        RangeDescriptor? split = null;
        await _cluster.UntilAsync(async () =>
        {
            var bytes = Encoding.UTF8.GetBytes(key);
            var range = (await RangesAsync()).Single(range => range.Descriptor.Contains(bytes)).Descriptor.Id;
            try
            {
                split = await _cluster.View(0).SplitAsync(range, bytes, CancellationToken);
                return true;
            }
            catch (GrainDbException exception)
                when (exception.Failure is { Code: ErrorCode.Unavailable, Outcome: Outcome.NotApplied })
            {
                return false;
            }
        });
        return split!;
    }

    /// <summary>Everything can be read, all replicas take part, and the old ranges have removed what left.</summary>
    private async Task AssertWholeAsync(int ranges)
    {
        for (var i = 0; i < Keys; i++)
            Assert.Equal(
                $"v{i}",
                Encoding.UTF8.GetString((await _cluster.GetAsync(i % 4, "shop", KeyOf(i))).Value.Span)
            );
        await _cluster.UntilAsync(async () =>
            await RangesAsync() is var all
            && all.Count == ranges
            && all.Sum(range => range.Keys) == Keys
            && all.All(IsWhole)
        );
        var hosts = Enumerable.Range(0, 4).Select(_cluster.Service<ReplicaHost>).ToList();
        await _cluster.UntilAsync(() =>
            Task.FromResult(hosts.All(host => host.Open.All(slot => slot.Replica?.UnfinishedSplit is null)))
        );
    }

    private static bool IsWhole(RangeStatus range) =>
        range.Leader is not null && range.Replicas.All(replica => replica.State == ReplicaState.Member);

    private async Task<WriteResult> WriteOnceAsync(IdempotencyStamp stamp)
    {
        var write = new KeyWrite("once"u8.ToArray(), WriteKind.Put, "1"u8.ToArray(), "text/plain", default, null);
        var result = await _cluster
            .Keys(0)
            .WriteAsync(
                "shop",
                write,
                new WriteOptions(WriteLevel.Quorum, stamp),
                GrainDbCluster.Timeout,
                CancellationToken
            );
        Assert.Null(result.Failure);
        return result;
    }

    private async Task<ScanResult> ScanAsync(byte[]? resume, Timestamp asOf, int limit)
    {
        var query = new ScanQuery(default, null, asOf, limit, Reverse: false, KeysOnly: false, resume);
        var page = await _cluster.Keys(0).ScanAsync("shop", query, default, GrainDbCluster.Timeout, CancellationToken);
        Assert.Null(page.Failure);
        return page;
    }
}
