namespace GrainDb.Silo.Tests.Access;

/// <summary>An application repeats its declarations at each start, with a key that is no operator's.</summary>
[Collection(nameof(ClosedServer))]
public sealed class RepetitionTests(ClosedServer server)
{
    private const string Sorted = "{'partitioning':'range','splitKeys':['b/split']}";

    [Theory]
    [InlineData("keyspaces/declared", "{'partitions':1}", "{'partitions':1,'retention':'2h'}")]
    [InlineData("keyspaces/hashed/indexes/declared", "{'fields':[{'path':'$.a'}]}", "{'fields':[{'path':'$.b'}]}")]
    [InlineData(
        "saga-definitions/declared/1",
        "{'steps':[{'name':'a','service':'inventory','action':'reserve','compensation':'release'}]}",
        "{'steps':[{'name':'b','service':'inventory','action':'reserve','compensation':'release'}]}"
    )]
    public async Task A_reader_repeats_what_exists_and_declares_nothing_else(string path, string body, string other)
    {
        var (reader, put) = (await server.CreateAsync("reader"), $"PUT /v1/{path}");
        var stranger = await server.CreateAsync("writer", "'keyspaces':[{'name':'other'}]");

        Assert.Equal(403, (await server.SendAsync(reader, put, body)).Status);
        var created = await server.SendAsync(server.Admin, put, body);
        Assert.True(created.Status == 201, created.Text);

        var repeated = await server.SendAsync(reader, put, $" {body}");
        Assert.Equal((200, "declared"), (repeated.Status, (string?)repeated.Json["name"]));
        Assert.Equal(403, (await server.SendAsync(reader, put, other)).Status);
        Assert.Equal(403, (await server.SendAsync(reader, put, "{")).Status);
        Assert.Equal(403, (await server.SendAsync(stranger, put, body)).Status);

        if (path.StartsWith("keyspaces/", StringComparison.Ordinal))
        {
            var confirmation = path.Contains("/indexes/", StringComparison.Ordinal) ? "" : "?confirm=declared";
            Assert.Equal(204, (await server.SendAsync(server.Admin, $"DELETE /v1/{path}{confirmation}")).Status);
            Assert.Equal(403, (await server.SendAsync(reader, put, body)).Status);
        }
    }

    [Theory, InlineData("b/", 200), InlineData("a/", 403)]
    public async Task A_key_with_scopes_cannot_try_out_split_keys_that_it_does_not_see(string prefix, int status)
    {
        var writer = await server.CreateAsync("writer", $"'keyspaces':[{{'name':'sorted','prefix':'{prefix}'}}]");

        Assert.Equal(status, (await server.SendAsync(writer, "PUT /v1/keyspaces/sorted", Sorted)).Status);
    }
}
