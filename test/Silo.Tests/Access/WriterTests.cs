namespace GrainDb.Silo.Tests.Access;

[Collection(nameof(ClosedServer))]
public sealed class WriterTests(ClosedServer server)
{
    [Fact]
    public async Task The_history_names_the_key_of_every_kind_of_write()
    {
        const string Here = "'keyspace':'sorted','key':'a/signed'";
        const string OtherRange = "'keyspace':'sorted','key':'c/signed'";
        var secret = await server.CreateAsync("writer");

        await WriteAsync("PUT /v1/kv/sorted/a/signed", "1");
        await WriteAsync("DELETE /v1/kv/sorted/a/signed");
        await WriteAsync("POST /v1/batch", $"{{'ops':[{{'put':{{{Here},'value':'2'}}}}]}}");
        await WriteAsync("POST /v1/transact", $"{{'writes':[{{'increment':{{{Here}}}}}]}}");
        await WriteAsync(
            "POST /v1/transact",
            $"{{'writes':[{{'increment':{{{Here}}}}},{{'increment':{{{OtherRange}}}}}]}}"
        );
        var transaction = (string)(await WriteAsync("POST /v1/txn", "{}")).Json["id"]!;
        await WriteAsync($"DELETE /v1/txn/{transaction}/kv/sorted/a/signed");
        await WriteAsync($"DELETE /v1/txn/{transaction}/kv/sorted/c/signed");
        await WriteAsync($"POST /v1/txn/{transaction}/commit");

        var writer = $"{ClosedServer.IdOf(secret)} a writer";
        Assert.Equal(Enumerable.Repeat(writer, 6), await WritersAsync(server.Admin, "a/signed"));
        Assert.Equal(Enumerable.Repeat(writer, 2), await WritersAsync(server.Admin, "c/signed"));

        async Task<Reply> WriteAsync(string line, string? json = null)
        {
            var reply = await server.SendAsync(secret, line, json);
            Assert.True(reply.Status < 300, reply.Text);
            return reply;
        }
    }

    [Fact]
    public async Task A_key_with_scopes_sees_only_its_own_name_and_a_revoked_key_has_none()
    {
        var (other, scoped) = (
            await server.CreateAsync("operator"),
            await server.CreateAsync("writer", "'keyspaces':[{'name':'sorted'}]")
        );
        await server.SendAsync(other, "PUT /v1/kv/sorted/a/named", "1");
        await server.SendAsync(scoped, "PUT /v1/kv/sorted/a/named", "2");
        string[] withoutOther = [$"{ClosedServer.IdOf(scoped)} a writer", $"{ClosedServer.IdOf(other)} "];
        Assert.Equal(withoutOther, await WritersAsync(scoped, "a/named"));
        Assert.EndsWith(" a operator", (await WritersAsync(server.Admin, "a/named"))[1], StringComparison.Ordinal);

        await server.SendAsync(server.Admin, $"DELETE /v1/admin/keys/{ClosedServer.IdOf(other)}");

        await server.UntilAsync(async () => (await server.SendAsync(other, "GET /v1/whoami")).Status == 401);
        Assert.Equal(withoutOther, await WritersAsync(server.Admin, "a/named"));
    }

    private async Task<string[]> WritersAsync(string secret, string key) =>
        [
            .. (await server.SendAsync(secret, $"GET /v1/history/sorted/{key}")).Json["versions"]!
                .AsArray()
                .Select(row => $"{row!["writer"]?["id"]} {row["writer"]?["name"]}"),
        ];
}
