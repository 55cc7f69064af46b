using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Nodes;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Planning;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Cluster.Tests.Meta;

/// <summary>Keyspaces come and go while nodes are down.</summary>
public sealed class NodesDownTests : IAsyncLifetime
{
    private const string Gone = "Silo_3";
    private const int Partitions = 8;

    private readonly TestDirectory _directory = new();
    private GrainDbCluster _cluster = null!;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() =>
        _cluster = await GrainDbCluster.StartAsync(_directory, [1, 1, 1, 1], new StorageOptions());

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    [LongFact]
    public async Task A_node_that_is_gone_gets_no_replicas_and_one_that_comes_back_gets_those_that_it_missed()
    {
        await _cluster.StopAsync(3);
        await _cluster.RefreshViewsAsync();
        await CreateAsync("without", KeyspaceFamily.Strong);
        await CreateAsync("cachelike", KeyspaceFamily.Eventual);
        Assert.All(await RangesAsync("without"), range => Assert.DoesNotContain(Gone, range.Descriptor.Nodes));
        Assert.All(await RangesAsync("cachelike"), range => Assert.DoesNotContain(Gone, range.Descriptor.Nodes));

        // Two are up for three replicas: the third place is that of a node that is down.
        await _cluster.StopAsync(2);
        await _cluster.RefreshViewsAsync();
        await CreateAsync("two", KeyspaceFamily.Strong);
        await CreateAsync("twocache", KeyspaceFamily.Eventual);
        Assert.Null((await _cluster.PutAsync(0, "two", "k", "v")).Failure);
        await AssertUnderReplicatedAsync("two");
        await AssertUnderReplicatedAsync("twocache");
        await BeginOnNodesThatDieAsync("orphaned");
        await CreateAsync("orphaned", KeyspaceFamily.Strong);
        Assert.Null((await _cluster.PutAsync(0, "orphaned", "k", "v")).Failure);
        await AssertUnderReplicatedAsync("orphaned");
        await _cluster.Keyspaces(1).DeleteAsync("without", Cancellation);
        Assert.Null(await _cluster.Keyspaces(0).GetAsync("without", Cancellation));

        var refused = await Assert.ThrowsAsync<GrainDbException>(() =>
            CreateAsync("four", KeyspaceFamily.Strong, factor: 4)
        );
        Assert.Equal((ErrorCode.Unavailable, Outcome.NotApplied), (refused.Failure.Code, refused.Failure.Outcome));
        Assert.Contains(Gone, refused.Message, StringComparison.Ordinal);

        await _cluster.RestartAsync(2);
        await _cluster.RestartAsync(3);
        await _cluster.UntilAsync(() => IsWholeAsync("two"));
        await _cluster.UntilAsync(() => IsWholeAsync("twocache"));

        // The new replicas count: with another one down they are the majority's second half.
        await _cluster.StopAsync(1);
        await _cluster.UntilAsync(async () => (await _cluster.GetAsync(0, "two", "k")).Found);
        Assert.Null((await _cluster.PutAsync(0, "two", "k", "w")).Failure);
    }

    private Task<KeyspaceChange> CreateAsync(string name, KeyspaceFamily family, int factor = 3) =>
        _cluster.Keyspaces(0).CreateAsync(Describe(name, family, factor), Cancellation);

    private static KeyspaceDescriptor Describe(string name, KeyspaceFamily family, int factor) =>
        new()
        {
            Name = name,
            Family = family,
            Partitioning = KeyspacePartitioning.Hash,
            Partitions = Partitions,
            ReplicationFactor = factor,
        };

    /// <summary>
    /// The first step of a creation, at a time when other nodes were up than now: of each range two of three replicas
    /// are on nodes that are down.
    /// </summary>
    private async Task BeginOnNodesThatDieAsync(string name)
    {
        var meta = _cluster.Service<MetaRequests>(0);
        var keyspace = Describe(name, KeyspaceFamily.Strong, factor: 3);
        bool isBegun;
        do
        {
            var snapshot = await meta.RefreshAsync(Cancellation);
            var ranges = KeyspacePlacement.Place(
                snapshot,
                keyspace,
                snapshot.Rings.Keys.Single(),
                KeyspacePlacement.Starts(keyspace),
                new HashSet<string> { "Silo_0", "Silo_1" },
                Guid.NewGuid
            );
            isBegun = await meta.TryChangeAsync(
                snapshot,
                snapshot.Catalog with
                {
                    NextRangeId = snapshot.Catalog.NextRangeId + ranges.Length,
                },
                [
                    MetaChange.Put(MetaRows.KeyspaceKey(name), new KeyspaceRow(keyspace, KeyspaceState.Creating)),
                    .. ranges.Select(range => MetaChange.Put(MetaRows.RangeKey(range.Id), range)),
                ],
                Cancellation
            );
        } while (!isBegun);
    }

    private Task<IReadOnlyList<RangeStatus>> RangesAsync(string keyspace, bool unhealthyOnly = false) =>
        _cluster.View(0).GetRangesAsync(keyspace, unhealthyOnly, Cancellation);

    private async Task AssertUnderReplicatedAsync(string keyspace)
    {
        var ranges = await RangesAsync(keyspace, unhealthyOnly: true);
        Assert.Equal(Partitions, ranges.Count);
        Assert.All(ranges, range =>
        {
            Assert.Equal(["Silo_0", "Silo_1"], range.Descriptor.Nodes.Take(2).Order(StringComparer.Ordinal));
            Assert.Equal(ReplicaState.Unreachable, range.Replicas[2].State);
        });
    }

    private async Task<bool> IsWholeAsync(string keyspace) =>
        (await RangesAsync(keyspace, unhealthyOnly: true)).Count == 0;
}
