using System.Buffers.Text;
using System.Text;
using GrainDb.Api.Conflicts;
using GrainDb.Api.Keys;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Silo.Tests.Access;

[Collection(nameof(ClosedServer))]
public sealed class ScopeTests(ClosedServer server)
{
    private const string Scopes =
        "'keyspaces':[{'name':'sorted','prefix':'a/'},{'name':'sorted','prefix':'c/'},{'name':'hashed',"
        + "'prefix':'a/'},{'name':'cache','prefix':'a/'}]";

    /// <summary>In each request, <c>@</c> stands for a prefix, and <c>TXN</c> for a transaction of the key.</summary>
    [Theory]
    [InlineData("PUT /v1/kv/sorted/@k", "1", 201)]
    [InlineData("POST TXN/commit", "{'writes':[{'put':{'keyspace':'sorted','key':'@kept','value':'1'}}]}", 200)]
    [InlineData("GET /v1/kv/sorted/@none", null, 404)]
    [InlineData("HEAD /v1/kv/sorted/@none", null, 404)]
    [InlineData("DELETE /v1/kv/sorted/@none", null, 204)]
    [InlineData("PUT /v1/kv/cache/@k", "1", 201)]
    [InlineData("GET /v1/crdt/cache/@k", null, 400)]
    [InlineData("GET /v1/history/sorted/@k", null, 200)]
    [InlineData("GET /v1/kv/sorted?prefix=@", null, 200)]
    [InlineData("GET /v1/kv/sorted?start=a/&end=@z", null, 200)]
    [InlineData("POST /v1/query/hashed", "{'prefix':'@'}", 200)]
    [InlineData("GET /v1/count/sorted?prefix=@", null, 200)]
    [InlineData("GET /v1/list/cache?prefix=@", null, 200)]
    [InlineData("POST /v1/delete/sorted?prefix=@none", null, 200)]
    [InlineData("POST /v1/delete/sorted?start=a/y&end=@z", null, 200)]
    [InlineData("GET /v1/watch/sorted?prefix=@&wait=0s", null, 200)]
    [InlineData("GET TXN/kv/sorted/@none", null, 404)]
    [InlineData("GET TXN/kv/sorted?prefix=@", null, 200)]
    [InlineData("PUT TXN/kv/sorted/@t", "1", 204)]
    [InlineData("POST /v1/transact", "{'checks':[{'keyspace':'sorted','key':'@none','exists':false}]}", 200)]
    [InlineData(
        "POST /v1/transact",
        "{'reads':[{'keyspace':'sorted','key':'a/k'},{'keyspace':'sorted','key':'@k'}]}",
        200
    )]
    [InlineData("POST /v1/transact", "{'reads':[{'keyspace':'sorted','prefix':'@'}]}", 200)]
    [InlineData("POST /v1/transact", "{'writes':[{'increment':{'keyspace':'sorted','key':'@n'}}]}", 200)]
    public async Task A_request_works_inside_the_prefix_and_not_beside_it(string line, string? json, int status)
    {
        var secret = await server.CreateAsync("writer", Scopes);
        line = line.Replace("TXN", await BeginAsync(secret), StringComparison.Ordinal);
        foreach (var (prefix, expected) in new[] { ("a/", status), ("b/", 403), ("a", 403), ("", 403) })
        {
            var reply = await server.SendAsync(
                secret,
                line.Replace("@", prefix, StringComparison.Ordinal),
                json?.Replace("@", prefix, StringComparison.Ordinal)
            );
            Assert.True(reply.Status == expected, $"'{prefix}': {reply.Status} {reply.Text}");
        }
    }

    [Fact]
    public async Task A_load_stays_within_the_scopes_and_the_cursor_of_a_listing_is_sealed()
    {
        var secret = await server.CreateAsync("writer", Scopes);
        var reader = await server.CreateAsync("reader", Scopes);
        Assert.Equal(200, await LoadAsync(secret, "a/l1", "a/l2", "a/l3"));
        Assert.Equal(403, await LoadAsync(secret, "a/l4", "b/l5"));
        Assert.Equal(403, await LoadAsync(reader, "a/l6"));

        var keys = new List<string?>();
        for (var cursor = ""; cursor is not null; )
        {
            var line = $"GET /v1/list/cache?prefix=a/l&limit=1{cursor}";
            var page = (await server.SendAsync(reader, line)).Json;
            keys.AddRange(page["items"]!.AsArray().Select(item => (string?)item!["key"]));
            Assert.Equal(cursor is "" ? 200 : 400, (await server.SendAsync(server.Admin, line)).Status);
            cursor = page["cursor"] is { } next ? $"&cursor={next}" : null;
        }

        Assert.Equal(["a/l1", "a/l2", "a/l3"], keys.Order(StringComparer.Ordinal));

        async Task<int> LoadAsync(string key, params string[] names)
        {
            var rows = new PackedWritesBuilder("cache");
            foreach (var name in names)
                rows.Put(Encoding.UTF8.GetBytes(name), "1"u8);
            byte[] frame = [1, 0, 5, .. "cache"u8, 1, 0, (byte)names.Length, 0, 0, 0, .. rows.Build().Bytes.Span];
            using var request = new HttpRequestMessage(HttpMethod.Post, "/v1/load");
            request.Headers.Authorization = new("Bearer", key);
            request.Content = new ByteArrayContent([.. frame, .. System.IO.Hashing.Crc32.Hash(frame)]);
            request.Content.Headers.ContentType = new("application/vnd.graindb.writes");
            using var response = await server.Client.SendAsync(request, TestContext.Current.CancellationToken);
            return (int)response.StatusCode;
        }
    }

    [Fact]
    public async Task A_writer_registers_unique_rules_only_within_its_scopes_and_lifts_none()
    {
        const string Rules = "/v1/keyspaces/hashed/unique-rules";
        var secret = await server.CreateAsync("writer", Scopes);
        var wide = await server.SendAsync(server.Admin, $"PUT {Rules}/wide", "{'prefix':'others/'}");
        (string Request, string? Body, int Status)[] requests =
        [
            ($"PUT {Rules}/own", "{'prefix':'a/ruled/'}", 200),
            ($"PUT {Rules}/new", "{'prefix':'others/'}", 403),
            ($"POST {Rules}/wide/verified", $"{{'ticket':'{wide.Json["ticket"]}'}}", 403),
            ($"POST {Rules}/own/suspend", null, 403),
            ($"DELETE {Rules}/own", null, 403),
        ];

        foreach (var (request, body, status) in requests)
            Assert.Equal(status, (await server.SendAsync(secret, request, body)).Status);

        var listed = (await server.SendAsync(secret, $"GET {Rules}")).Json["rules"]!.AsArray();
        Assert.Equal("own", (string?)Assert.Single(listed)!["name"]);
        Assert.Null((await server.SendAsync(secret, $"GET {Rules}/wide")).Json["prefix"]);
        foreach (var name in (string[])["own", "wide"])
            await server.SendAsync(server.Admin, $"DELETE {Rules}/{name}");
    }

    [Fact]
    public async Task A_key_neither_sees_nor_uses_an_index_beyond_its_scopes()
    {
        const string Indexes = "/v1/keyspaces/hashed/indexes",
            Query = "POST /v1/query/hashed";
        var secret = await server.CreateAsync("writer", Scopes);
        await server.SendAsync(server.Admin, $"PUT {Indexes}/wide", "{'fields':[{'path':'$.n'}]}");
        await server.SendAsync(server.Admin, $"PUT {Indexes}/own", "{'prefix':'a/','fields':[{'path':'$.m'}]}");
        foreach (var number in Enumerable.Range(0, 2))
            await server.SendAsync(secret, $"PUT /v1/kv/hashed/a/q{number}", "1");

        Assert.Equal(
            "own",
            (string?)
                Assert.Single((await server.SendAsync(secret, $"GET {Indexes}")).Json["indexes"]!.AsArray())!["name"]
        );
        Assert.Equal(404, (await server.SendAsync(secret, $"GET {Indexes}/wide")).Status);
        var ordered = await server.SendAsync(secret, Query, "{'prefix':'a/','orderBy':{'path':'$.n'}}");
        Assert.Equal((200, null), (ordered.Status, (string?)ordered.Json["index"]));
        (string Name, string Definition, int Status)[] repetitions =
        [
            ("own", "{'prefix':'a/','fields':[{'path':'$.m'}]}", 200),
            ("own", "{'prefix':'a/','fields':[{'path':'$.n'}]}", 403),
            ("new", "{'prefix':'a/','fields':[{'path':'$.m'}]}", 403),
            ("wide", "{'fields':[{'path':'$.n'}]}", 403),
        ];
        foreach (var (name, definition, status) in repetitions)
            Assert.Equal(status, (await server.SendAsync(secret, $"PUT {Indexes}/{name}", definition)).Status);
        var first = (await server.SendAsync(secret, Query, "{'prefix':'a/q','limit':1}")).Json;
        var next = $"{{'prefix':'a/q','cursor':'{first["cursor"]}'}}";
        Assert.Equal(1, (int?)(await server.SendAsync(secret, Query, next)).Json["examined"]);
        Assert.Equal(400, (await server.SendAsync(server.Admin, Query, next)).Status); // it is sealed

        foreach (
            var made in (string[])[$"{Indexes}/wide", $"{Indexes}/own", "/v1/kv/hashed/a/q0", "/v1/kv/hashed/a/q1"]
        )
            await server.SendAsync(server.Admin, $"DELETE {made}");
    }

    [Fact]
    public async Task Refusals_are_the_same_for_what_exists_and_what_does_not()
    {
        var secret = await server.CreateAsync("writer", Scopes);
        var details = new HashSet<string?>();
        string[] lines =
        [
            "GET /v1/kv/default/a/k",
            "GET /v1/kv/absent/a/k",
            "GET /v1/keyspaces/default",
            "GET /v1/keyspaces/absent",
            "GET /v1/kv/sorted?key64=Yi9r",
            "GET /v1/kv/sorted?start=a/",
            "GET /v1/kv/sorted?start=a/&end=c/z",
            "GET /v1/conflicts?keyspace=cache",
            "POST /v1/conflicts/"
                + $"{new ConflictId("cache", "b/k"u8.ToArray(), new(new(1), new(Guid.NewGuid(), 1))).Format()}/resolve",
        ];
        foreach (var line in lines)
        {
            var reply = await server.SendAsync(secret, line);
            Assert.Equal((line, 403), (line, reply.Status));
            details.Add((string?)reply.Json["detail"]);
        }

        Assert.Single(details);
        var list = await server.SendAsync(secret, "GET /v1/keyspaces");
        Assert.Equal(
            ["cache", "hashed", "sorted"],
            list.Json["keyspaces"]!.AsArray().Select(keyspace => (string)keyspace!["name"]!)
        );
        Assert.DoesNotContain(
            "b/split",
            list.Text + (await server.SendAsync(secret, "GET /v1/keyspaces/sorted")).Text,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "key_not_found",
            await server.SendRawAsync("GET /v1/kv/sorted/a/../../../admin/keys", $"Authorization: Bearer {secret}"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Batches_and_transactions_check_the_role_and_scope_of_each_operation()
    {
        const string Delete = "{'delete':{'keyspace':'sorted','key':'a/none'}}";
        const string Batch =
            $"{{'ops':[{Delete},{{'get':{{'keyspace':'sorted','key':'a/none'}}}},{{'get':{{'keyspace':'sorted',"
            + "'key':'b/k'}},{'get':{'keyspace':'absent','key':'a/k'}},{'put':{'keyspace':'cache','key':'b/k',"
            + "'value':''}},{'get':{'keyspace':'system.meta','key':'catalog'}}]}";
        var (writer, reader) = (await server.CreateAsync("writer", Scopes), await server.CreateAsync("reader"));

        Assert.Equal([204, 404, 403, 403, 403, 403], await RunAsync(writer));
        Assert.Equal([403, 404, 404, 404, 403, 403], await RunAsync(reader));
        Assert.Equal(403, (await server.SendAsync(reader, "POST /v1/transact", $"{{'writes':[{Delete}]}}")).Status);

        async Task<IEnumerable<int>> RunAsync(string secret) =>
            (await server.SendAsync(secret, "POST /v1/batch", Batch)).Json["results"]!
                .AsArray()
                .Select(result => (int)result!["status"]!);
    }

    [Theory]
    [InlineData("GET /v1/kv/system.meta", null)]
    [InlineData("GET /v1/count/system.meta", null)]
    [InlineData("POST /v1/delete/system.meta?all=true", null)]
    [InlineData("GET /v1/history/system.meta/catalog", null)]
    [InlineData("GET /v1/watch/system.audit?wait=0s", null)]
    [InlineData("POST /v1/transact", "{'reads':[{'keyspace':'system.meta','prefix':'apikey/'}]}")]
    public async Task System_keyspaces_are_closed_even_to_an_admin(string line, string? json) =>
        Assert.Equal(403, (await server.SendAsync(server.Admin, line, json)).Status);

    [Fact]
    public async Task A_transaction_belongs_to_the_key_that_began_it()
    {
        var (owner, other) = (await server.CreateAsync("writer", Scopes), await server.CreateAsync("writer", Scopes));
        var transaction = await BeginAsync(owner);

        foreach (
            var line in new[]
            {
                $"DELETE {transaction}/kv/sorted/a/own",
                $"GET {transaction}/kv/sorted?prefix=a/",
                $"POST {transaction}/keepalive",
                $"POST {transaction}/commit",
            }
        )
        {
            Assert.Equal(403, (await server.SendAsync(other, line)).Status);
            Assert.InRange((await server.SendAsync(owner, line)).Status, 200, 204);
        }
    }

    [Theory]
    [InlineData("writer", "b/claimed")]
    [InlineData("reader", "a/claimed")]
    public async Task A_claim_neither_delays_nor_reads_a_key_that_its_caller_cannot_write(string role, string key)
    {
        var address = $"'keyspace':'sorted','key':'{key}'";
        await server.SendAsync(server.Admin, $"PUT /v1/kv/sorted/{key}", "1");
        var secret = await server.CreateAsync(role, Scopes);
        var polite = (await server.SendAsync(server.Admin, "POST /v1/txn", "{'claim':[]}")).Json["id"];
        var begun = await server.SendAsync(secret, "POST /v1/txn", "{'claim':[{" + address + "}]}");
        var commit = await server.SendAsync(
            server.Admin,
            $"POST /v1/txn/{polite}/commit",
            "{'writes':[{'delete':{" + address + "}}]}"
        );

        Assert.Equal((201, 200), (begun.Status, commit.Status));
        Assert.Null(begun.Json["claimed"]);
    }

    [Theory]
    [InlineData("a/first", true)]
    [InlineData("b/first", false)]
    public async Task A_begin_reads_only_a_key_that_its_caller_can_read(string key, bool isRead)
    {
        await server.SendAsync(server.Admin, $"PUT /v1/kv/sorted/{key}", "1");
        var secret = await server.CreateAsync("reader", Scopes);

        var begun = await server.SendAsync(
            secret,
            "POST /v1/txn",
            "{'read':{'keyspace':'sorted','key':'" + key + "'}}"
        );

        Assert.Equal((201, isRead), (begun.Status, begun.Json["read"] is not null));
    }

    [Fact]
    public async Task The_refusal_of_a_commit_says_which_of_its_writes_is_outside_the_scopes()
    {
        var secret = await server.CreateAsync("writer", Scopes);
        var id = (await server.SendAsync(secret, "POST /v1/txn", "{}")).Json["id"];

        var commit = await server.SendAsync(
            secret,
            $"POST /v1/txn/{id}/commit",
            "{'writes':[{'delete':{'keyspace':'sorted','key':'a/1'}},{'delete':{'keyspace':'sorted','key':'b/1'}}]}"
        );

        Assert.Equal(
            (403, "$.writes[1] is outside the keyspaces and prefixes of the API key."),
            (commit.Status, $"{commit.Json["detail"]}")
        );
    }

    [Fact]
    public async Task A_conflict_names_no_key_outside_the_scopes()
    {
        Assert.Equal(["a/changed", "b/changed"], await ConflictAsync(server.Admin));
        Assert.Equal(["a/changed"], await ConflictAsync(await server.CreateAsync("writer", Scopes)));

        async Task<IEnumerable<string>> ConflictAsync(string secret)
        {
            var transaction =
                "/v1/txn/"
                + $"{(await server.SendAsync(secret, "POST /v1/txn", "{'isolation':'serializable'}")).Json["id"]}";
            await server.SendAsync(secret, $"GET {transaction}/kv/hashed?prefix=a/");
            await server.SendAsync(secret, $"PUT {transaction}/kv/hashed/a/sum", "1");
            await server.SendAsync(server.Admin, "PUT /v1/kv/hashed/a/changed", "1");
            await server.SendAsync(server.Admin, "PUT /v1/kv/hashed/b/changed", "1");
            var reply = await server.SendAsync(secret, $"POST {transaction}/commit");
            Assert.True(reply.Status == 409, reply.Text);
            return reply.Json["keys"]!.AsArray().Select(key => (string)key!["key"]!).Order(StringComparer.Ordinal);
        }
    }

    [Theory]
    [InlineData("GET /v1/txn/@")]
    [InlineData("POST /v1/txn/@/commit")]
    [InlineData("POST /v1/txn/@/rollback")]
    public async Task A_transaction_that_its_caller_has_made_up_is_not_found(string line)
    {
        var secret = await server.CreateAsync("writer", Scopes);
        Assert.True(TransactionId.TryParse((await BeginAsync(secret))["/v1/txn/".Length..], out var real));
        var earlier = real with { Began = real.Began.Add(TimeSpan.FromSeconds(-10)) };
        var id = TransactionOwner.Mark(earlier, ClosedServer.IdOf(secret));

        var reply = await server.SendAsync(secret, line.Replace("@", id.ToString(), StringComparison.Ordinal));

        Assert.True(reply.Status == 404, reply.Text);
    }

    /// <summary>A transaction in one request leaves no coordinator, so its range must answer.</summary>
    [Fact]
    public async Task A_key_and_its_successor_find_its_commit_in_their_ranges()
    {
        var secret = await server.CreateAsync("writer", Scopes);
        var successor = await server.CreateAsync("writer", Scopes);
        const string Body = "{'writes':[{'increment':{'keyspace':'sorted','key':'c/found'}}]}";
        const string Watch = "GET /v1/watch/sorted?prefix=c/found";
        var cursor = (await server.SendAsync(secret, $"{Watch}&wait=0s")).Json["cursor"];
        Assert.Equal(200, (await server.SendAsync(secret, "POST /v1/transact", Body)).Status);
        var changes = await server.SendAsync(secret, $"{Watch}&wait=50s&from={cursor}");
        var line = $"GET /v1/txn/{changes.Json["events"]![0]!["txnId"]}";

        Assert.Equal("committed", (string?)(await server.SendAsync(secret, line)).Json["status"]);
        await server.SendAsync(server.Admin, $"DELETE /v1/admin/keys/{ClosedServer.IdOf(secret)}");
        Assert.Equal("committed", (string?)(await server.SendAsync(successor, line)).Json["status"]);
    }

    /// <summary>The server has 1 MiB for idempotency keys, and each record has the long key that it wrote.</summary>
    [LongFact]
    public async Task Scopes_that_fill_the_room_for_idempotency_keys_are_refused_and_push_no_other_key_out()
    {
        var modest = await server.CreateAsync("writer", "'keyspaces':[{'name':'sorted','prefix':'f/'}]");
        var greedy = await server.CreateAsync("writer", "'keyspaces':[{'name':'sorted','prefix':'g/'}]");
        var first = await CountAsync(modest, "f/n", "first");
        var (longKey, sent) = ("g/" + new string('x', 4000), 0);
        Reply reply;
        do
        {
            reply = await CountAsync(greedy, longKey, $"key{sent}");
        } while (reply.Status == 200 && ++sent < 300);

        Assert.Equal((429, "notApplied"), (reply.Status, (string?)reply.Json["outcome"]));
        Assert.Contains("last 3600 s", reply.Text, StringComparison.Ordinal);
        Assert.Equal(first.Text, (await CountAsync(modest, "f/n", "first")).Text);
        Assert.Equal(200, (await CountAsync(modest, "f/n", "second")).Status);
        var metrics = (await server.SendAsync(server.Admin, "GET /metrics")).Text;
        Assert.Matches(@"graindb_idempotency_refused_total\S* 1\b", metrics);
        Assert.Matches(@"graindb_idempotency_size_bytes\S* 9\d{5}\b", metrics);
        await server.SendAsync(greedy, $"DELETE /v1/kv/sorted/{longKey}");

        Task<Reply> CountAsync(string secret, string key, string idempotencyKey) =>
            server.SendAsync(
                secret,
                "POST /v1/transact",
                $"{{'writes':[{{'increment':{{'keyspace':'sorted','key':'{key}'}}}}]}}",
                ("Idempotency-Key", idempotencyKey)
            );
    }

    [Fact]
    public async Task An_idempotency_key_is_shared_only_by_keys_with_the_same_scopes()
    {
        var (first, successor) = (
            await server.CreateAsync("writer", Scopes),
            await server.CreateAsync("writer", Scopes)
        );
        var other = await server.CreateAsync("writer", "'keyspaces':[{'name':'hashed','prefix':'x/'}]");

        Assert.Equal(
            201,
            (await server.SendAsync(other, "PUT /v1/kv/hashed/x/once", "1", ("Idempotency-Key", "same"))).Status
        );
        Assert.Equal(
            201,
            (await server.SendAsync(first, "PUT /v1/kv/hashed/a/once", "1", ("Idempotency-Key", "same"))).Status
        );
        Assert.Contains(
            "Replay: true",
            (
                await server.SendAsync(successor, "PUT /v1/kv/hashed/a/once", "1", ("Idempotency-Key", "\"same\""))
            ).Headers,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Cursors_page_through_a_prefix_and_show_no_keys(bool inTransaction)
    {
        var secret = await server.CreateAsync("reader", Scopes);
        for (var i = 0; i < 8; i++)
            await server.SendAsync(server.Admin, $"PUT /v1/kv/hashed/{"ab"[i % 2]}/paged/{i}", "1");
        var line = $"GET {(inTransaction ? await BeginAsync(secret) : "/v1")}/kv/hashed?prefix=a/paged/&limit=1";

        var keys = new List<string>();
        for (var cursor = ""; cursor is not null; )
        {
            Assert.DoesNotContain(
                "/paged/",
                Encoding.Latin1.GetString(Base64Url.DecodeFromChars(cursor)),
                StringComparison.Ordinal
            );
            var page = (await server.SendAsync(secret, cursor.Length == 0 ? line : $"{line}&cursor={cursor}")).Json;
            keys.AddRange(page["items"]!.AsArray().Select(item => (string)item!["key"]!));
            cursor = (string?)page["cursor"];
        }

        Assert.Equal(["a/paged/0", "a/paged/2", "a/paged/4", "a/paged/6"], keys.Order(StringComparer.Ordinal));
        foreach (var wrong in new[] { "!", "AAAA", new string('A', 80) })
            Assert.Equal(400, (await server.SendAsync(secret, $"{line}&cursor={wrong}")).Status);
    }

    [Theory]
    [InlineData(false, "a")]
    [InlineData(true, "z")]
    public async Task A_cursor_cannot_widen_its_scan(bool reverse, string resume)
    {
        foreach (var key in new[] { "l", "m", "n" })
            await server.SendAsync(server.Admin, $"PUT /v1/kv/sorted/{key}", "1");
        var line = $"GET /v1/kv/sorted?prefix=m&reverse={(reverse ? "true" : "false")}";
        Assert.True(
            Timestamp.TryParse((string?)(await server.SendAsync(server.Admin, line)).Json["readTimestamp"], out var at)
        );
        var hash = ScanCursor.Hash(
            "sorted",
            new ScanQuery("m"u8.ToArray(), "n"u8.ToArray(), default, 1, reverse, KeysOnly: false, ResumeKey: null)
        );

        var page = await server.SendAsync(
            server.Admin,
            $"{line}&cursor={new ScanCursor(hash, at, Encoding.ASCII.GetBytes(resume)).Format()}"
        );

        Assert.Equal("m", (string?)Assert.Single(page.Json["items"]!.AsArray())!["key"]);
    }

    [Fact]
    public async Task A_bundle_checks_the_role_the_scope_and_the_rate_for_each_request()
    {
        string[] heads =
        [
            "DELETE /v1/kv/sorted/a/none\n",
            "GET /v1/kv/sorted/a/none\n",
            "GET /v1/kv/sorted/b/none\n",
            "PUT /v1/kv/cache/b/k\n",
            "GET /v1/kv/system.meta/catalog\n",
        ];

        Assert.Equal([204, 404, 403, 403, 403], await RunAsync(await server.CreateAsync("writer", Scopes)));
        Assert.Equal([403, 404, 404, 403, 403], await RunAsync(await server.CreateAsync("reader")));
        var limited = await RunAsync(await server.CreateAsync("writer", "'requestsPerSecond':1"));
        Assert.Equal(204, limited[0]);
        Assert.Contains(429, limited);

        async Task<List<int>> RunAsync(string secret)
        {
            using var request = BundleText.Post(heads.Select(head => head + "GrainDb-Timeout:60s\n"));
            request.Headers.Authorization = new("Bearer", secret);
            using var response = await server.Client.SendAsync(request, TestContext.Current.CancellationToken);
            return await BundleText.StatusesAsync(response);
        }
    }

    [Fact]
    public async Task A_layout_shows_no_bound_outside_the_scopes()
    {
        Assert.Equal(["", "b/split"], await StartsAsync(server.Admin));
        Assert.Equal(["a/", "c/"], await StartsAsync(await server.CreateAsync("reader", Scopes)));

        async Task<IEnumerable<string>> StartsAsync(string secret) =>
            (await server.SendAsync(secret, "GET /v1/keyspaces/sorted/layout")).Json["ranges"]!
                .AsArray()
                .Select(range => Encoding.UTF8.GetString(Base64Url.DecodeFromChars((string)range!["start64"]!)));
    }

    private async Task<string> BeginAsync(string secret) =>
        $"/v1/txn/{(await server.SendAsync(secret, "POST /v1/txn")).Json["id"]}";
}
