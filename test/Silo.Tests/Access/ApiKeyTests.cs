using System.Text.Json.Nodes;

namespace GrainDb.Silo.Tests.Access;

[Collection(nameof(ClosedServer))]
public sealed class ApiKeyTests(ClosedServer server)
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_server_names_the_file_of_the_first_key_which_only_its_user_can_read()
    {
        await server.UntilAsync(() =>
            Task.FromResult(
                server.Process.Errors.Contains(
                    $"the first admin key is in {server.AdminFile}\n",
                    StringComparison.Ordinal
                )
            )
        );
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(server.AdminFile));
    }

    [Fact]
    public async Task The_list_has_everything_of_a_key_but_its_secret()
    {
        const string Keyspaces = "[{'name':'a'},{'name':'b','prefix':'x/'},{'name':'c','prefix64':'_w'}]";
        var id = ClosedServer.IdOf(
            await server.CreateAsync(
                "reader",
                $"'keyspaces':{Keyspaces},'expires':'2099-01-01T01:00:00+01:00','requestsPerSecond':5"
            )
        );

        var key = (await server.SendAsync(server.Admin, "GET /v1/admin/keys")).Json["keys"]!
            .AsArray()
            .Single(each => (string?)each!["id"] == id)!;

        Assert.Equal(
            $"{{'id':'{id}','name':'a reader','role':'reader','keyspaces':{Keyspaces},'createdAt':'{key["createdAt"]}',"
                + "'expiresAt':'2099-01-01T00:00:00.000Z','requestsPerSecond':5}",
            key.ToJsonString().Replace('"', '\'')
        );
    }

    [Theory]
    [InlineData("'role':'reader'", "name must")]
    [InlineData("'name':'a\\n','role':'reader'", "name must")]
    [InlineData("'name':'a'", "role must")]
    [InlineData("'name':'a','role':'7'", "role must")]
    [InlineData("'name':'a','role':'admin','keyspaces':[{'name':'a'}]", "Only readers and writers")]
    [InlineData("'name':'a','role':'reader','keyspaces':[]", "has 0 entries")]
    [InlineData("'name':'a','role':'reader','keyspaces':[null]", "[0].name")]
    [InlineData("'name':'a','role':'reader','keyspaces':[{'name':'system.meta'}]", "system keyspace")]
    [InlineData("'name':'a','role':'reader','keyspaces':[{'name':'a','prefix':''}]", "has 0 bytes")]
    [InlineData("'name':'a','role':'reader','keyspace':'a'", "$.keyspace")]
    [InlineData("'name':'a','role':'reader','expires':'2020-01-01T00:00:00Z'", "expires is")]
    [InlineData("'name':'a','role':'reader','expires':'9999999d'", "expires is")]
    [InlineData("'name':'a','role':'reader','requestsPerSecond':0", "at least 1")]
    public async Task A_wrong_request_for_a_key_is_told_what_is_wrong(string members, string detail)
    {
        var reply = await server.SendAsync(server.Admin, "POST /v1/admin/keys", $"{{{members}}}");
        Assert.Equal(400, reply.Status);
        Assert.Contains(detail, reply.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_feed_ends_when_its_key_is_revoked()
    {
        var secret = await server.CreateAsync("reader");
        using var request = new HttpRequestMessage(HttpMethod.Get, "/v1/watch/sorted")
        {
            Headers = { Authorization = new("Bearer", secret) },
        };
        request.Headers.Add("GrainDb-Timeout", "60s");
        using var feed = (
            await server.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token)
        ).EnsureSuccessStatusCode();

        await server.SendAsync(server.Admin, $"DELETE /v1/admin/keys/{ClosedServer.IdOf(secret)}");

        await Assert.ThrowsAsync<HttpRequestException>(() =>
            feed.Content.CopyToAsync(Stream.Null, Token).WaitAsync(Hanging.Limit, Token)
        );
    }

    [Fact]
    public async Task The_audit_log_has_administrative_acts_with_their_outcome_and_no_other_requests()
    {
        var secret = await server.CreateAsync("operator");
        await server.SendAsync(secret, "PATCH /v1/keyspaces/hashed", "{'retention':'2h'}");
        await server.SendAsync(secret, "PUT /v1/kv/hashed/audited", "1");
        await server.SendAsync(secret, "GET /v1/admin/config");
        await server.SendAsync(secret, "POST /v1/nodes/absent/drain");

        var entries = new List<JsonNode?>();
        await server.UntilAsync(async () => // a busy node stores an entry after its answer
        {
            var first = (await server.SendAsync(server.Admin, "GET /v1/admin/audit?limit=2")).Json;
            var second = (
                await server.SendAsync(server.Admin, $"GET /v1/admin/audit?limit=1&cursor={first["cursor"]}")
            ).Json;
            entries = [.. first["entries"]!.AsArray(), .. second["entries"]?.AsArray() ?? []];
            return entries.Count(entry =>
                    entry!["status"] is not null
                    && entry.ToJsonString().Contains(ClosedServer.IdOf(secret), StringComparison.Ordinal)
                ) == 3;
        });

        Assert.Equal(
            [
                "a operator: drainNode /v1/nodes/absent/drain 404",
                "a operator: patchKeyspace /v1/keyspaces/hashed 200",
                "admin.key of node1: createApiKey /v1/admin/keys 201",
            ],
            entries.Select(entry => $"{entry!["keyName"]}: {entry["action"]} {entry["target"]} {entry["status"]}")
        );
    }
}
