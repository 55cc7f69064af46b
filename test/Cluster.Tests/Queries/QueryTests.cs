using GrainDb.Cluster.Tests.Backups;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Control;
using GrainDb.Engine.Memory;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Recovery;
using static GrainDb.Cluster.Tests.Hosting.NodeRequests;

namespace GrainDb.Cluster.Tests.Queries;

/// <summary>Queries and indexes over HTTP. The simulator compares their answers with a model under faults.</summary>
public sealed class QueryTests : IAsyncLifetime
{
    private GrainDbCluster _cluster = null!;
    private Shop _shop = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _cluster = await GrainDbCluster.StartStallFreeAsync(new GrainDbClusterOptions { Patience = Hanging.Limit });
        _shop = new(_cluster, _cluster.Nodes[0], "shop");
        await _shop.SendAsync("PUT /v1/keyspaces/shop", 201, "{'partitioning':'hash','partitions':3}");
        await _shop.PutAsync(1, 2, 10);
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [LongFact]
    public async Task An_index_is_created_serves_at_any_node_and_goes_with_its_cursors()
    {
        var scanned = await _shop.QueryAsync("'where':{'path':'$.total','eq':2.0}");
        Assert.Equal(
            ("2", 3, false),
            (Shop.TotalsOf(scanned), scanned.GetProperty("examined").GetInt32(), scanned.TryGetProperty("index", out _))
        );
        Assert.Equal(
            ("10 2 1", "2 1"),
            (await _shop.TotalsAsync(), await _shop.TotalsAsync(await _shop.CursorAsync()))
        );
        await _shop.SendAsync($"GET {_shop.IndexPath}", 404);

        await _shop.CreateIndexAsync();
        await _shop.SendAsync($"PUT {_shop.IndexPath}", 200, Shop.Index);
        await _shop.SendAsync($"PUT {_shop.IndexPath}", 409, "{'fields':[{'path':'$.total'}]}");
        var cursor = await _shop.CursorAsync();
        await _shop.PutAsync(3);
        foreach (var there in _cluster.Nodes.Select(_shop.At))
            Assert.Equal(("10 3 2 1", "2 1"), (await there.TotalsAsync(), await there.TotalsAsync(cursor)));
        var counted = await _shop.QueryAsync("'prefix':'o/','count':true,'where':{'path':'$.total','gt':2}");
        Assert.Equal(
            (2, 2, "totals"),
            (
                counted.GetProperty("count").GetInt32(),
                counted.GetProperty("examined").GetInt32(),
                Text(counted, "index")
            )
        );
        var past = await _shop.QueryAsync($"{Shop.Filtered},'count':true,'asOf':'{Text(scanned, "readTimestamp")}'");
        Assert.Equal(3, past.GetProperty("count").GetInt32());
        await _shop.SendAsync("POST /v1/delete/shop?prefix=o/1", 200);
        Assert.Equal("3 2", await _shop.TotalsAsync());

        string[] wrong =
        [
            Shop.Filtered + cursor,
            $"{Shop.Ordered},'count':true",
            "'limit':0",
            "'wehre':1",
            "'cursor':'x'",
            "'where':{'\\ud800':1}",
            "'suffix':'\\ud800'",
            $"'where':{new string('[', 100_000)}",
        ];
        foreach (var members in wrong)
            Assert.Equal("invalid_request", Text(await _shop.QueryAsync(members, 400), "code"));
        await _shop.SendAsync("POST /v1/query/cache", 400, "{}");
        await _shop.SendAsync("POST /v1/query/none", 404, "{}");
        await _shop.SendAsync("PUT /v1/keyspaces/system.sagas/indexes/x", 403, Shop.Index);

        await _shop.SendAsync($"DELETE {_shop.IndexPath}", 204);
        await _shop.SendAsync($"PUT {_shop.IndexPath}", 201, Shop.Index);
        await _shop.QueryAsync(Shop.Ordered + cursor, 410);
    }

    [LongFact]
    public async Task A_cursor_goes_on_with_other_bounds_and_a_scan_counts_what_is_no_json()
    {
        await _shop.SendAsync("PUT /v1/kv/shop/o/marked", 201, "\uFEFF{'total':5}");
        await _shop.SendAsync("PUT /v1/kv/shop/o/cut", 201, "{'total':");

        var first = await _shop.QueryAsync($"{Shop.Ordered},'limit':1,'where':{{'path':'$.total','gt':0}}");

        var cursor = $",'cursor':'{Text(first, "cursor")}'";
        Assert.Equal(2, first.GetProperty("passedOver").GetInt32());
        Assert.Equal("2", await _shop.TotalsAsync($"{cursor},'where':{{'path':'$.total','gt':1}}"));
        await _shop.QueryAsync($"{Shop.Ordered}{cursor},'where':{{'path':'$.total','lt':1}}", 400);
    }

    [LongFact]
    public async Task A_page_ends_before_a_group_too_many_and_before_its_sum_overflows()
    {
        await _shop.PutAsync(Enumerable.Range(1, 4_000));
        for (var number = 0; number < 4; number++)
            await _shop.SendAsync($"PUT /v1/kv/shop/o/big{number}", 201, "{'total':7e28}");

        await CheckAsync();
        await _shop.CreateIndexAsync();
        await CheckAsync();

        async Task CheckAsync()
        {
            var pages = await _shop.PagesAsync(",'groupBy':{'path':'$.total'},'sum':{'path':'$.total'}");
            var groups = pages.ConvertAll(page => page.GetProperty("groups"));

            Assert.Equal(QueryLimits.MaxGroups, groups.Max(each => each.GetArrayLength()));
            Assert.Equal(
                Enumerable.Range(1, 4_000).Select(total => (decimal)total).Concat(Enumerable.Repeat(7e28m, 4)),
                groups
                    .SelectMany(each => each.EnumerateArray())
                    .Select(group => group.GetProperty("sum").GetDecimal())
                    .Order()
            );
        }
    }

    [LongFact]
    public async Task The_shortest_way_wins()
    {
        const string Active = "{'path':'$.active','eq':null}";
        var shop = new Shop(_cluster, _cluster.Nodes[0], "default");
        await shop.PutAsync(Enumerable.Range(1, 1_500));
        await shop.SendAsync(
            "PUT /v1/keyspaces/default/indexes/active",
            201,
            "{'prefix':'o/','fields':[{'path':'$.active'}]}"
        );
        await shop.CreateIndexAsync();
        await _cluster.UntilAsync(async () => await WayAsync("o/", Active) == "active 1500");

        Assert.Equal("totals 1", await WayAsync("o/", $"{Active},{{'path':'$.total','eq':7}}"));
        Assert.Equal("totals 2", await WayAsync("o/", $"{Active},{{'path':'$.total','in':[7,900]}}"));
        Assert.Equal(" 11", await WayAsync("o/77", "{'path':'$.total','gt':0}"));
        Assert.Equal("totals 9", await WayAsync("o/7", "{'path':'$.total','lt':10}"));

        async Task<string> WayAsync(string prefix, string conditions)
        {
            var page = await shop.QueryAsync($"'prefix':'{prefix}','count':true,'where':{{'and':[{conditions}]}}");
            var name = page.TryGetProperty("index", out var index) ? index.GetString() : "";
            return $"{name} {page.GetProperty("examined")}";
        }
    }

    [LongFact]
    public async Task Entries_follow_the_settings_of_their_keyspace_and_go_with_it()
    {
        await _shop.CreateIndexAsync();
        var entries = _shop.Entries!.Keyspace.Name;

        await _shop.SendAsync("PATCH /v1/keyspaces/shop", 200, "{'retention':'2h','replicationFactor':1}");
        await UntilAsync(() => _shop.Entries is { Keyspace.Retention.TotalHours: 2, Ranges: [{ Replicas.Length: 1 }] });
        Assert.Equal("10 2 1", await _shop.TotalsAsync());

        await _cluster.Keyspaces(0).DeleteAsync("shop", Token);
        await UntilAsync(() => _shop.View.FindKeyspace(entries) is null);
    }

    [LongFact]
    public async Task A_page_ends_after_its_keys_and_a_count_adds_up()
    {
        const int Keys = QueryLimits.MaxExaminedKeys + 5_000;
        foreach (var totals in Enumerable.Range(1, Keys).Chunk(5_000))
        {
            if (totals[0] == QueryLimits.MaxExaminedKeys + 1)
                Assert.Equal("100000 99999", await _shop.TotalsAsync(",'limit':2"));
            await _shop.PutAsync(totals);
        }

        Assert.Contains(
            Shop.Index.Replace('\'', '"'),
            Text(await _shop.QueryAsync(Shop.Ordered, 400), "detail"),
            StringComparison.Ordinal
        );
        Assert.Equal(Keys, (await _shop.CountPagesAsync()).Sum());
        for (var node = 0; node < 3; node++)
            _cluster.SetFreeBytes(node, 0);
        await _shop.SendAsync($"PUT {_shop.IndexPath}", 201, Shop.Index);
        Assert.Equal("index_not_ready", Text(await _shop.QueryAsync(Shop.Ordered, 503), "code"));
        for (var node = 0; node < 3; node++)
            _cluster.SetFreeBytes(node, null);
        await _shop.UntilReadyAsync();
        var byIndex = await _shop.CountPagesAsync();
        Assert.Equal((Keys, true), (byIndex.Sum(), byIndex.Max() <= QueryLimits.MaxExaminedKeys));
    }

    [LongFact]
    public async Task A_restore_builds_the_index_of_its_moment()
    {
        using var directory = new TestDirectory();
        var backups = new BackupCluster(_cluster, new(), directory.Path);
        await _shop.CreateIndexAsync();
        var moment = (await _cluster.GetAsync(0, "shop", "o/1")).ReadTimestamp;
        await _shop.PutAsync(5);
        await backups.BackUpAsync(new("all"));

        await backups.RestoreAsync(new("all", moment, "shop", "copy"));

        var copy = new Shop(_cluster, _cluster.Nodes[0], "copy");
        Assert.Equal("10 2 1", await copy.TotalsAsync());
        await copy.UntilReadyAsync();
        await copy.PutAsync(7);
        Assert.Equal(("10 7 2 1", "10 5 2 1"), (await copy.TotalsAsync(), await _shop.TotalsAsync()));
    }

    [LongFact]
    public async Task Without_its_entries_a_query_scans_and_a_recovery_builds_them_anew()
    {
        await _shop.SendAsync("PUT /v1/keyspaces/single", 201, "{'replicationFactor':1}");
        var single = new Shop(_cluster, _cluster.Nodes[0], "single");
        await single.PutAsync(1, 2);
        var holder = single.View.FindActive("single")!.Ranges[0].Replicas[0].Node;
        do
        {
            // The ring places the entries by their random name.
            await single.SendAsync($"DELETE {single.IndexPath}", 204);
            await single.CreateIndexAsync();
        } while (single.Entries!.Ranges[0].On(holder) is not null);
        var lost = _cluster.Nodes.Single(node => single.Entries.Ranges[0].On(node.Name) is not null);
        var kept = _cluster.Nodes.Index().Single(each => each.Item.Name == holder);
        single = single.At(kept.Item);

        await _cluster.KillAsync(lost);
        await UntilAsync(() => !_cluster.Service<INodes>(kept.Index).IsUp(lost.Name));
        await single.PutAsync(3);

        Assert.Equal("1 2 3", Shop.TotalsOf(await single.QueryAsync(Shop.Filtered)));
        Assert.Equal("3 2 1", await single.TotalsAsync());
        Assert.True((await single.SendAsync($"GET {single.IndexPath}", 200)).TryGetProperty("problem", out _));
        var (recovery, request) = (_cluster.Service<IRecovery>(kept.Index), new RecoveryRequest([lost.Name], null));
        await recovery.RecoverAsync(request, (await recovery.PreviewAsync(request, Token)).Plan, Token);
        await single.UntilReadyAsync();
        Assert.Equal("3 2 1", await single.TotalsAsync());
    }

    [LongFact]
    public async Task With_full_memory_deletes_still_free_their_entries()
    {
        await _shop.CreateIndexAsync();
        foreach (var guard in Enumerable.Range(0, 3).Select(_cluster.Service<MemoryGuard>))
            new MemoryAccount(guard, MemoryPart.Ranges).Set(guard.BudgetBytes);

        await _shop.SendAsync("PUT /v1/kv/shop/o/4", 503, "{}");
        await _shop.SendAsync("DELETE /v1/kv/shop/o/2", 204);

        Assert.Equal("10 1", await _shop.TotalsAsync());
    }

    [LongFact]
    public async Task With_overfull_memory_the_index_tells_why_it_is_behind_and_queries_stay_exact()
    {
        await _shop.CreateIndexAsync();
        await _shop.SendAsync("PUT /v1/kv/shop/o/4?ttl=2s", 201, "{'total':4}");
        await _shop.TotalsAsync();
        var guards = Enumerable.Range(0, 3).Select(_cluster.Service<MemoryGuard>).ToList();
        var ballast = guards.ConvertAll(guard => new MemoryAccount(guard, MemoryPart.Ranges));

        ballast.ForEach(account => account.Set(2 * guards[0].BudgetBytes));
        await _cluster.UntilAsync(async () =>
            (await _shop.SendAsync($"GET {_shop.IndexPath}", 200)).TryGetProperty("problem", out _)
        );

        Assert.Equal(3, (await _shop.CountPagesAsync()).Sum());
        Assert.Equal("10 2 1", await _shop.TotalsAsync());
        ballast.ForEach(account => account.Close());
        Assert.Equal("10 2 1", await _shop.TotalsAsync());
    }

    [LongFact]
    public async Task On_full_disks_queries_scan_and_the_index_is_built_when_there_is_room()
    {
        await _shop.CountPagesAsync(); // a range that was never used has no log yet, which needs room
        for (var node = 0; node < 3; node++)
            _cluster.SetFreeBytes(node, 0);
        await _shop.SendAsync($"PUT {_shop.IndexPath}", 201, Shop.Index);

        Assert.Equal(3, (await _shop.CountPagesAsync()).Sum());
        Assert.Equal("10 2 1", await _shop.TotalsAsync());

        for (var node = 0; node < 3; node++)
            _cluster.SetFreeBytes(node, null);
        await _shop.UntilReadyAsync();
        Assert.Equal("10 2 1", await _shop.TotalsAsync());
    }

    private Task UntilAsync(Func<bool> holds) => _cluster.UntilAsync(() => Task.FromResult(holds()));
}
