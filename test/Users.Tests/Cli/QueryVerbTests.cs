namespace GrainDb.Cli.Tests;

[Collection(nameof(CliCluster))]
public sealed class QueryVerbTests(CliCluster fixture)
{
    private readonly User _user = fixture.User;

    [Theory]
    [InlineData("$.\"IMDB Rating\" >= 8")]
    [InlineData("$['IMDB Rating'] >= 8")]
    [InlineData("$.Title ~= \"Star\"")]
    [InlineData("$.Title^=\"Star\"")]
    [InlineData("$.Title $= \"Star\"")]
    [InlineData("$.paid and $.total > 1")]
    public Task Quotes_and_signs_become_no_part_of_a_name(string where) =>
        _user.FailsAsync(2, "$[\"any name\"]", "query", "--count", "--where", where);

    [Fact]
    public async Task A_count_tells_what_it_has_seen_and_what_it_has_left_out()
    {
        await _user.SucceedsAsync(
            "put",
            "noted/a",
            """{"a.b=c":"x and y","max":"31"}""",
            "--content-type",
            "application/json"
        );
        await _user.SucceedsAsync("put", "noted/b", """{"max":31}""", "--content-type", "text/plain");
        await _user.SucceedsAsync(
            "put",
            "noted/c",
            """{"max":31}""",
            "--content-type",
            "application/x-www-form-urlencoded"
        );

        var one = await _user.SucceedsAsync(
            "query",
            "noted/",
            "--count",
            "--where",
            """$["a.b=c"] = "x and y" and $.max != 1"""
        );
        var none = await _user.SucceedsAsync("query", "noted/", "--count", "--where", "$.max > 30");

        Assert.Equal(("1\n", "0\n"), (one.Text, none.Text));
        Assert.Contains("Passed over 2 values", one.Errors, StringComparison.Ordinal);
        Assert.Matches("""noted/a, has "31" at \$\.max.*--column-type""", none.Errors);
    }

    [Fact]
    public async Task Keys_are_found_by_conditions_and_ordered_by_an_index()
    {
        foreach (
            var (key, json) in new[] { ("a", """{"n":10,"s":"a<=b"}"""), ("b", """{"n":9}"""), ("c", """{"n":11}""") }
        )
            await _user.SucceedsAsync("put", $"asked/{key}", json, "--content-type", "application/json");

        Assert.Equal(
            ["asked/a"],
            (
                await _user.SucceedsAsync(
                    "query",
                    "asked/",
                    "--where",
                    "$.n>=10",
                    "--where",
                    "$.s = \"a<=b\"",
                    "--json"
                )
            ).Members("key")
        );
        Assert.Equal(
            ["2"],
            (await _user.SucceedsAsync("query", "asked/", "--where", """{"path":"$.n","in":[9,11]}""", "--count")).Lines
        );
        Assert.Equal(
            ["2"],
            (await _user.SucceedsAsync("query", "asked/", "--where", "NOT ($.n <> 9 AND $.n < 11)", "--count")).Lines
        );
        await _user.FailsAsync(2, "needs double quotes", "query", "--where", "$.s = ada");
        Assert.Equal(
            ["asked/b", "asked/c", "asked/a"],
            (
                await _user.SucceedsAsync("query", "asked/", "--order-by", "$.s", "--order-by", "$.n", "--keys-only")
            ).Lines
        );
        Assert.Equal(["30"], (await _user.SucceedsAsync("query", "asked/", "--sum", "$.n")).Lines);
        Assert.Equal(
            ["20", "10"],
            (await _user.SucceedsAsync("query", "asked/", "--sum", "$.n", "--group-by", "$.s", "--json")).Members("sum")
        );

        await _user.SucceedsAsync("index", "create", "by-n", "--prefix", "asked/", "--field", "$.n");

        Assert.Equal(
            ["asked/c", "asked/a"],
            (
                await _user.SucceedsAsync(
                    "query",
                    "asked/",
                    "--order-by",
                    "$.n",
                    "--descending",
                    "--limit",
                    "2",
                    "--keys-only"
                )
            ).Lines
        );
        Assert.Equal(["ready"], (await _user.SucceedsAsync("index", "list", "--json")).Members("state"));
        await _user.SucceedsAsync("index", "delete", "by-n");
        Assert.Empty((await _user.SucceedsAsync("index", "list", "--json")).Lines);
    }
}
