using System.Net;
using System.Text.Json;

namespace GrainDb.Client.Tests;

/// <summary>Lists eventual keyspaces of every kind, through the client and over plain HTTP.</summary>
public sealed class ListingTests(ClusterFixture fixture)
{
    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Keys_come_with_their_siblings_and_a_context_that_deletes_them()
    {
        var keys = fixture.Client.EventualKeyspace(await CreateAsync("listed-siblings", "siblings"));
        await keys.PutAsync("ada/cart", "milk", context: null, cancellationToken: Ending);
        await keys.PutAsync("ada/cart", "eggs", context: null, cancellationToken: Ending);
        await keys.PutAsync("ada/session", "open", context: null, TimeSpan.FromHours(1), Ending);
        await keys.PutAsync("ada/gone", "old", context: null, cancellationToken: Ending);
        await keys.PutAsync(new Key((byte[])[0xFF, 0]), (byte[])[0xFE], context: null, cancellationToken: Ending);
        await keys.DeleteIfExistsAsync("ada/gone", Ending);

        var ofAda = await keys.ListAsync("ada/", Ending).ToDictionaryAsync(cancellationToken: Ending);

        Assert.Equal(2, ofAda.Count);
        Assert.Equal(
            ["eggs", "milk"],
            ofAda["ada/cart"].Values.Select(each => each.Text).Order(StringComparer.Ordinal)
        );
        Assert.Null(ofAda["ada/cart"].ExpiresAt);
        Assert.NotNull(ofAda["ada/session"].ExpiresAt);
        foreach (var (key, found) in ofAda)
            await keys.DeleteAsync(key, found.Context, Ending);
        var (left, value) = Assert.Single(await keys.ListAsync(cancellationToken: Ending).ToListAsync(Ending));
        Assert.Equal(new Key((byte[])[0xFF, 0]), left);
        Assert.Equal((byte[])[0xFE], Assert.Single(value.Values).Bytes.ToArray());
    }

    [Fact]
    public async Task Each_data_type_lists_its_content()
    {
        var counters = fixture.Client.Counters(await CreateAsync("listed-counters", "crdt:counter"));
        var sets = fixture.Client.Sets(await CreateAsync("listed-sets", "crdt:orset"));
        var maps = fixture.Client.Maps<int>(await CreateAsync("listed-maps", "crdt:lwwmap"));
        var registers = fixture.Client.Registers<string>(await CreateAsync("listed-registers", "crdt:register"));
        foreach (var key in (string[])["kept", "gone"])
        {
            await counters.IncrementAsync(key, by: -7, cancellationToken: Ending);
            await sets.AddAsync(key, ["red"], Ending);
            await maps.SetAsync(key, "age", 36, Ending);
            await registers.SetAsync(key, "on", Ending);
        }

        await counters.DeleteAsync("gone", Ending);
        await sets.DeleteAsync("gone", Ending);
        await maps.DeleteAsync("gone", Ending);
        await registers.DeleteAsync("gone", Ending);

        Assert.Equal(-7, await OnlyKeptAsync(counters.ListAsync(cancellationToken: Ending)));
        Assert.Equal("red", Assert.Single(await OnlyKeptAsync(sets.ListAsync(cancellationToken: Ending))));
        Assert.Equal(36, (await OnlyKeptAsync(maps.ListAsync(cancellationToken: Ending)))["age"]);
        Assert.Equal("on", await OnlyKeptAsync(registers.ListAsync(cancellationToken: Ending)));
        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            OnlyKeptAsync(fixture.Client.EventualKeyspace(sets.Name).ListAsync(cancellationToken: Ending))
        );

        static async Task<T> OnlyKeptAsync<T>(IAsyncEnumerable<KeyValuePair<Key, T>> listing)
        {
            var (key, content) = Assert.Single(await listing.ToListAsync(Ending));
            Assert.Equal("kept", key);
            return content;
        }
    }

    [Fact]
    public async Task Any_node_takes_the_cursor_and_each_key_comes_once()
    {
        var name = await CreateAsync("listed-pages", "lww");
        var numbers = Enumerable.Range(100, 300).ToList();
        var rows = numbers.Select(number => ((Key)$"{number % 3}/{number}", number));
        await fixture.Client.EventualKeyspace<int>(name).PutManyAsync(rows, cancellationToken: Ending);

        var (listed, cursor, pages) = (new List<int>(), "", 0);
        do
        {
            var (_, page) = await GetAsync($"/v1/list/{name}?prefix=1/&limit=7{cursor}", node: pages++ % 3);
            var items = page.GetProperty("items");
            Assert.InRange(items.GetArrayLength(), 0, 7);
            listed.AddRange(items.EnumerateArray().Select(item => item.GetProperty("json").GetInt32()));
            cursor = page.TryGetProperty("cursor", out var next) ? $"&cursor={next}" : null;
        } while (cursor is not null);

        Assert.Equal(numbers.Where(number => number % 3 == 1), listed.Order());
        var first = (await GetAsync($"/v1/list/{name}?prefix=1/&limit=1")).Body.GetProperty("cursor");
        var (status, problem) = await GetAsync($"/v1/list/{name}?prefix=2/&cursor={first}");
        Assert.Equal(HttpStatusCode.BadRequest, status);
        Assert.Contains("another listing", problem.GetProperty("detail").GetString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/v1/list/default", "unsupported_for_family")]
    [InlineData("/v1/list/absent", "keyspace_not_found")]
    [InlineData("/v1/list/carts?cursor=abc", "invalid_request")]
    [InlineData("/v1/list/carts?start=a", "invalid_request")]
    [InlineData("/v1/list/carts?consistency=linearizable", "unsupported_for_family")]
    [InlineData("/v1/kv/carts", "unsupported_for_family")]
    public async Task What_a_listing_cannot_do_is_refused(string target, string code) =>
        Assert.Equal(code, (await GetAsync(target)).Body.GetProperty("code").GetString());

    [Fact, OnlyInCi]
    public async Task A_replica_that_is_behind_shows_no_deleted_key_and_an_expired_value_is_left_out()
    {
        await using var cluster = await GrainDbCluster.StartAsync(new() { Patience = Hanging.Limit });
        using var db = new GrainDbClient(ClusterFixture.OptionsFor(cluster));
        using var settings = new StringContent("""{"family":"eventual","partitions":1}""", null, "application/json");
        using var created = await cluster
            .Nodes[0]
            .Http.PutAsync(new Uri("/v1/keyspaces/e", UriKind.Relative), settings, Ending);
        var keys = db.EventualKeyspace("e");
        await keys.At(EventualLevel.All).PutManyAsync([("kept", "1"), ("deleted", "1")], cancellationToken: Ending);
        await keys.At(EventualLevel.All).PutAsync("expired", "1", context: null, TimeSpan.FromMinutes(5), Ending);

        // Only the first node has hints for the third, and it dies before that one returns.
        await cluster.KillAsync(cluster.Nodes[2]);
        await keys.DeleteIfExistsAsync("deleted", Ending);
        await keys.PutManyAsync([("late", "1")], cancellationToken: Ending);
        await cluster.KillAsync(cluster.Nodes[0]);
        Assert.Equal(["expired", "kept", "late"], await ListAsync(keys.At(EventualLevel.One)));
        await cluster.RestartAsync(cluster.Nodes[2]);
        Assert.Equal(["expired", "kept", "late"], await ListAsync(keys));

        await cluster.ClockAsync(TimeSpan.FromMinutes(6));
        Assert.Equal(["kept", "late"], await ListAsync(keys));

        static async Task<IEnumerable<string>> ListAsync(EventualKeyspace<Blob> keys) =>
            (await keys.ListAsync(cancellationToken: Ending).ToListAsync(Ending))
                .Select(entry => entry.Key.ToString())
                .Order(StringComparer.Ordinal);
    }

    private async Task<string> CreateAsync(string name, string conflict)
    {
        var settings = $$"""{"family":"eventual","conflict":"{{conflict}}","partitions":2}""";
        await fixture.CreateAsync($"/v1/keyspaces/{name}", settings);
        return name;
    }

    private async Task<(HttpStatusCode Status, JsonElement Body)> GetAsync(string target, int node = 0)
    {
        using var response = await fixture.Cluster.Nodes[node].Http.GetAsync(new Uri(target, UriKind.Relative), Ending);
        return (response.StatusCode, JsonElement.Parse(await response.Content.ReadAsStringAsync(Ending)));
    }
}
