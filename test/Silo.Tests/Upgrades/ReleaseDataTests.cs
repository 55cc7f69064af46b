using System.Text.Json;
using Xunit;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>The data of the last release opens, whole, and is written further.</summary>
[Collection(nameof(SharedReleaseData))]
public sealed class ReleaseDataTests(ReleaseData data)
{
    /// <summary>
    /// Members that differ from one answer to the next: the moment of a read, what was collected, the trace.
    /// </summary>
    private static readonly HashSet<string> Momentary = ["readTimestamp", "gcThreshold", "traceId"];

    [Fact]
    public void Every_read_is_answered_as_the_last_release_did()
    {
        Assert.NotEmpty(data.Before);
        Assert.Empty(data.Before.Zip(data.Now).SelectMany(pair => Differences(pair.First, pair.Second)));
    }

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
    public async Task Requests_that_the_last_release_carried_out_are_known_by_their_keys()
    {
        await data.SendAsync(HttpMethod.Put, "/v1/kv/shop/once", "once", "text/plain", ("Idempotency-Key", "put-1"));
        Assert.Equal("true", data.LastHeaders["GrainDb-Idempotent-Replay"]);
        await data.SendAsync(
            HttpMethod.Post,
            "/v1/crdt/hits/home",
            """{"increment":2}""",
            "application/json",
            ("Idempotency-Key", "hit-1")
        );
        Assert.Equal("true", data.LastHeaders["GrainDb-Idempotent-Replay"]);
        Assert.Equal(8, (await GetAsync("/v1/crdt/hits/home")).GetProperty("value").GetInt32());
    }

    [Fact]
    public async Task Versions_and_contexts_of_the_last_release_hold_for_new_writes()
    {
        var version = data.Before.Single(answer => answer.Path == "/v1/kv/shop/greeting").Etag!;
        await data.SendAsync(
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
        await data.SendAsync(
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

        await data.SendAsync(
            HttpMethod.Post,
            "/v1/orders",
            """{"id":"new","customer":"Ada","lines":[{"sku":"apple","quantity":1}],"payment":{"account":"ada"}}"""
        );
        Assert.Equal("completed", (await GetAsync("/v1/orders/new?wait=60s")).GetProperty("status").GetString());
    }

    [Fact]
    public async Task Sagas_go_on_where_the_last_release_left_them()
    {
        data.Warehouse.Open();
        await data.SendAsync(
            HttpMethod.Post,
            "/v1/sagas/stuck/steps/pack/retry",
            """{"reason":"the warehouse is open again"}"""
        );
        await data.SendAsync(HttpMethod.Post, "/v1/sagas/waits/signals/paid", """{"amount":"1"}""");
        foreach (var saga in new[] { "stuck", "waits", "calls" })
            Assert.Equal("completed", (await GetAsync($"/v1/sagas/{saga}?wait=60s")).GetProperty("status").GetString());
        Assert.Contains("calls/weigh/do", data.Warehouse.Keys); // the key of the call that was under way
        Assert.DoesNotContain("stuck/pick/do", data.Warehouse.Keys);
    }

    private async Task<JsonElement> GetAsync(string path) =>
        JsonDocument.Parse((await data.ReadAsync(path)).Body).RootElement;

    private static IEnumerable<string> Differences(ReadAnswer before, ReadAnswer now)
    {
        if ((before.Status, before.Etag) != (now.Status, now.Etag))
            return [$"{before.Path}: was {before.Status} {before.Etag}, is {now.Status} {now.Etag}"];
        if (!before.Body.StartsWith('{'))
            return before.Body == now.Body ? [] : [$"{before.Path}: was {before.Body}, is {now.Body}"];
        using var old = JsonDocument.Parse(before.Body);
        using var current = JsonDocument.Parse(now.Body);
        return before.Status >= 400
            ?
            [
                .. Differences(
                    $"{before.Path} code",
                    old.RootElement.GetProperty("code"),
                    current.RootElement.GetProperty("code")
                ),
            ]
            : [.. Differences(before.Path, old.RootElement, current.RootElement)];
    }

    /// <summary>
    /// What the older answer has and the newer one has not, or has differently. New members are welcome.
    /// </summary>
    private static IEnumerable<string> Differences(string path, JsonElement before, JsonElement now)
    {
        if (before.ValueKind == JsonValueKind.Object && now.ValueKind == JsonValueKind.Object)
        {
            return before
                .EnumerateObject()
                .Where(member => !Momentary.Contains(member.Name))
                .SelectMany(member =>
                    now.TryGetProperty(member.Name, out var same)
                        ? Differences($"{path} {member.Name}", member.Value, same)
                    : member.Value.ValueKind == JsonValueKind.Null ? []
                    : [$"{path}: {member.Name} is missing"]
                );
        }

        if (
            before.ValueKind == JsonValueKind.Array
            && now.ValueKind == JsonValueKind.Array
            && before.GetArrayLength() == now.GetArrayLength()
        )
            return before
                .EnumerateArray()
                .Zip(now.EnumerateArray())
                .SelectMany((pair, index) => Differences($"{path} {index}", pair.First, pair.Second));
        return JsonElement.DeepEquals(before, now) ? [] : [$"{path}: was {before.GetRawText()}, is {now.GetRawText()}"];
    }
}
