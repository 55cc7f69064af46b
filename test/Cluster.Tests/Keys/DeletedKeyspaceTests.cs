using System.Text;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Keys;

/// <summary>
/// A keyspace is deleted and made anew between two pages: what the first one began is gone, and says so.
/// </summary>
[OnlyInCi]
public sealed class DeletedKeyspaceTests : IAsyncLifetime
{
    private const string Name = "exported";
    private static readonly ScanQuery Pages = new(
        default,
        null,
        default,
        Limit: 2,
        Reverse: false,
        KeysOnly: false,
        null
    );

    private readonly TestDirectory _directory = new();
    private GrainDbCluster _cluster = null!;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _cluster = await GrainDbCluster.StartAsync(_directory, [1, 1], new StorageOptions());
        await CreateAsync();
        for (var i = 0; i < 4; i++)
            Assert.Null((await _cluster.PutAsync(0, Name, "k", $"{i}")).Failure);
        for (var i = 0; i < 4; i++)
            Assert.Null((await _cluster.PutAsync(i % 2, Name, $"k{i}", "x")).Failure);
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task Scans_histories_and_transactions_do_not_go_on_in_another_keyspace_of_the_name()
    {
        var page = await ScanAsync(0, Pages);
        var next = Pages with { AsOf = page.ReadTimestamp, ResumeKey = page.ResumeKey };
        var history = await HistoryAsync(0, new HistoryQuery(default, 2));
        var older = new HistoryQuery(history.Versions[^1].Version, 2);
        var transaction = (
            await _cluster
                .Transactions(0)
                .BeginAsync(
                    new TransactionOptions(null, ReadOnly: true, default, TimeSpan.FromSeconds(60)),
                    GrainDbCluster.Timeout,
                    Cancellation
                )
        ).Id;
        var inside = await _cluster
            .Transactions(0)
            .ScanAsync(transaction, Name, Pages, GrainDbCluster.Timeout, Cancellation);
        Assert.Equal((2, 2, 2), (page.Items.Count, history.Versions.Count, inside.Items.Count));
        Assert.True(history.HasMore);
        Assert.Equal(
            ["1", "0"],
            (await HistoryAsync(1, older)).Versions.Select(version => Encoding.UTF8.GetString(version.Value.Span))
        );

        await _cluster.Keyspaces(0).DeleteAsync(Name, Cancellation);
        await CreateAsync();

        for (var node = 0; node < 2; node++)
        {
            Assert.Equal(ErrorCode.SnapshotTooOld, (await ScanAsync(node, next)).Failure?.Code);
            Assert.Equal(ErrorCode.SnapshotTooOld, (await HistoryAsync(node, older)).Failure?.Code);
            Assert.Empty((await ScanAsync(node, Pages)).Items);
        }

        Assert.Equal(
            ErrorCode.SnapshotTooOld,
            (
                await _cluster
                    .Transactions(0)
                    .ScanAsync(
                        transaction,
                        Name,
                        Pages with
                        {
                            ResumeKey = inside.ResumeKey,
                        },
                        GrainDbCluster.Timeout,
                        Cancellation
                    )
            )
                .Failure
                ?.Code
        );
    }

    [LongFact]
    public async Task A_new_keyspace_is_paged_through_from_every_node_at_once()
    {
        await _cluster.Keyspaces(0).DeleteAsync(Name, Cancellation);
        await CreateAsync();
        for (var i = 0; i < 4; i++)
            Assert.Null((await _cluster.PutAsync(1, Name, $"k{i}", "x")).Failure);
        for (var node = 0; node < 2; node++)
        {
            var page = await ScanAsync(node, Pages);
            var rest = await ScanAsync(1 - node, Pages with { AsOf = page.ReadTimestamp, ResumeKey = page.ResumeKey });
            Assert.Null(rest.Failure);
            Assert.Equal((2, 2), (page.Items.Count, rest.Items.Count));
        }
    }

    [LongFact]
    public async Task A_feed_of_a_keyspace_that_was_deleted_is_gone_and_not_unknown()
    {
        var feed = _cluster.Service<IChangeFeed>(1);
        var opening = await feed.OpenAsync(
            new ChangeFeedQuery(Name, default, From: null, IsConnected: false),
            GrainDbCluster.Timeout,
            Cancellation
        );
        var position = opening.Stream!.Position;
        await opening.Stream.DisposeAsync();
        await _cluster.Keyspaces(1).DeleteAsync(Name, Cancellation);

        var behind = await feed.OpenAsync(
            new ChangeFeedQuery(Name, default, position, IsConnected: false),
            GrainDbCluster.Timeout,
            Cancellation
        );
        var anew = await feed.OpenAsync(
            new ChangeFeedQuery(Name, default, From: null, IsConnected: false),
            GrainDbCluster.Timeout,
            Cancellation
        );

        Assert.Equal(
            (ErrorCode.CursorCompacted, ErrorCode.KeyspaceNotFound),
            (behind.Failure?.Code, anew.Failure?.Code)
        );
    }

    private Task<KeyspaceChange> CreateAsync() =>
        _cluster.Keyspaces(0).CreateAsync(new KeyspaceDescriptor { Name = Name }, Cancellation);

    private async Task<ScanResult> ScanAsync(int node, ScanQuery query) =>
        await _cluster.Keys(node).ScanAsync(Name, query, default, GrainDbCluster.Timeout, Cancellation);

    private async Task<HistoryResult> HistoryAsync(int node, HistoryQuery query) =>
        await _cluster.Keys(node).HistoryAsync(Name, "k"u8.ToArray(), query, GrainDbCluster.Timeout, Cancellation);
}
