using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using GrainDb.Cluster.Tests.Eventual;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Nodes;
using GrainDb.Cluster.Tests.Sagas;
using GrainDb.Cluster.Tests.Transactions;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Backups;

/// <summary>What a restore brings back.</summary>
public sealed class RestoredMomentsTests : IDisposable
{
    private static readonly string[] Accounts = ["a", "b", "i", "j", "q", "r"];

    private readonly TestDirectory _backups = new();
    private readonly ConcurrentQueue<Timestamp> _commits = new();
    private volatile bool _isStopped;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose() => _backups.Dispose();

    [Fact]
    public async Task Backups_under_transfers_restore_to_any_moment_with_sum_versions_and_history()
    {
        await using var nodes = await BackupCluster.StartAsync(3, _backups);
        var cluster = nodes.Cluster;
        var bank = await TransactionClient.CreateAsync(cluster, "bank");
        var hits = await cluster.CreateEventualAsync("hits", ConflictPolicy.Counter);
        Assert.Null((await hits.IncrementAsync(0, "home", 7, EventualLevel.Quorum)).Failure);
        var load = Task.WhenAll(Enumerable.Range(0, 3).Select(node => TransferAsync(bank, node)));
        await cluster.UntilAsync(() => Task.FromResult(_commits.Count >= 30));
        await nodes.BackUpAsync(new("full"));
        var inFull = _commits.Count;
        await cluster.UntilAsync(() => Task.FromResult(_commits.Count >= inFull + 30));
        var commits = _commits.ToArray();
        await nodes.BackUpAsync(new("next", Since: "full"));
        _isStopped = true;
        await load;

        foreach (
            var at in (Timestamp[])
                [
                    .. commits[..30].Shuffle().Take(Effort.Of(1, 2)),
                    .. commits[inFull..].Shuffle().Take(Effort.Of(1, 2)),
                    Timestamp.Zero,
                ]
        )
        {
            var name = $"bank-{Guid.NewGuid():N}";
            var job = await nodes.BeginAsync(new RestoreRequest("next", at, "bank", name));
            Assert.Null(await nodes.ErrorOfAsync(job));
            Assert.True(
                Timestamp.TryParse(job.Timestamp, out var moment)
                    && (at.IsZero ? moment >= commits.Max() : moment == at)
            );
            var sum = 0L;
            foreach (var account in Accounts)
            {
                Assert.Equal(
                    (await HistoryAsync(cluster, "bank", account)).Where(old => old.Version <= moment),
                    await HistoryAsync(cluster, name, account)
                );
                sum += long.Parse(
                    await new TransactionClient(cluster, name).GetAsync(1, account) ?? "0",
                    CultureInfo.InvariantCulture
                );
            }

            Assert.Equal(0, sum);
        }

        await nodes.RestoreAsync(new("next", Keyspace: "hits", As: "again"));
        await cluster.RefreshViewsAsync();
        var again = new EventualClient(cluster, "again");
        Assert.Null((await again.IncrementAsync(1, "home", 1, EventualLevel.Quorum)).Failure);
        Assert.Equal(8, await again.SumAsync(0, "home", EventualLevel.Quorum));
    }

    [LongFact]
    public async Task A_new_larger_cluster_gets_everything_of_a_moment_and_its_sagas_rest()
    {
        var version = await BackUpWithSagasAsync();
        await using var nodes = await BackupCluster.StartAsync(3, _backups);
        var (cluster, sagas) = (nodes.Cluster, new SagaClient(nodes.Cluster));

        await nodes.RestoreAsync(new("all", version));
        // Refreshes their views.
        await Task.WhenAll(Enumerable.Range(0, 3).Select(node => cluster.Keyspaces(node).ListAsync(Cancellation)));

        Assert.Equal([(version, "then")], await HistoryAsync(cluster, "default", "k"));
        Assert.Equal(3, (await cluster.Keyspaces(0).GetAsync("default", Cancellation))!.ReplicationFactor);
        var written = (await cluster.PutAsync(0, "default", "k", "anew")).Version;
        Assert.True(written > version);
        Assert.Equal([(written, "anew"), (version, "then")], await HistoryAsync(cluster, "default", "k"));
        Assert.Equal(
            ["a", "b"],
            (await new EventualClient(cluster, "carts").ValuesAsync(0, "ada")).Order(StringComparer.Ordinal)
        );
        var feed = await cluster
            .Service<IChangeFeed>(0)
            .OpenAsync(
                new("default", default, new(version, 0, 0), IsConnected: false),
                GrainDbCluster.Timeout,
                Cancellation
            );
        Assert.Equal(ErrorCode.CursorCompacted, feed.Failure?.Code);
        Assert.True((await sagas.FindAsync(0, "ended")).Summary.HasEnded);
        await cluster.UntilIndexedAsync(SagaKeys.BucketOf("ended"));
        await cluster.UntilIndexedAsync(SagaKeys.BucketOf("live"));
        Assert.Equal(
            [("live", "waiting"), ("ended", "completed")],
            (await cluster.Sagas(0).ListAsync(new(), GrainDbCluster.Timeout, Cancellation)).Items.Select(saga =>
                (saga.Id, saga.Status)
            )
        );
        Assert.Null((await sagas.ActAsync(0, "live", SagaCommandKind.Signal, "go", "{}")).Failure);
        Assert.Equal(["started", "operator", "signalReceived"], await sagas.HistoryAsync(0, "live"));
        Assert.Empty(nodes.Service.Calls);
        Assert.Null((await sagas.ActAsync(0, "live", SagaCommandKind.Resume)).Failure);
        await sagas.EndAsync(0, "live");
        Assert.True(nodes.Service.HasEffect("live", "only"));
    }

    /// <returns>A moment at which one saga had ended. The other one ended between this moment and the backup.</returns>
    private async Task<Timestamp> BackUpWithSagasAsync()
    {
        await using var nodes = await BackupCluster.StartAsync(1, _backups);
        var (cluster, sagas) = (nodes.Cluster, new SagaClient(nodes.Cluster));
        var carts = await cluster.CreateEventualAsync("carts", ConflictPolicy.Siblings);
        await carts.PutAsync(0, "ada", "a");
        await carts.PutAsync(0, "ada", "b");
        await sagas.DefineAsync(
            "waits",
            """{"steps":[{"name":"only","service":"recorded","action":"do","compensation":"undo","waitFor":"go"}]}"""
        );
        await sagas.StartAsync(0, "ended", "waits");
        await sagas.StartAsync(0, "live", "waits");
        await FinishAsync("ended");
        await cluster.UntilIndexedAsync(SagaKeys.BucketOf("live"));
        var version = (await cluster.PutAsync(0, "default", "k", "then")).Version;
        await FinishAsync("live");
        await cluster.PutAsync(0, "default", "k", "later");
        await nodes.BackUpAsync(new("all"));
        return version;

        async Task FinishAsync(string id)
        {
            await sagas.ActAsync(0, id, SagaCommandKind.Signal, "go", "{}");
            await sagas.EndAsync(0, id);
        }
    }

    private async Task TransferAsync(TransactionClient bank, int node)
    {
        while (!_isStopped)
        {
            var (pair, amount) = (Accounts.Shuffle().ToArray(), Random.Shared.Next(1, 100));
            var result = await bank.TransactAsync(
                node,
                new TransactRequest { Writes = [bank.Increment(pair[0], -amount), bank.Increment(pair[1], amount)] }
            );
            if (result.Failure is null)
                _commits.Enqueue(result.CommitTimestamp);
            else
                Assert.True(
                    result.Failure.Retryable || result.Failure.Outcome != Outcome.NotApplied,
                    result.Failure.ToString()
                );
        }
    }

    /// <summary>Reads in small pages, whose cursors lie before the creation of a restored keyspace.</summary>
    private static async Task<List<(Timestamp Version, string Value)>> HistoryAsync(
        GrainDbCluster cluster,
        string keyspace,
        string key
    )
    {
        var all = new List<(Timestamp Version, string Value)>();
        while (true)
        {
            var query = HistoryQuery.First with { Before = all.LastOrDefault().Version, Limit = 10 };
            var page = await cluster
                .Keys(0)
                .HistoryAsync(keyspace, Encoding.UTF8.GetBytes(key), query, GrainDbCluster.Timeout, Cancellation);
            Assert.Null(page.Failure);
            all.AddRange(page.Versions.Select(old => (old.Version, Encoding.UTF8.GetString(old.Value.Span))));
            if (!page.HasMore)
                return all;
        }
    }
}
