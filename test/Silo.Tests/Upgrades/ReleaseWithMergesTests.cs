using System.Text.Json;
using System.Text.Json.Nodes;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>
/// Release f052d72b added wide indexes, merged ranges, pointers to answers, and quoted names in sagas.
/// </summary>
public abstract class ReleaseWithMergesTests(ReleaseData data) : ReleaseWithIndexesTests(data)
{
    [Fact]
    public async Task A_wide_index_continues_a_cursor_of_the_release_and_takes_a_new_key()
    {
        var query = JsonNode.Parse(Data.Archive.Text("wide.query"))!;
        query["cursor"] = JsonNode.Parse(Data.Archive.Text("wide.page"))!["cursor"]!.DeepClone();
        await Data.Server.AssertWideIndexGoesOnAsync(Data.Archive.Text("wide.query"));

        var page = await Data.Server.SendAsync(HttpMethod.Post, "/v1/query/wide", query.ToJsonString());

        // The new key sorts before this one, but the cursor's snapshot does not have it.
        Assert.Equal("as-spelled", page.GetProperty("items")[0].GetProperty("key").GetString());
    }

    [Fact]
    public async Task A_range_takes_writes_in_the_interval_that_was_merged_into_it()
    {
        await Data.Server.SendAsync(HttpMethod.Put, "/v1/kv/merged/j", "today", "text/plain");

        var rows = (await GetAsync("/v1/kv/merged")).GetProperty("items").EnumerateArray();
        Assert.Equal(["a", "j", "k", "z"], rows.Select(row => row.GetProperty("key").GetString()));
        Assert.Equal(2, (await GetAsync("/v1/ranges?keyspace=merged")).GetProperty("ranges").GetArrayLength());
    }

    [Fact]
    public async Task A_repeated_request_follows_the_pointer_to_its_answer()
    {
        var answer = await Data.Server.SendAsync(
            HttpMethod.Post,
            "/v1/transact",
            Data.Archive.Text("pointed.request"),
            "application/json",
            ("Idempotency-Key", Data.Archive.Text("pointed.id"))
        );

        Assert.Equal("true", Data.Server.LastHeaders["GrainDb-Idempotent-Replay"]);
        Assert.Equal(Data.Archive.Text("pointed.answer"), answer.GetRawText());
    }

    [Fact]
    public async Task A_saga_reads_a_quoted_name_and_its_undo_gets_the_output()
    {
        Data.Warehouse.Open();

        await Data.Server.SendAsync(HttpMethod.Post, "/v1/sagas/labelled/signals/paid", """{"amount":"1"}""");
        await Data.Server.SendAsync(HttpMethod.Post, "/v1/sagas/returned/cancel", """{"reason":"not wanted"}""");

        Assert.Equal("completed", await StatusAsync("labelled"));
        Assert.Equal("compensated", await StatusAsync("returned"));
        Assert.Equal("""{"to":"Ada"}""", Sent("labelled/label/do").GetProperty("input").GetRawText());
        Assert.Equal("returned", Sent("returned/pick/undo").GetProperty("output").GetProperty("pick").GetString());

        JsonElement Sent(string key) => Data.Warehouse.Calls[key];

        async Task<string?> StatusAsync(string saga) =>
            (await GetAsync($"/v1/sagas/{saga}?wait=60s")).GetProperty("status").GetString();
    }
}
