using System.Text.Json;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>The data of a release opens, whole, and is written further. Each release has a subclass.</summary>
public abstract class ReleaseDataTests(ReleaseData data)
{
    private protected ReleaseData Data => data;

    [Fact]
    public void Every_read_is_answered_as_the_release_did() => ReadAnswer.AssertAlike(data.Before, data.Now);

    [Fact]
    public async Task Transfers_that_were_cut_off_took_effect_whole_or_not_at_all()
    {
        var accounts = await GetAsync("/v1/kv/bank");
        Assert.Equal(
            300,
            accounts
                .GetProperty("items")
                .EnumerateArray()
                .Sum(row => int.Parse(row.GetProperty("value").GetString()!, null))
        );
    }

    [Fact]
    public async Task Requests_that_the_release_carried_out_are_known_by_their_keys()
    {
        await data.Server.SendAsync(
            HttpMethod.Put,
            "/v1/kv/shop/once",
            "once",
            "text/plain",
            ("Idempotency-Key", "put-1")
        );
        Assert.Equal("true", data.Server.LastHeaders["GrainDb-Idempotent-Replay"]);
        await data.Server.SendAsync(
            HttpMethod.Post,
            "/v1/crdt/hits/home",
            """{"increment":2}""",
            "application/json",
            ("Idempotency-Key", "hit-1")
        );
        Assert.Equal("true", data.Server.LastHeaders["GrainDb-Idempotent-Replay"]);
        Assert.Equal(8, (await GetAsync("/v1/crdt/hits/home")).GetProperty("value").GetInt32());
    }

    [Fact]
    public async Task Versions_and_contexts_of_the_release_hold_for_new_writes()
    {
        var version = data.Before.Single(answer => answer.Path == "/v1/kv/shop/greeting").Etag!;
        await data.Server.SendAsync(
            HttpMethod.Put,
            "/v1/kv/shop/greeting",
            "hello 5",
            "text/plain",
            ("If-Match", version),
            ("Idempotency-Key", "put-2")
        );
        Assert.Equal(
            ["hello 5", "hello 4", "hello 3", "hello 2", "hello 1"],
            (await GetAsync("/v1/history/shop/greeting"))
                .GetProperty("versions")
                .EnumerateArray()
                .Select(each => each.GetProperty("value").GetString())
        );

        using var siblings = JsonDocument.Parse(data.Before.Single(answer => answer.Path == "/v1/kv/carts/two").Body);
        var context = siblings.RootElement.GetProperty("context").GetString()!;
        await data.Server.SendAsync(
            HttpMethod.Put,
            "/v1/kv/carts/two",
            "milk and bread",
            "text/plain",
            ("GrainDb-Context", context)
        );
        Assert.Equal(
            (200, "milk and bread"),
            await data.ReadAsync("/v1/kv/carts/two") is var cart ? (cart.Status, cart.Body) : default
        );

        await data.Server.SendAsync(
            HttpMethod.Post,
            "/v1/orders",
            """{"id":"new","customer":"Ada","lines":[{"sku":"apple","quantity":1}],"payment":{"account":"ada"}}"""
        );
        Assert.Equal("completed", (await GetAsync("/v1/orders/new?wait=60s")).GetProperty("status").GetString());
    }

    [Fact]
    public async Task Sagas_go_on_where_the_release_left_them()
    {
        data.Warehouse.Open();
        await data.Server.SendAsync(
            HttpMethod.Post,
            "/v1/sagas/stuck/steps/pack/retry",
            """{"reason":"the warehouse is open again"}"""
        );
        await data.Server.SendAsync(HttpMethod.Post, "/v1/sagas/waits/signals/paid", """{"amount":"1"}""");
        foreach (var saga in new[] { "stuck", "waits", "calls" })
            Assert.Equal("completed", (await GetAsync($"/v1/sagas/{saga}?wait=60s")).GetProperty("status").GetString());
        Assert.Contains("calls/weigh/do", data.Warehouse.Calls.Keys); // the key of the call that was under way
        Assert.DoesNotContain("stuck/pick/do", data.Warehouse.Calls.Keys);
    }

    [Fact]
    public async Task Its_sagas_are_listed_by_status_and_newest_first()
    {
        string[] sagas = ["completed", "compensated", "undone", "stuck", "waits", "calls"];

        Assert.Empty(sagas.Except(await IdsAsync("/v1/sagas"), StringComparer.Ordinal));
        Assert.Equal(["undone", "compensated"], await IdsAsync("/v1/sagas?status=compensated"));

        async Task<string[]> IdsAsync(string path) =>
            [
                .. (await GetAsync(path))
                    .GetProperty("items")
                    .EnumerateArray()
                    .Select(saga => saga.GetProperty("id").GetString()!)
                    .Intersect(sagas, StringComparer.Ordinal),
            ];
    }

    private protected async Task<JsonElement> GetAsync(string path) => (await data.ReadAsync(path)).Json();
}
