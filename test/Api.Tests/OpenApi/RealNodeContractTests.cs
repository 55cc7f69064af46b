using System.Net;
using System.Text;
using System.Text.Json;

namespace GrainDb.Api.Tests.OpenApi;

/// <summary>Holds the program to the document: some routes have no fake, and fakes can differ from it.</summary>
[OnlyInCi]
public sealed class RealNodeContractTests : IDisposable
{
    // These need several nodes, a fault or an earlier backup. The tests of their routes get answers from fakes.
    private static readonly string[] OnlyWithFakes =
    [
        "activateNode",
        "commitPlan",
        "createJoinToken",
        "decommissionNode",
        "drainNode",
        "failOver",
        "giveUpKeys",
        "listJoinTokens",
        "markSagaStepUndone",
        "recover",
        "repairRange",
        "resolveConflict",
        "retrySagaStep",
        "revokeJoinToken",
        "skipSagaStep",
        "transferLeader",
        "restore",
    ];

    private readonly HttpClient _client = new(new AcceptedRequests(new SocketsHttpHandler()))
    {
        Timeout = Hanging.Limit,
    };
    private readonly List<Answer> _answers = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task Every_operation_answers_as_the_document_says()
    {
        using var directory = new TemporaryDirectory();
        var address = $"http://127.0.0.1:{TestPorts.Take()}";
        var service = $"http://127.0.0.1:{TestPorts.Take()}";
        Directory.CreateDirectory(directory["backups"]);
        await using var node = GrainDbProcess.Start(
            directory.Path,
            new Dictionary<string, string>(StringComparer.Ordinal)
            {
                ["GrainDb__SagaTargets"] = service,
                ["GrainDb__SagaServices__cinema__Url"] = service,
            },
            $"--nodes 1 --http {address} --data data --backups backups --auth keys --probes open".Split(' ')
        );
        await node.AnswersAsync($"{address}/health/ready", HttpStatusCode.OK, Token);
        // The key's file is complete once this line is printed.
        using var limit = new CancellationTokenSource(Hanging.Limit);
        while (!node.Output.Contains("graindb ready", StringComparison.Ordinal))
            await node.AnswersAsync($"{address}/health/ready", HttpStatusCode.OK, limit.Token);
        _client.BaseAddress = new Uri(address);
        _client.DefaultRequestHeaders.Authorization = new(
            "Bearer",
            (await File.ReadAllTextAsync(directory["data/admin.key"], Token)).Trim()
        );

        await SendAsync("GET /health/may-stop");
        await UseKeysAsync();
        await UseEventualKeysAsync();
        await UseTransactionsAsync();
        await UseLeasesAsync();
        await UseQueriesAsync();
        await UseUniqueRulesAsync();
        await UseSagasAsync();
        await RunStepsAsync();
        await OperateAsync();
        foreach (
            var list in Unasked()
                .Where(operation =>
                    operation.Method == "GET" && !operation.Path.Contains('{', StringComparison.Ordinal)
                )
        )
            await SendAsync($"GET {list.Path}");

        Contract.AssertKept(_answers.SelectMany(Contract.FaultsOf));
        Assert.Empty(Unasked().Select(operation => operation.Id));
    }

    private List<Contract.Operation> Unasked() =>
        [
            .. Contract.Operations.ExceptBy(
                [.. OnlyWithFakes, .. _answers.Select(answer => Contract.Find(answer.Method, answer.Target)?.Id)],
                operation => operation.Id,
                StringComparer.Ordinal
            ),
        ];

    private async Task UseKeysAsync()
    {
        await SendAsync("PUT /v1/keyspaces/s", """{"splitKeys":["m",{"key64":"_w"}],"regions":{"home":"local"}}""");
        var start = await SendAsync("GET /v1/kv/s", member: "readTimestamp");
        foreach (var key in new[] { "s/a?", "s?key64=_w&" })
        {
            await SendAsync($"PUT /v1/kv/{key}ttl=1h", "[1]");
            await SendAsync($"DELETE /v1/kv/{key}consistency=all");
            await SendAsync($"PUT /v1/kv/{key}explain=true", "null");
            await SendAsync($"HEAD /v1/kv/{key}consistency=eventual");
            await SendAsync($"GET /v1/kv/{key}consistency=eventual");
            await SendAsync($"GET /v1/kv/{key}explain=true");
            await SendAsync($"GET /v1/history/{key}limit=2");
        }

        await SendAsync("GET /v1/kv/s?limit=1&keysOnly=true");
        await SendAsync("GET /v1/count/s");
        await SendAsync($"GET /v1/watch/s?from={start}&wait=30s");
        await SendAsync("POST /v1/batch", """{"ops":[{"get":{"keyspace":"s","key":"a"}}]}""");
        await SendAsync("POST /v1/delete/s?prefix=a");
        using var bundle = BundleText.Post("GET /v1/kv/s/a\n");
        await SendAsync(bundle);
    }

    private async Task UseEventualKeysAsync()
    {
        await SendAsync("PUT /v1/keyspaces/e", """{"family":"eventual","partitions":1,"regions":["local"]}""");
        await SendAsync("PUT /v1/kv/e/a", "1");
        await SendAsync("PUT /v1/kv/e/a?explain=true", "2");
        await SendAsync("GET /v1/kv/e/a");
        await SendAsync("GET /v1/kv/e/a?explain=true");
        await SendAsync("GET /v1/conflicts?keyspace=e");
        byte[] frame = [1, 0, 1, (byte)'e', 1, 0, 1, 0, 0, 0, 0, 0, 1, 0, 1, 0, 0, 0, .. "bv"u8];
        using var load = new HttpRequestMessage(HttpMethod.Post, "/v1/load");
        load.Content = new ByteArrayContent([.. frame, .. System.IO.Hashing.Crc32.Hash(frame)]);
        load.Content.Headers.ContentType = new("application/vnd.graindb.writes");
        await SendAsync(load);
        await SendAsync("GET /v1/list/e");
        await SendAsync("GET /v1/list/e?limit=1&keysOnly=true");
        await SendAsync("PUT /v1/keyspaces/c", """{"family":"eventual","partitions":1,"conflict":"crdt:orset"}""");
        foreach (var key in new[] { "c/a", "c?key64=_w" })
        {
            await SendAsync($"POST /v1/crdt/{key}", """{"add":["a",{"value64":"_w"}]}""");
            await SendAsync($"GET /v1/crdt/{key}");
        }

        await SendAsync("GET /v1/list/c");
        await SendAsync("DELETE /v1/keyspaces/c?confirm=c");
    }

    private async Task UseTransactionsAsync()
    {
        await SendAsync("POST /v1/transact", """{"writes":[{"increment":{"keyspace":"s","key":"n"}}]}""");
        await SendAsync("POST /v1/transact", """{"checks":[{"keyspace":"s","key":"n","atLeast":2}]}""");
        foreach (var (key, end) in new[] { ("s/a", "commit"), ("s?key64=_w", "rollback") })
        {
            var transaction = $"/v1/txn/{await SendAsync("POST /v1/txn", member: "id")}";
            await SendAsync($"PUT {transaction}/kv/{key}", "1");
            await SendAsync($"GET {transaction}/kv/{key}");
            await SendAsync($"GET {transaction}/kv/s");
            await SendAsync($"DELETE {transaction}/kv/{key}");
            await SendAsync($"POST {transaction}/keepalive");
            await SendAsync($"POST {transaction}/{end}");
            await SendAsync($"GET {transaction}");
        }
    }

    private async Task UseQueriesAsync()
    {
        await SendAsync("PUT /v1/keyspaces/s/indexes/i", """{"suffix":"k","fields":[{"path":"$.n","default":0}]}""");
        await SendAsync("POST /v1/query/s", """{"limit":1,"where":{"not":{"or":[{"path":"$.x","in":[1,"a"]}]}}}""");
        await SendAsync("POST /v1/query/s", """{"count":true}""");
        await SendAsync("POST /v1/query/s", """{"groupBy":{"path":"$.x"},"sum":{"path":"$.n","read":{"refs":true}}}""");
        await SendAsync("POST /v1/query/s", """{"sum":{"path":"$.n"},"where":{"path":"$","any":{"and":[]}}}""");
        await SendAsync("POST /v1/query/s", """{"orderBy":[{"path":"$.x","as":"caseless"},{"path":"$.n"}]}""");
        await SendAsync(
            "POST /v1/query/s",
            """{"orderBy":{"path":"$.x","ranks":{"a":0}},"cursor":"","snapshot":false}"""
        );
        await SendAsync("GET /v1/keyspaces/s/indexes");
        await SendAsync("GET /v1/keyspaces/s/indexes/i");
        await SendAsync("DELETE /v1/keyspaces/s/indexes/i");
    }

    private async Task UseUniqueRulesAsync()
    {
        const string Rule = "/v1/keyspaces/s/unique-rules/email";
        await SendAsync($"GET {Rule}");
        var ticket = await SendAsync($"PUT {Rule}", """{"prefix":"users/","suffix":"a"}""", "ticket");
        await SendAsync($"POST {Rule}/verified", $$"""{"ticket":"{{ticket}}"}""");
        await SendAsync("PUT /v1/kv/s/users/ada?unique=email", "1");
        await SendAsync("GET /v1/keyspaces/s/unique-rules");
        await SendAsync($"POST {Rule}/suspend");
        await SendAsync($"DELETE {Rule}");
    }

    private async Task UseLeasesAsync()
    {
        var lease = await SendAsync("POST /v1/leases", """{"ttl":"1h"}""", "id");
        await SendAsync($"PUT /v1/kv/s/leased?lease={lease}", "1");
        await SendAsync($"PUT /v1/kv/s?key64=_g&lease={lease}", "1");
        await SendAsync("GET /v1/kv/s/leased");
        await SendAsync("GET /v1/kv/s");
        await SendAsync($"POST /v1/leases/{lease}/renew");
        await SendAsync($"GET /v1/leases/{lease}");
        var digest = (await SendAsync("GET /v1/admin/leases", member: "leases"))[0].GetProperty("digest");
        await SendAsync($"GET /v1/admin/leases/{digest}");
        await SendAsync($"DELETE /v1/admin/leases/{digest}");
        await SendAsync($"DELETE /v1/leases/{lease}");
    }

    private async Task UseSagasAsync()
    {
        await SendAsync("PUT /v1/inventory/a", """{"available":5,"price":1.5}""");
        await SendAsync("PUT /v1/payments/accounts/a", """{"balance":"9.00"}""");
        await SendAsync(
            "POST /v1/orders",
            """{"id":"o","customer":"A","lines":[{"sku":"a","quantity":1}],"payment":{"account":"a"}}"""
        );
        await SendAsync("GET /v1/sagas/o/events");
        foreach (var path in new[] { "orders/o", "inventory/a", "payments/accounts/a", "shipments/o" })
            await SendAsync($"GET /v1/{path}");

        const string Definition = """
            {"steps":[{"name":"a","service":"payment","action":"charge","compensation":"refund","waitFor":"go"}]}
            """;
        await SendAsync("PUT /v1/saga-definitions/d/1", Definition);
        await SendAsync("PUT /v1/saga-definitions/d/2", Definition);
        await SendAsync("GET /v1/saga-definitions/d/1");
        await ChangeSagasInCommitAsync();
        foreach (var end in new[] { "cancel", "close" })
        {
            var saga = $"/v1/sagas/{await SendAsync("POST /v1/sagas", """{"definition":"d","version":1}""", "id")}";
            await SendAsync($"POST {saga}/move", """{"version":2,"reason":"to see the answer"}""");
            foreach (var action in new[] { "pause", "resume", "signals/other", end })
                await SendAsync($"POST {saga}/{action}", """{"reason":"to see the answer"}""");
            await SendAsync($"GET {saga}");
            await SendAsync($"GET {saga}/history");
        }
    }

    /// <summary>The commit's route admits readers and keys with scopes, but its sagas must not.</summary>
    private async Task ChangeSagasInCommitAsync()
    {
        const string Commit = """
            {"sagas":[{"start":{"id":"t","definition":"d","version":1,"input":{"a":1}}},
                      {"signal":{"id":"t","name":"other","value":null}},
                      {"cancel":{"id":"t","reason":"to see the answer","actor":"ada"}}]}
            """;
        var admin = _client.DefaultRequestHeaders.Authorization;
        foreach (
            var (rights, status) in new[]
            {
                ("""{"name":"r","role":"reader"}""", HttpStatusCode.Forbidden),
                ("""{"name":"s","role":"writer","keyspaces":[{"name":"s"}]}""", HttpStatusCode.Forbidden),
                ("""{"name":"w","role":"writer"}""", HttpStatusCode.OK),
            }
        )
        {
            var secret = await SendAsync("POST /v1/admin/keys", rights, "key");
            _client.DefaultRequestHeaders.Authorization = new("Bearer", secret.GetString());
            var transaction = $"/v1/txn/{await SendAsync("POST /v1/txn", member: "id")}";
            using var body = new StringContent(Commit, Encoding.UTF8, "application/json");
            using var commit = await _client.PostAsync(new Uri($"{transaction}/commit", UriKind.Relative), body, Token);
            _client.DefaultRequestHeaders.Authorization = admin;

            Assert.Equal(status, commit.StatusCode);
            var outcome = await SendAsync($"GET {transaction}", member: "status");
            Assert.Equal(status == HttpStatusCode.OK ? "committed" : "aborted", outcome.GetString());
        }

        Assert.Equal("cancelled by ada: to see the answer", $"{await SendAsync("GET /v1/sagas/t", member: "reason")}");
    }

    /// <summary>Nobody listens for the service. This test does its work, and the saga finds the records.</summary>
    private async Task RunStepsAsync()
    {
        const string Register = "/v1/saga-services/cinema/actions/book";
        const string Book = """{"compensation":"release","transactional":true}""";
        const string Begin = """{"saga":"ticket","step":"seat","action":"book"}""";
        await SendAsync($"PUT {Register}", Book);
        await SendAsync(
            "PUT /v1/saga-definitions/ticket/1",
            """{"steps":[{"name":"seat","service":"cinema","action":"book","compensation":"release"}]}"""
        );
        await SendAsync("POST /v1/sagas", """{"id":"ticket","definition":"ticket","input":"late show"}""");
        await SendAsync("POST /v1/sagas", """{"id":"unlucky","definition":"ticket"}""");
        var actions = await SendAsync("GET /v1/saga-services/cinema", member: "actions");
        Assert.Equal("""[{"name":"book","compensation":"release","transactional":true}]""", actions.GetRawText());

        var admin = _client.DefaultRequestHeaders.Authorization;
        var reader = await SendAsync("POST /v1/admin/keys", """{"name":"usher","role":"reader"}""", "key");
        var writer = await SendAsync("POST /v1/admin/keys", """{"name":"cinema","role":"writer"}""", "key");
        _client.DefaultRequestHeaders.Authorization = new("Bearer", reader.GetString());
        await ExpectAsync(HttpStatusCode.Forbidden, HttpMethod.Post, "/v1/saga-steps/begin", Begin);
        _client.DefaultRequestHeaders.Authorization = new("Bearer", writer.GetString());
        await ExpectAsync(HttpStatusCode.NoContent, HttpMethod.Put, Register, Book);
        await ExpectAsync(HttpStatusCode.Forbidden, HttpMethod.Put, Register, """{"transactional":true}""");

        var call = await SendAsync("POST /v1/saga-steps/begin", Begin, "call");
        var commit = $$$"""
            {"writes":[{"put":{"keyspace":"s","key":"seat","json":7}}],
             "sagas":[{"step":{"call":"{{{call}}}","output":7}}]}
            """;
        foreach (var status in new[] { HttpStatusCode.OK, HttpStatusCode.Conflict })
        {
            var transaction = await SendAsync("POST /v1/txn", member: "id");
            await ExpectAsync(status, HttpMethod.Post, $"/v1/txn/{transaction}/commit", commit);
        }

        const string Unlucky = """{"saga":"unlucky","step":"seat","action":"book"}""";
        call = await SendAsync("POST /v1/saga-steps/begin", Unlucky, "call");
        await SendAsync("POST /v1/saga-steps/reject", $$"""{"call":"{{call}}","reason":"sold out","details":[1]}""");
        Assert.Equal("completed", $"{await SendAsync("GET /v1/sagas/ticket?wait=60s", member: "status")}");
        var reason = await SendAsync("GET /v1/sagas/unlucky?wait=60s", member: "reason");
        Assert.Equal("seat was rejected: sold out", reason.GetString());
        _client.DefaultRequestHeaders.Authorization = admin;

        async Task ExpectAsync(HttpStatusCode status, HttpMethod method, string path, string json)
        {
            using var request = new HttpRequestMessage(method, path);
            request.Content = new StringContent(json, Encoding.UTF8, "application/json");
            using var response = await _client.SendAsync(request, Token);
            Assert.Equal(status, response.StatusCode);
        }
    }

    private async Task OperateAsync()
    {
        var key = await SendAsync(
            "POST /v1/admin/keys",
            """{"name":"a","role":"reader","keyspaces":[{"name":"s"}]}""",
            "id"
        );
        await SendAsync("GET /v1/admin/keys");
        await SendAsync($"DELETE /v1/admin/keys/{key}");
        await SendAsync("PATCH /v1/keyspaces/s", """{"retention":"2h"}""");
        await SendAsync("POST /v1/keyspaces/s/plan", """{"regions":{"home":"local"}}""");
        await SendAsync("POST /v1/ring/plan", """{"add":[{"name":"node2","region":"local"}]}""");
        await SendAsync("PATCH /v1/admin/balancer", """{"enabled":true}""");
        var operation = await SendAsync("PATCH /v1/nodes/node1", """{"weight":2}""", "id");
        var range = await SendAsync("GET /v1/ring/locate?keyspace=s&key=a", member: "range");
        await SendAsync($"POST /v1/ranges/{range}/checkpoint");
        await SendAsync("POST /v1/admin/checkpoint");
        await SendAsync("POST /v1/admin/gc");
        await SendAsync("POST /v1/admin/allow-writes");
        await SendAsync("POST /v1/admin/replicas/check");
        await SendAsync($"POST /v1/ranges/{range}/split", """{"at":"f"}""");
        var job = await SendAsync("POST /v1/admin/backups", "{}", "id");
        await SendAsync($"GET /v1/admin/backups/jobs/{job}");
        await SendAsync($"DELETE /v1/admin/backups/jobs/{job}");
        await SendAsync($"GET /v1/operations/{operation}");
        await SendAsync($"DELETE /v1/operations/{operation}");
        await SendAsync("GET /v1/ring/distribution?keys=100");
        await SendAsync("GET /problems/unavailable");
        foreach (var path in new[] { "keyspaces/s", "keyspaces/s/layout", "nodes/node1", $"ranges/{range}" })
            await SendAsync($"GET /v1/{path}");
    }

    /// <summary>Sends a request that must succeed, and returns a member of its answer if one is named.</summary>
    private async Task<JsonElement> SendAsync(string line, string? json = null, string? member = null)
    {
        var parts = line.Split(' ');
        using var request = new HttpRequestMessage(new HttpMethod(parts[0]), parts[1]);
        if (json is not null)
            request.Content = new StringContent(json, Encoding.UTF8, "application/json");
        var body = await SendAsync(request);
        return member is null ? default : JsonElement.Parse(body).GetProperty(member);
    }

    private async Task<byte[]> SendAsync(HttpRequestMessage request)
    {
        using var response = await _client.SendAsync(request, Token);
        var body = await response.Content.ReadAsByteArrayAsync(Token);
        var (target, status) = (request.RequestUri!.PathAndQuery, (int)response.StatusCode);
        Assert.True(status < 400, $"{request.Method} {target}: {Encoding.UTF8.GetString(body)}");
        _answers.Add(
            new(request.Method.Method, target, status, response.Content.Headers.ContentType?.MediaType, body)
            {
                HeaderNames = [.. response.Headers.Select(header => header.Key)],
            }
        );
        return body;
    }
}
