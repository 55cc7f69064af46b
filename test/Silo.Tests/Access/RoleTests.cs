using System.Text.Json.Nodes;

namespace GrainDb.Silo.Tests.Access;

[Collection(nameof(ClosedServer))]
public sealed class RoleTests(ClosedServer server)
{
    private static readonly string[] Roles = ["monitor", "reader", "writer", "operator", "admin"];

    private static readonly (string Line, string Role, bool Scopes)[] Pages =
    [
        ("GET /", "monitor", true),
        ("GET /docs/", "monitor", true),
        ("GET /docs/scalar.js", "monitor", true),
        ("GET /openapi/v1.json", "monitor", true),
        ("GET /metrics", "monitor", false),
        ("GET /dashboard/", "operator", false),
        ("GET /dashboard/version", "operator", false),
    ];

    /// <summary>The pages, and every route of the committed OpenAPI document.</summary>
    private static readonly (string Line, string Role, bool Scopes)[] Routes =
    [
        .. Pages,
        .. from path in JsonNode.Parse(File.ReadAllText(Path.Combine(Repository.Root, "docs", "openapi.json")))![
            "paths"
        ]!.AsObject()
        from method in path.Value!.AsObject()
        select (
            $"{method.Key.ToUpperInvariant()} {string.Concat(path.Key.Split('{', '}'))}",
            (string)method.Value!["x-role"]!,
            (bool)method.Value["x-scopes"]!
        ),
    ];

    [Fact, OnlyInCi]
    public async Task Every_route_gives_the_same_refusal_to_a_missing_wrong_expired_or_revoked_key()
    {
        var (expired, revoked) = (
            await server.CreateAsync("admin", "'expires':'1ms'"),
            await server.CreateAsync("admin")
        );
        Assert.Equal(
            204,
            (await server.SendAsync(revoked, $"DELETE /v1/admin/keys/{ClosedServer.IdOf(revoked)}")).Status
        );
        await server.UntilAsync(async () =>
            (await server.SendAsync(expired, "GET /")).Status == 401
            && (await server.SendAsync(revoked, "GET /")).Status == 401
        );
        var texts = new HashSet<string>();

        Assert.Contains(("POST /v1/admin/keys", "admin", false), Routes);
        foreach (
            var line in Routes
                .Select(route => route.Line)
                .Concat(["GET /nothing", "PATCH /v1/batch", "GET /v1/kv/default", "HEAD /metrics"])
        )
        {
            foreach (
                var secret in new[]
                {
                    null,
                    "wrong",
                    server.Admin[..^1] + (server.Admin[^1] == '0' ? '1' : '0'),
                    expired,
                    revoked,
                }
            )
            {
                var reply = await server.SendAsync(secret, line);
                Assert.Equal((line, 401), (line, reply.Status));
                Assert.Contains("WWW-Authenticate: Bearer", reply.Headers, StringComparison.Ordinal);
                if (!line.StartsWith("HEAD", StringComparison.Ordinal))
                    texts.Add(reply.Text.Split("traceId")[0]);
            }
        }

        Assert.Contains("\"unauthenticated\"", Assert.Single(texts), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("monitor")]
    [InlineData("reader")]
    [InlineData("writer")]
    [InlineData("operator")]
    [InlineData("admin")]
    public async Task Every_route_admits_the_role_in_the_document_and_no_lower_one(string role)
    {
        var secret = await server.CreateAsync(role);
        var transaction = (await server.SendAsync(secret, "POST /v1/txn")).Json["id"] ?? "none"; // a monitor gets none
        foreach (var route in Routes.Where(route => Array.IndexOf(Roles, route.Role) >= Array.IndexOf(Roles, role)))
        {
            // The unknown parameter keeps an admitted request from having an effect.
            var reply = await server.SendAsync(
                secret,
                route.Line.Replace("txn/id", $"txn/{transaction}", StringComparison.Ordinal) + "?unknown=1"
            );
            Assert.True(
                route.Role == role ? reply.Status is not (401 or 403) : reply.Status == 403,
                $"{route.Line}: {reply.Status}"
            );
        }
    }

    [Fact]
    public async Task The_key_of_Prometheus_reads_metrics_and_health_and_no_data()
    {
        var secret = await server.CreateAsync("monitor");
        await server.SendAsync(server.Admin, "PUT /v1/kv/default/ada@example.org", "'Ada'");

        var metrics = await server.SendAsync(secret, "GET /metrics");

        Assert.Contains("graindb_", metrics.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("example.org", metrics.Text, StringComparison.Ordinal);
        Assert.Equal(200, (await server.SendAsync(secret, "GET /health/ready")).Status);
        Assert.Equal(403, (await server.SendAsync(secret, "GET /v1/kv/default/ada@example.org")).Status);

        // A reader may repeat this definition, and would get the keyspace with its split keys.
        Assert.Equal(403, (await server.SendAsync(secret, "PUT /v1/keyspaces/default", "{}")).Status);
        Assert.Equal(
            400,
            (
                await server.SendAsync(
                    server.Admin,
                    "POST /v1/admin/keys",
                    "{'name':'m','role':'monitor','keyspaces':[{'name':'default'}]}"
                )
            ).Status
        );
    }

    [Fact, OnlyInCi]
    public async Task Every_route_refuses_a_key_of_another_scope_unless_its_path_names_no_data()
    {
        var secret = await server.CreateAsync("writer", "'keyspaces':[{'name':'other'}]");
        var transaction = (await server.SendAsync(server.Admin, "POST /v1/txn")).Json["id"];
        var admitted = new List<string>();
        foreach (var route in Routes)
        {
            if (
                (
                    await server.SendAsync(
                        secret,
                        route.Line.Replace("txn/id", $"txn/{transaction}", StringComparison.Ordinal)
                    )
                ).Status == 403
            )
                continue;
            Assert.True(route.Scopes, route.Line);
            admitted.Add(route.Line);
        }

        // ScopeTests has those that name their data elsewhere.
        Assert.Equal(
            [
                "DELETE /v1/leases/id",
                "GET /",
                "GET /docs/",
                "GET /docs/scalar.js",
                "GET /health/live",
                "GET /health/may-stop",
                "GET /health/ready",
                "GET /health/startup",
                "GET /openapi/v1.json",
                "GET /problems/code",
                "GET /v1/conflicts",
                "GET /v1/keyspaces",
                "GET /v1/leases/id",
                "GET /v1/txn/id",
                "GET /v1/whoami",
                "POST /v1/batch",
                "POST /v1/bundle",
                "POST /v1/conflicts/id/resolve",
                "POST /v1/leases",
                "POST /v1/leases/id/renew",
                "POST /v1/load",
                "POST /v1/transact",
                "POST /v1/txn",
            ],
            admitted.Order(StringComparer.Ordinal)
        );
    }

    [Fact, OnlyInCi]
    public async Task The_password_of_a_browser_opens_pages_and_nothing_else()
    {
        foreach (var page in Pages)
        {
            Assert.Contains("Basic realm", (await server.SendAsync(null, page.Line)).Headers, StringComparison.Ordinal);
            var reply = await server.SendAsync(null, page.Line, null, server.AsPassword(server.Admin));
            Assert.Equal((page.Line, 200), (page.Line, reply.Status));
            Assert.DoesNotContain(server.Admin, reply.Text, StringComparison.Ordinal);
        }

        foreach (var route in Routes.Where(route => route.Line.Contains(" /v1/", StringComparison.Ordinal)))
            Assert.Equal(401, (await server.SendAsync(null, route.Line, null, server.AsPassword(server.Admin))).Status);
        foreach (var header in new[] { "Basic", "Basic !", "Basic YQ", "Basic YQ==", "Bearer", "Digest x" })
            Assert.Equal(401, (await server.SendAsync(null, "GET /", null, ("Authorization", header))).Status);
    }

    [Fact]
    public async Task A_malformed_header_gets_a_problem_document_through_TLS()
    {
        foreach (var value in new[] { $"Bearer {server.Admin}", server.AsPassword(server.Admin).Item2 })
            Assert.Contains(
                "\"invalid_request\"",
                await server.SendRawAsync("GET /", $"Authorization : {value}"),
                StringComparison.Ordinal
            );
    }
}
