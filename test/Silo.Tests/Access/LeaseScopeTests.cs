namespace GrainDb.Silo.Tests.Access;

[Collection(nameof(ClosedServer))]
public sealed class LeaseScopeTests(ClosedServer server)
{
    private const string Scopes = "'keyspaces':[{'name':'sorted','prefix':'a/'}]";

    [Fact]
    public async Task A_lease_neither_writes_nor_shows_keys_outside_the_scopes()
    {
        var (writer, reader) = (await server.CreateAsync("writer", Scopes), await server.CreateAsync("reader", Scopes));
        var id = (string)(await server.SendAsync(writer, "POST /v1/leases", "{'ttl':'1h'}")).Json["id"]!;
        var foreign = $"{{'writes':[{{'put':{{'keyspace':'sorted','key':'b/held','json':1,'lease':'{id}'}}}}]}}";

        Assert.Equal(201, (await server.SendAsync(writer, $"PUT /v1/kv/sorted/a/held?lease={id}", "1")).Status);
        Assert.Equal(403, (await server.SendAsync(writer, $"PUT /v1/kv/sorted/b/held?lease={id}", "1")).Status);
        Assert.Equal(403, (await server.SendAsync(writer, "POST /v1/transact", foreign)).Status);
        Assert.Equal(200, (await server.SendAsync(server.Admin, "POST /v1/transact", foreign)).Status);

        var renewal = $"POST /v1/leases/{id}/renew?keyspace=sorted&version=0000000000000001&key=";
        Assert.Equal(200, (await server.SendAsync(writer, renewal + "a/held")).Status);
        Assert.Equal(403, (await server.SendAsync(writer, renewal + "b/held")).Status);
        const string Beside = "{'ttl':'1h','keyspace':'sorted','key':'b/held'}";
        Assert.Equal(403, (await server.SendAsync(writer, "POST /v1/leases", Beside)).Status);

        Assert.Equal(["a/held"], await KeysAsync(reader, id));
        Assert.Equal(["a/held", "b/held"], await KeysAsync(server.Admin, id));
        Assert.Equal(403, (await server.SendAsync(server.Admin, "GET /v1/kv/system.leases")).Status);
        Assert.Equal(204, (await server.SendAsync(writer, $"DELETE /v1/leases/{id}")).Status);
    }

    private async Task<string[]> KeysAsync(string secret, string id) =>
        [
            .. (await server.SendAsync(secret, $"GET /v1/leases/{id}")).Json["keys"]!
                .AsArray()
                .Select(key => (string)key!["key"]!),
        ];
}
