using System.Text.Json;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;

namespace GrainDb.Cluster.Tests.Queries;

/// <summary>Orders in a keyspace, with an index of their totals. JSON has single quotes here.</summary>
internal sealed class Shop(GrainDbCluster cluster, ClusterNode node, string keyspace)
{
    public const string Index = "{'prefix':'o/','fields':[{'path':'$.total'}]}";
    public const string Ordered = "'prefix':'o/','orderBy':{'path':'$.total','descending':true}";
    public const string Filtered = "'prefix':'o/','where':{'path':'$.total','gt':0}";

    public string IndexPath => $"/v1/keyspaces/{keyspace}/indexes/totals";

    public CatalogSnapshot View => ((CatalogCache)node.Services.GetService(typeof(CatalogCache))!).Current!;

    public KeyspaceMap? Entries => View.FindActive(keyspace)!.Indexes[0].FindEntries(View);

    public Shop At(ClusterNode other) => new(cluster, other, keyspace);

    public Task<JsonElement> SendAsync(string request, int status, string? json = null) =>
        NodeRequests.SendAsync(node, request, status, json?.Replace('\'', '"'));

    public Task<JsonElement> QueryAsync(string members, int status = 200) =>
        SendAsync($"POST /v1/query/{keyspace}", status, $"{{{members}}}");

    /// <summary>Each total is also in its key.</summary>
    public Task<JsonElement> PutAsync(params IEnumerable<int> totals)
    {
        var puts = totals.Select(total => new
        {
            put = new
            {
                keyspace,
                key = $"o/{total}",
                json = new { total },
            },
        });
        return SendAsync("POST /v1/transact", 200, JsonSerializer.Serialize(new { writes = puts }));
    }

    public async Task CreateIndexAsync()
    {
        await SendAsync($"PUT {IndexPath}", 201, Index);
        await UntilReadyAsync();
    }

    public Task UntilReadyAsync() =>
        cluster.UntilAsync(async () => NodeRequests.Text(await SendAsync($"GET {IndexPath}", 200), "state") == "ready");

    /// <summary>The totals by the index, the highest first.</summary>
    public async Task<string> TotalsAsync(string more = "") => TotalsOf(await QueryAsync(Ordered + more));

    /// <summary>Members for <see cref="TotalsAsync"/> that go on after the highest total.</summary>
    public async Task<string> CursorAsync() =>
        $",'cursor':'{(await QueryAsync($"{Ordered},'limit':1")).GetProperty("cursor")}'";

    public static string TotalsOf(JsonElement page) =>
        string.Join(
            ' ',
            page.GetProperty("items").EnumerateArray().Select(row => row.GetProperty("json").GetProperty("total"))
        );

    /// <summary>The count of each page of <see cref="Filtered"/>.</summary>
    public async Task<List<int>> CountPagesAsync() =>
        (await PagesAsync("")).ConvertAll(page => page.GetProperty("count").GetInt32());

    public async Task<List<JsonElement>> PagesAsync(string members)
    {
        var pages = new List<JsonElement>();
        for (var more = ""; more is not null; )
        {
            var page = await QueryAsync($"{Filtered},'count':true{members}{more}");
            pages.Add(page);
            more = page.TryGetProperty("cursor", out var cursor) ? $",'cursor':'{cursor}'" : null;
        }

        return pages;
    }
}
