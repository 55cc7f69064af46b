using System.Text.Json;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Keys;
using Microsoft.Extensions.DependencyInjection;
using static GrainDb.Cluster.Tests.Regions.ForcedFailoverTests;

namespace GrainDb.Cluster.Tests.Regions;

/// <summary>
/// Once two regions have a key, two regions keep it, as long as its rule names a reader. Regions eu, us and ap have one
/// node each. The keys are in the second range of <c>bank</c>, and a copy of them over the network takes seconds.
/// </summary>
public sealed class KeptCopiesTests : IAsyncDisposable
{
    private const int FilledBeside = 2440;

    private static readonly string[] Keys = [.. Enumerable.Range(10, 40).Select(number => $"n{number}")];

    private static readonly ReplicationOptions SlowCopies = ReplicationOptions.Default with
    {
        MaxSnapshotBytesPerSecond = 256 << 10,
        MaxAppendBytes = 64 << 10,
        FillTimeout = Hanging.Limit,
    };

    private GrainDbCluster _cluster = null!;

    private ClusterNode Eu => _cluster.Nodes[0];

    private ClusterNode Us => _cluster.Nodes[1];

    private ClusterNode Ap => _cluster.Nodes[2];

    public ValueTask DisposeAsync() => _cluster?.DisposeAsync() ?? ValueTask.CompletedTask;

    [LongFact]
    public async Task A_reader_fills_its_neighbour_in_a_split()
    {
        await StartWithKeysAsync();

        await WatchAsync(_cluster.Nodes, SplitAsync, () =>
            RangesOf(Us, "bank").Count == 3 && HaveRemovedUpperParts(Us)
        );

        Assert.True(_cluster.HasLogged(1, FilledBeside));
    }

    [LongFact]
    public async Task A_split_goes_on_without_a_region_that_is_cut_off_and_its_reader_fills_a_neighbour_later()
    {
        await StartWithKeysAsync();
        await _cluster.CutRegionAsync("us");
        await SplitAsync();
        await _cluster.UntilAsync(() => Task.FromResult(!ViewOf(Eu).Splits.Any()));
        var unhealthy = await JsonAsync(Eu, HttpMethod.Get, "/v1/ranges?keyspace=bank&unhealthy=true");
        Assert.Equal(
            ["us", "us", "us"],
            unhealthy
                .GetProperty("ranges")
                .EnumerateArray()
                .Select(range => range.GetProperty("lacksReadersIn")[0].GetString())
        );

        await WatchAsync(_cluster.Nodes, _cluster.HealAsync, () =>
            RangesOf(Us, "bank").Count == 3 && HaveRemovedUpperParts(Us)
        );

        Assert.True(_cluster.HasLogged(1, FilledBeside));
    }

    [LongTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_forced_failover_right_after_a_split_keeps_both_parts(bool readerMissesSplit)
    {
        await StartWithKeysAsync();
        if (readerMissesSplit)
            await _cluster.CutRegionAsync("us");
        await SplitAsync();
        await _cluster.KillAsync(Eu);
        await _cluster.HealAsync();

        var preview = await PreviewAsync(_cluster, Us);
        Assert.DoesNotContain(preview.GetProperty("withoutReader").EnumerateArray(), range =>
            range.GetProperty("keyspace").GetString() == "bank"
        );
        await ForceAsync(_cluster, Us, TimestampOf(preview.GetProperty("acceptLossAfter").GetString()!));

        foreach (var key in Keys)
            Assert.True((await _cluster.GetAsync(1, "bank", key)).Found, key);
    }

    [LongFact]
    public async Task An_earlier_copy_lists_the_lost_writes_of_the_upper_part()
    {
        await StartWithKeysAsync();
        var upTo = TimestampOf((await PreviewAsync(_cluster, Us)).GetProperty("acceptLossAfter").GetString()!);
        await UntilReadersHaveAsync(_cluster, Us, (await _cluster.PutAsync(0, "bank", "upper", "lost")).Version);
        await _cluster.CutRegionAsync("us");
        await SplitAsync();
        await _cluster.KillAsync(Eu);
        await _cluster.HealAsync();
        await PreviewAsync(_cluster, Us);

        await ForceAsync(_cluster, Us, upTo);

        var page = default(JsonElement);
        await _cluster.UntilAsync(async () =>
        {
            using var answer = await SendAsync(Us, HttpMethod.Get, "/v1/conflicts?keyspace=bank");
            page = await answer.Content.ReadFromJsonAsync<JsonElement>(TestContext.Current.CancellationToken);
            return answer.IsSuccessStatusCode
                && page.GetProperty("missing").EnumerateArray().All(node => node.GetString() != Us.Name);
        });
        Assert.Contains(page.GetProperty("conflicts").EnumerateArray(), conflict =>
            conflict.GetProperty("key").GetString() == "upper"
        );
    }

    [LongFact]
    public async Task A_reader_leaves_its_region_when_the_one_in_the_new_region_follows()
    {
        await StartWithKeysAsync();

        await WatchAsync(_cluster.Nodes, () => SetReadersAsync("ap"), () => HoldsNothing(Us));
    }

    [LongFact]
    public async Task The_voter_of_the_old_home_becomes_its_reader_and_votes_again_after_the_way_back()
    {
        await StartWithKeysAsync();
        var before = RangesOf(Eu, "bank")[1];

        await WatchAsync(_cluster.Nodes, () => MoveHomeAsync("eu", "us"), () => IsAtHome("us1"));
        Assert.Equal(before.Replicas, RangesOf(Eu, "bank")[1].Readers);

        await WatchAsync(_cluster.Nodes, () => MoveHomeAsync("us", "eu"), () => IsAtHome("eu1"));
        Assert.Equal(before.AllReplicas, RangesOf(Eu, "bank")[1].AllReplicas);

        Task MoveHomeAsync(string from, string to) =>
            JsonAsync(
                Eu,
                HttpMethod.Post,
                $"/v1/regions/{from}/failover",
                $$"""{"mode":"planned","to":"{{to}}","keyspace":"bank"}"""
            );

        bool IsAtHome(string node) => RangesOf(Eu, "bank").All(range => range.Nodes.SequenceEqual([node]));
    }

    [LongFact]
    public async Task A_third_region_keeps_its_old_reader_until_it_has_one_of_the_successor()
    {
        await StartWithKeysAsync();
        await SetReadersAsync("us", "ap");
        await _cluster.UntilAsync(() => Task.FromResult(RangesOf(Us, "bank").All(range => range.Readers is [_, _])));
        await UntilReadersHaveAsync(_cluster, Us, (await _cluster.PutAsync(0, "bank", "z", "")).Version);
        var old = RangesOf(Us, "bank")[1].Id;
        await _cluster.KillAsync(Eu);
        var upTo = TimestampOf((await PreviewAsync(_cluster, Us)).GetProperty("acceptLossAfter").GetString()!);

        await WatchAsync(
            [Us, Ap],
            () => ForceAsync(_cluster, Us, upTo),
            () => StorageOf(Ap).FindReplica(old) is null && StorageOf(Us).FindReplica(old) is null,
            lacking: "eu"
        );
    }

    private static NodeStorage StorageOf(ClusterNode node) => node.Services.GetRequiredService<NodeStorage>();

    private static bool HoldsNothing(ClusterNode node) =>
        RangesOf(node, "bank").All(range => StorageOf(node).FindReplica(range.Id) is null);

    private static bool HaveRemovedUpperParts(ClusterNode node) =>
        node.Services.GetRequiredService<ReplicaHost>().FindOpen(RangesOf(node, "bank")[1].Id)?.Replica
            is { Bound: not null, UnfinishedSplit: null };

    private async Task StartWithKeysAsync()
    {
        _cluster = await StartAsync(nodes: 1, readers: "us", silo => silo.Services.AddSingleton(SlowCopies));
        await UntilReadersHaveAsync(_cluster, Us, (await _cluster.PutAsync(0, "bank", "z", "")).Version);
        var last = Timestamp.Zero;
        foreach (var key in Keys)
        {
            var written = await _cluster.PutAsync(0, "bank", key, new string('v', 25_000));
            Assert.Null(written.Failure);
            last = written.Version;
        }

        await UntilReadersHaveAsync(_cluster, Us, last);
    }

    private async Task SplitAsync()
    {
        await _cluster.UntilAsync(() =>
            Eu
                .Services.GetRequiredService<CatalogCache>()
                .TryRefreshAsync(Hanging.Limit, TestContext.Current.CancellationToken)
        );
        await JsonAsync(
            Eu,
            HttpMethod.Post,
            $"/v1/ranges/{RangesOf(Eu, "bank")[1].Id}/split",
            $$"""{"at":"{{Keys[8]}}"}"""
        );
    }

    private Task<JsonElement> SetReadersAsync(params string[] readers) =>
        JsonAsync(
            Eu,
            HttpMethod.Patch,
            "/v1/keyspaces/bank",
            JsonSerializer.Serialize(new { regions = new { home = "eu", readers } })
        );

    /// <summary>
    /// Checks the copies from the beginning of a change until it has ended, and only the lost region lacks a reader.
    /// </summary>
    private async Task WatchAsync(
        IReadOnlyList<ClusterNode> nodes,
        Func<Task> begin,
        Func<bool> hasEnded,
        string? lacking = null
    )
    {
        var (watch, change) = (new CopyWatch(nodes, "bank", Keys), begin());
        await _cluster.UntilAsync(async () =>
        {
            await watch.AssertTwoRegionsAsync();
            return change.IsFaulted || (change.IsCompleted && hasEnded() && await HaveReadersAsync());
        });
        await change;
        await watch.AssertTwoRegionsAsync();

        async Task<bool> HaveReadersAsync() =>
            (await JsonAsync(nodes[0], HttpMethod.Get, "/v1/ranges?keyspace=bank"))
                .GetProperty("ranges")
                .EnumerateArray()
                .All(range =>
                    !range.TryGetProperty("lacksReadersIn", out var regions)
                    || regions.EnumerateArray().All(region => region.GetString() == lacking)
                );
    }
}
