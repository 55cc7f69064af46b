using System.Text;
using GrainDb.Cluster.Tests.Backups;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Queries;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Ranges;

/// <summary>Ranges that have become empty, as clients and operators see them. Time passes by whole hours.</summary>
[OnlyInCi]
public sealed class EmptyRangesTests : IAsyncLifetime
{
    /// <summary>The totals begin here, so that their keys have one length.</summary>
    private const int First = 1000;

    private const int Window = 3;

    private readonly TestDirectory _directory = new();
    private GrainDbCluster _cluster = null!;
    private Shop _shop = null!;
    private TimeSpan _ahead;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private KeyspaceMap Map => _shop.View.FindActive("shop")!;

    public async ValueTask InitializeAsync()
    {
        var soon = TimeSpan.FromMilliseconds(100);
        var options = new GrainDbClusterOptions
        {
            Patience = Hanging.Limit,
            ConfigureNode = silo =>
                silo.Services.AddSingleton(new NodeBounds { Capacity = new() { ProtectionScale = 0.001 } }),
        };
        _cluster = await GrainDbCluster.StartStallFreeAsync(
            ClusterPlan.For(options) with
            {
                Storage = new StorageOptions { MaintenanceInterval = soon, ShortestCollectionInterval = soon },
            }
        );
        _shop = new(_cluster, _cluster.Nodes[0], "shop");
        await _shop.SendAsync("PUT /v1/keyspaces/shop", 201, "{'retention':'90m'}");
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task A_sliding_window_leaves_few_ranges_and_all_readers_stay_exact()
    {
        var (ranges, rangesPerHour) = (Effort.Of(10, 100), Effort.Of(5, 10));
        var backups = new BackupCluster(_cluster, new(), _directory.Path);
        await _shop.CreateIndexAsync();
        var opening = await _cluster
            .Service<IChangeFeed>(1)
            .OpenAsync(new("shop", default, null, IsConnected: true), GrainDbCluster.Timeout, Token);
        await using var feed = opening.Stream!;
        var (living, changes, moments) = (
            new SortedSet<int>(),
            new List<string>(),
            new List<(Timestamp At, string Keys)>()
        );
        string? chain = null;

        foreach (var totals in Enumerable.Range(First, ranges).Chunk(rangesPerHour))
        {
            foreach (var total in totals)
            {
                await SplitAsync(total);
                await PutAsync(total);
                if (living.Count > Window)
                    await DeleteAsync(living.Min);
            }

            await CheckAndPassAnHourAsync();
        }

        // The last deletes leave the retention after two hours.
        await CheckAndPassAnHourAsync();
        await _cluster.UntilAsync(() => Task.FromResult(Map.Ranges.Count == Window + 1));
        await _cluster.UntilAsync(() =>
            Task.FromResult(
                Enumerable
                    .Range(0, 3)
                    .All(node => !_cluster.Service<NodeStorage>(node).KnownRanges().Any(_shop.View.IsDeleted))
            )
        );
        await PutAsync(First + 1);
        await CheckAndPassAnHourAsync();
        await backups.RestoreAsync(new(chain!, Keyspace: "shop", As: "copy"));
        Assert.Equal(KeysOf(living), KeysOf(await ScanAsync("copy", default)));

        async Task PutAsync(int total)
        {
            await _shop.PutAsync(total);
            living.Add(total);
            changes.Add($"put o/{total}");
        }

        async Task DeleteAsync(int total)
        {
            await _shop.SendAsync($"DELETE /v1/kv/shop/o/{total}", 204);
            living.Remove(total);
            changes.Add($"delete o/{total}");
        }

        async Task CheckAndPassAnHourAsync()
        {
            var present = await ScanAsync("shop", default);
            moments.Add((present.ReadTimestamp, KeysOf(living)));
            Assert.Equal(KeysOf(living), KeysOf(present));
            Assert.Equal(string.Join(' ', living.Reverse()), await _shop.TotalsAsync());
            foreach (var (place, (at, keys)) in moments.Index())
            {
                var past = await ScanAsync("shop", at);
                if (past.Failure?.Code != ErrorCode.SnapshotTooOld || place >= moments.Count - 2)
                    Assert.Equal(keys, KeysOf(past));
            }

            Assert.Equal(changes, await ReadAsync(feed, present.ReadTimestamp));
            changes.Clear();
            await backups.BackUpAsync(new($"hour{moments.Count}", Since: chain));
            chain = $"hour{moments.Count}";
            await PassAsync(hours: 1);
        }
    }

    [Fact]
    public async Task A_split_by_hand_lasts_for_a_retention_and_a_restore_leaves_it_out_while_it_is_empty()
    {
        var backups = new BackupCluster(_cluster, new(), _directory.Path);
        await _shop.PutAsync(First + 2);
        await PassAsync(hours: 2);
        for (var total = First; total < First + 4; total++)
            await SplitAsync(total);
        await PassAsync(hours: 1);
        var threshold = (await ScanAsync("shop", default)).ReadTimestamp.Add(TimeSpan.FromMinutes(-91));
        await _cluster.UntilAsync(async () =>
            (await _cluster.View(0).GetRangesAsync("shop", unhealthyOnly: false, Token)).All(range =>
                range.GcThreshold > threshold
            )
        );

        await backups.BackUpAsync(new("all"));
        await backups.RestoreAsync(new("all", Keyspace: "shop", As: "copy"));
        Assert.Equal("o/1002", KeysOf(await ScanAsync("copy", default)));
        Assert.Equal(["", "o/1002"], StartsOf("copy"));
        Assert.Equal(5, Map.Ranges.Count);

        await PassAsync(hours: 1);
        await _cluster.UntilAsync(() => Task.FromResult(StartsOf("shop") is ["", "o/1000", "o/1003"]));
    }

    private static string KeysOf(IEnumerable<int> totals) => string.Join(' ', totals.Select(total => $"o/{total}"));

    private static string KeysOf(ScanResult page) =>
        page.Failure?.Detail ?? string.Join(' ', page.Items.Select(item => Encoding.UTF8.GetString(item.Key.Span)));

    private static async Task<List<string>> ReadAsync(IChangeStream feed, Timestamp upTo)
    {
        var given = new List<string>();
        while (feed.Position.CompleteUpTo < upTo)
        {
            var batch = await feed.NextAsync(TimeSpan.FromMilliseconds(50), Token);
            Assert.Null(batch.End);
            given.AddRange(
                batch.Changes.Select(change =>
                    $"{(change.Deleted ? "delete" : "put")} {Encoding.UTF8.GetString(change.Key.Span)}"
                )
            );
        }

        return given;
    }

    private string[] StartsOf(string keyspace) =>
        [.. _shop.View.FindActive(keyspace)!.Ranges.Select(range => Encoding.UTF8.GetString(range.Start))];

    private Task PassAsync(int hours) => _cluster.ClockAsync(_ahead += TimeSpan.FromHours(hours));

    private ValueTask<ScanResult> ScanAsync(string keyspace, Timestamp at) =>
        _cluster
            .Keys(0)
            .ScanAsync(
                keyspace,
                new(default, null, at, Limit: 100, Reverse: false, KeysOnly: true, null),
                ReadConsistency.Linearizable,
                GrainDbCluster.Timeout,
                Token
            );

    /// <summary>A range refuses a split while it has just been split, or has just grown.</summary>
    private Task SplitAsync(int total) =>
        _cluster.UntilAsync(async () =>
        {
            var key = Encoding.UTF8.GetBytes($"o/{total}");
            try
            {
                await _cluster.View(0).SplitAsync(Map.Find(key).Id, key, Token);
                return true;
            }
            catch (GrainDbException exception) when (exception.Failure.Outcome == Outcome.NotApplied)
            {
                return Map.Find(key).Start.AsSpan().SequenceEqual(key);
            }
        });
}
