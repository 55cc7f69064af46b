namespace GrainDb.Cli.Tests;

public sealed class QueryVerbTests(ClusterFixture fixture)
{
    private readonly User _user = fixture.User;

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
        await _user.FailsAsync(2, "needs double quotes", "query", "--where", "$.s = ada");
        await _user.FailsAsync(
            3,
            "index create NAME -k default --prefix 'asked/' --field '$.n'",
            "query",
            "asked/",
            "--order-by",
            "$.n"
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
