using System.Diagnostics;
using System.Globalization;
using System.Reflection;
using System.Text;
using System.Text.Json;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Leases;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Leases;

public sealed class LeaseNodes : IAsyncLifetime
{
    internal GrainDbCluster Cluster { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Cluster = await LeaseHttp.StartAsync(3);
        await Cluster.Nodes[0].ExpectAsync(201, "PUT /v1/keyspaces/work", "{'partitioning':'hash','partitions':2}");
    }

    public ValueTask DisposeAsync() => Cluster.DisposeAsync();
}

/// <summary>Leases over HTTP, on three nodes that are all there. Each test has its own keys.</summary>
public sealed class LeaseTests(LeaseNodes nodes) : IClassFixture<LeaseNodes>
{
    private const string Never = "00271000000000000000000000000000";

    private static readonly (string, string) Absent = ("If-None-Match", "*");

    private readonly GrainDbCluster _cluster = nodes.Cluster;

    private ClusterNode One => _cluster.Nodes[0];

    private ClusterNode Two => _cluster.Nodes[1];

    [Fact]
    public async Task The_end_of_a_lease_deletes_its_keys_and_no_others_and_is_final()
    {
        var id = await One.GrantAsync();
        var longest = new string('k', KeyLimits.MaxKeyBytes);
        foreach (
            var path in new[]
            {
                "work/end/a",
                "default/end/b",
                "work/end/rewritten",
                "work/end/deleted",
                $"work/{longest}",
            }
        )
            await Two.ExpectAsync(201, $"PUT /v1/kv/{path}?lease={id}", "1");
        await Two.ExpectAsync(201, $"PUT /v1/kv/work?key64=_w&lease={id}", "1");
        await Two.ExpectAsync(200, $"PUT /v1/kv/work/end/a?lease={id}", "2");
        await One.ExpectAsync(200, "PUT /v1/kv/work/end/rewritten", "3");
        await One.ExpectAsync(204, "DELETE /v1/kv/work/end/deleted");
        Assert.Equal(["default/end/b", "work/end/a", $"work/{longest}", "work/_w"], await One.KeysOfAsync(id));

        await Two.ExpectAsync(204, $"DELETE /v1/leases/{id}");

        foreach (var path in new[] { "work/end/a", "default/end/b", $"work/{longest}", "work?key64=_w" })
            await One.ExpectAsync(404, $"GET /v1/kv/{path}");
        Assert.Equal("3", (await One.ExpectAsync(200, "GET /v1/kv/work/end/rewritten")).Text);
        foreach (var gone in new[] { id, Never, $"mars:{Never}" })
        {
            await One.ExpectAsync(204, $"DELETE /v1/leases/{gone}");
            await One.ExpectAsync(410, $"POST /v1/leases/{gone}/renew");
            await One.ExpectAsync(410, $"GET /v1/leases/{gone}");
            var refused = await One.ExpectAsync(410, $"PUT /v1/kv/work/end/late?lease={gone}", "1");
            Assert.Equal(("lease_ended", "notApplied"), (refused["code"], refused["outcome"]));
        }

        await One.ExpectAsync(404, "GET /v1/kv/work/end/late");
        Assert.False(await HasRowsAsync(id));
    }

    [Fact]
    public async Task A_lease_that_is_not_renewed_ends_after_its_ttl_and_leaves_nothing()
    {
        var since = Stopwatch.StartNew();
        var id = await One.HoldAsync("work/dead", "2s");

        await _cluster.UntilGoneAsync(Two, "work/dead");

        Assert.True(since.Elapsed >= TimeSpan.FromSeconds(2), $"after {since.Elapsed}");
        await Two.ExpectAsync(410, $"POST /v1/leases/{id}/renew");
        await _cluster.UntilAsync(async () => !await HasRowsAsync(id));
    }

    [Fact]
    public async Task A_renewal_moves_the_expiry_and_leaves_the_keys_as_they_are()
    {
        var id = await One.GrantAsync("90s");
        var before = await ExpiryAsync();
        var put = await One.ExpectAsync(201, $"PUT /v1/kv/work/renewed?lease={id}", "1");

        var renewed = await Two.ExpectAsync(200, $"POST /v1/leases/{id}/renew");

        Assert.Equal((id, "90s"), (renewed["id"], renewed["ttl"]));
        Assert.True(await ExpiryAsync() > before);
        Assert.Equal(put.Version, (await Two.ExpectAsync(200, "GET /v1/kv/work/renewed")).Version);

        async Task<DateTimeOffset> ExpiryAsync() =>
            DateTimeOffset.Parse(
                (await One.ExpectAsync(200, $"GET /v1/leases/{id}"))["expiresAt"],
                CultureInfo.InvariantCulture
            );
    }

    [Fact]
    public async Task A_lock_has_one_holder_and_each_later_holder_has_a_higher_token()
    {
        var ids = await Task.WhenAll(Enumerable.Range(0, 6).Select(i => _cluster.Nodes[i % 3].GrantAsync()));
        var replies = await Task.WhenAll(
            ids.Select((id, i) => _cluster.Nodes[i % 3].SendAsync($"PUT /v1/kv/work/lock?lease={id}", "1", Absent))
        );
        Assert.Equal([201, 412, 412, 412, 412, 412], replies.Select(reply => reply.Status).Order());
        var winner = Array.FindIndex(replies, reply => reply.Status == 201);
        var (token, next) = (replies[winner].Version, ids[(winner + 1) % ids.Length]);
        Assert.All(replies.Where(reply => reply.Status == 412), reply => Assert.Equal(token, reply["currentVersion"]));

        await One.ExpectAsync(204, $"DELETE /v1/leases/{ids[winner]}");
        await One.ExpectAsync(412, $"PUT /v1/kv/work/lock?lease={next}", "2", ("If-Match", "*"));
        var later = (await Two.ExpectAsync(201, $"PUT /v1/kv/work/lock?lease={next}", "2", Absent)).Version;

        Assert.True(string.CompareOrdinal(later, token) > 0);
        var stale = await One.ExpectAsync(412, $"PUT /v1/kv/work/lock?lease={next}", "3", ("If-Match", $"\"{token}\""));
        Assert.Equal(later, stale["currentVersion"]);
        await One.ExpectAsync(200, $"PUT /v1/kv/work/lock?lease={next}", "3", ("If-Match", $"\"{later}\""));
        Assert.Equal(["work/lock"], await One.KeysOfAsync(next));
    }

    [Fact]
    public async Task A_repeated_request_gets_its_first_answer_also_after_the_end()
    {
        (string, string) grant = ("Idempotency-Key", "grant"),
            create = ("Idempotency-Key", "create"),
            replace = ("Idempotency-Key", "replace");
        var id = (await One.ExpectAsync(201, "POST /v1/leases", "{'ttl':'1h'}", grant))["id"];
        var put = $"PUT /v1/kv/work/repeated?lease={id}";
        var large = $"'{new string('v', 2 * TransactionLimits.MaxIdempotencyAnswerBytes)}'";
        var created = await One.ExpectAsync(201, put, large, create);
        var replaced = await One.ExpectAsync(200, put, "2", replace);
        await RepeatAsync();
        await Two.ExpectAsync(422, "POST /v1/leases", "{'ttl':'2m'}", grant);
        await Two.ExpectAsync(422, $"PUT /v1/kv/work/repeated?lease={await One.GrantAsync()}", "2", replace);

        await One.ExpectAsync(204, $"DELETE /v1/leases/{id}");

        await RepeatAsync();
        await Two.ExpectAsync(410, put, "2", ("Idempotency-Key", "new"));
        await Two.ExpectAsync(404, "GET /v1/kv/work/repeated");

        async Task RepeatAsync()
        {
            Reply[] again =
            [
                await Two.ExpectAsync(201, "POST /v1/leases", "{'ttl':'1h'}", grant),
                await Two.ExpectAsync(201, put, large, create),
                await Two.ExpectAsync(200, put, "2", replace),
            ];
            Assert.All(again, reply => Assert.True(reply.IsReplay));
            Assert.Equal((id, created.Version, replaced.Version), (again[0]["id"], again[1].Version, again[2].Version));
        }
    }

    [Fact]
    public async Task A_transaction_commits_with_all_its_leases_or_not_at_all()
    {
        const string Increment = "{'increment':{'keyspace':'work','key':'txn/n'}}";
        var (first, second) = (await One.GrantAsync(), await One.GrantAsync());
        var writes = $"'writes':[{Put("txn/a", first)},{Put("txn/b", second)},{Increment}]";

        var unmet = await Two.ExpectAsync(
            200,
            "POST /v1/transact",
            $"{{'checks':[{{'keyspace':'work','key':'txn/a','exists':true}}],{writes}}}"
        );
        Assert.Equal(
            0,
            Assert.Single(unmet.Json.GetProperty("failedChecks").EnumerateArray()).GetProperty("index").GetInt32()
        );
        var done = await Two.ExpectAsync(200, "POST /v1/transact", $"{{{writes}}}");
        Assert.Equal(1, done.Json.GetProperty("results")[2].GetProperty("value").GetInt32());
        await One.ExpectAsync(204, $"DELETE /v1/leases/{second}");
        await Two.ExpectAsync(410, "POST /v1/transact", $"{{{writes}}}");

        await One.ExpectAsync(404, "GET /v1/kv/work/txn/b");
        Assert.Equal(["work/txn/a"], await One.KeysOfAsync(first));
        Assert.Equal("1", (await One.ExpectAsync(200, "GET /v1/kv/work/txn/n")).Text);
    }

    [Fact]
    public async Task The_result_of_a_transaction_tells_nothing_of_the_rows_of_its_lease()
    {
        await One.ExpectAsync(201, "PUT /v1/kv/work/old", "1");
        var put = new KeyWrite("new"u8.ToArray(), WriteKind.Put, default, "", default, TimeToLive: null);
        var delete = put with { Key = "old"u8.ToArray(), Kind = WriteKind.Delete };
        var request = new TransactRequest
        {
            Writes =
            [
                new("work", put, Increment: null) { Lease = await One.GrantAsync() },
                new("work", delete, Increment: null),
            ],
            ReportsExisted = true,
        };

        var result = await _cluster
            .Transactions(0)
            .TransactAsync(request, GrainDbCluster.Timeout, TestContext.Current.CancellationToken);

        Assert.Equal([false, true], result.Existed);
        Assert.Equal([null, null], result.Increments);
    }

    [LongFact]
    public async Task A_full_lease_refuses_another_key_until_one_has_left_it()
    {
        const int AtOnce = 12;
        var id = await One.GrantAsync();
        var puts = Enumerable.Range(0, LeaseLimits.MaxKeys - AtOnce + 1).Select(i => Put($"full/{i}", id));
        await One.ExpectAsync(200, "POST /v1/transact", $"{{'writes':[{string.Join(',', puts)}]}}");

        var replies = await Task.WhenAll(
            Enumerable
                .Range(0, AtOnce)
                .Select(i => _cluster.Nodes[i % 3].SendAsync($"PUT /v1/kv/work/full/last{i}?lease={id}", "1"))
        );

        var refused = Assert.Single(replies, reply => reply.Status != 201);
        Assert.Contains("the limit is 1000", refused["detail"], StringComparison.Ordinal);
        await Two.ExpectAsync(200, $"PUT /v1/kv/work/full/0?lease={id}", "2");
        await Two.ExpectAsync(204, "DELETE /v1/kv/work/full/1");
        await Two.ExpectAsync(201, $"PUT /v1/kv/work/full/another?lease={id}", "1");
        Assert.Equal(LeaseLimits.MaxKeys, (await One.KeysOfAsync(id)).Length);
        await One.ExpectAsync(204, $"DELETE /v1/leases/{id}");
        Assert.DoesNotContain(
            "full/",
            (await One.ExpectAsync(200, "GET /v1/kv/work?prefix=full/&limit=10000")).Text,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Every_read_shows_the_digest_of_the_lease_until_a_put_takes_the_key_out()
    {
        const string Key = "'keyspace':'work','key':'shown'";
        var id = await One.GrantAsync();
        var digest = (await One.ExpectAsync(201, $"PUT /v1/kv/work/shown?lease={id}", "1")).LeaseDigest;
        var txn = (await Two.ExpectAsync(201, "POST /v1/txn"))["id"];
        var transact = $"{{'reads':[{{{Key}}}],'writes':[{{'put':{{'keyspace':'work','key':'other','json':1}}}}]}}";
        var once = ("Idempotency-Key", "shown");

        Assert.True(LeaseDigest.IsValid(digest));
        Assert.DoesNotContain(id[LeaseId.TimeDigits..], digest, StringComparison.Ordinal);
        Assert.Equal(digest, (await Two.ExpectAsync(200, "GET /v1/kv/work/shown")).LeaseDigest);
        Assert.Equal(digest, (await Two.ExpectAsync(200, $"GET /v1/txn/{txn}/kv/work/shown")).LeaseDigest);
        Reply[] replies =
        [
            await Two.ExpectAsync(200, "GET /v1/kv/work?prefix=shown"),
            await Two.ExpectAsync(200, "GET /v1/history/work/shown"),
            await Two.ExpectAsync(200, "POST /v1/batch", $"{{'ops':[{{'get':{{{Key}}}}}]}}"),
            await Two.ExpectAsync(200, "POST /v1/transact", transact, once),
            await One.ExpectAsync(200, "POST /v1/transact", transact, once),
        ];
        Assert.All(replies, reply =>
            Assert.Contains($"\"leaseDigest\":\"{digest}\"", reply.Text, StringComparison.Ordinal)
        );

        await One.ExpectAsync(200, "PUT /v1/kv/work/shown", "2");
        Assert.Null((await Two.ExpectAsync(200, "GET /v1/kv/work/shown")).LeaseDigest);
        await One.ExpectAsync(204, $"DELETE /v1/leases/{id}");
    }

    [Fact]
    public async Task An_operator_finds_leases_page_by_page_and_ends_one_without_learning_an_id()
    {
        string[] ids = [await One.HoldAsync("work/listed/a", "1h"), await One.HoldAsync("work/listed/b", "1h")];
        await One.ExpectAsync(201, $"PUT /v1/kv/default/listed/left?lease={ids[0]}", "1");
        await One.ExpectAsync(200, "PUT /v1/kv/default/listed/left", "2");
        var digest = (await Two.ExpectAsync(200, "GET /v1/kv/work/listed/a")).LeaseDigest;

        var listed = new List<JsonElement>();
        for (var query = "limit=1"; query is not null; )
        {
            var page = await Two.ExpectAsync(200, $"GET /v1/admin/leases?{query}");
            Assert.All(ids, id => Assert.DoesNotContain(id, page.Text, StringComparison.Ordinal));
            listed.Add(Assert.Single(page.Json.GetProperty("leases").EnumerateArray()));
            query = page.Json.TryGetProperty("cursor", out var cursor) ? $"limit=1&cursor={cursor}" : null;
        }

        Assert.Single(listed, lease => lease.ToString().Contains("listed/b", StringComparison.Ordinal));
        var first = Assert.Single(listed, lease => lease.GetProperty("digest").GetString() == digest);
        Assert.Equal("""[{"keyspace":"work","key":"listed/a"}]""", first.GetProperty("keys").ToString());
        Assert.Equal("1h", (await Two.ExpectAsync(200, $"GET /v1/admin/leases/{digest}"))["ttl"]);
        await Two.ExpectAsync(400, $"POST /v1/leases/{digest}/renew");
        var mistaken = await Two.ExpectAsync(400, $"DELETE /v1/admin/leases/{ids[0]}");
        Assert.DoesNotContain(ids[0], mistaken["detail"], StringComparison.Ordinal);

        await Two.ExpectAsync(204, $"DELETE /v1/admin/leases/{digest}");

        await One.ExpectAsync(404, "GET /v1/kv/work/listed/a");
        await One.ExpectAsync(410, $"POST /v1/leases/{ids[0]}/renew");
        await One.ExpectAsync(410, $"GET /v1/admin/leases/{digest}");
        Assert.Equal(["work/listed/b"], await One.KeysOfAsync(ids[1]));
        await One.ExpectAsync(204, $"DELETE /v1/leases/{ids[1]}");
    }

    [Fact]
    public async Task Stray_keys_rejoin_a_living_lease_while_it_has_room_and_a_later_write_is_never_touched()
    {
        var (ranges, token) = (_cluster.Service<ILeaseRanges>(0), TestContext.Current.CancellationToken);
        var (id, budget) = (await One.GrantAsync(), new TimeBudget(TimeProvider.System, Hanging.Limit));
        var (living, strays) = (LeaseRows.Of("system.leases", id), new StrayKeys(ranges, maxKeys: 2));
        ScanItem[] keys = [await PutAsync("rewritten"), await PutAsync("a"), await PutAsync("b"), await PutAsync("c")];
        ScanItem[] lost = [keys[0], await PutAsync("lost")];
        await PutAsync("rewritten");

        Assert.Null(await strays.SettleAsync(living, "work", keys, budget, token));
        Assert.Null(
            await strays.SettleAsync(living with { Keyspace = "system.leases.gone" }, "work", lost, budget, token)
        );

        Assert.Equal((2, 2), (strays.Rejoined, strays.Deleted));
        Assert.Equal(["work/stray/a", "work/stray/b"], await One.KeysOfAsync(id));
        Assert.Equal(keys[1].Version.ToString(), (await One.ExpectAsync(200, "GET /v1/kv/work/stray/a")).Version);
        await One.ExpectAsync(204, $"DELETE /v1/leases/{id}");
        var left = (await One.ExpectAsync(200, "GET /v1/kv/work?prefix=stray/")).Json.GetProperty("items");
        Assert.Equal("stray/rewritten", Assert.Single(left.EnumerateArray()).GetProperty("key").GetString());

        // Damage has left only the head of this one.
        var damaged = living with { Name = Never[..^1] + "2" };
        await ranges.WriteAsync(damaged.Keyspace, [LeaseRows.Put(damaged.Head)], null, budget, token);
        Assert.Null(await strays.SettleAsync(damaged, "work", [await PutAsync("damaged")], budget, token));
        Assert.True(
            await ranges.ReadAsync(damaged.Keyspace, damaged.Head, budget, token) is { Failure: null, Found: false }
        );
        await One.ExpectAsync(404, "GET /v1/kv/work/stray/damaged");

        async Task<ScanItem> PutAsync(string name)
        {
            var put = LeaseRows.Put(Encoding.ASCII.GetBytes($"stray/{name}"));
            return new(put.Key, (await ranges.WriteAsync("work", [put], null, budget, token)).Version, "", default);
        }
    }

    [Theory]
    [InlineData("full")]
    [InlineData("headless")]
    public async Task A_stray_key_stays_with_a_living_lease_that_is_full_of_deleted_keys_or_lacks_its_head(string state)
    {
        var (ranges, token) = (_cluster.Service<ILeaseRanges>(0), TestContext.Current.CancellationToken);
        var (id, budget) = (await One.GrantAsync(), new TimeBudget(TimeProvider.System, Hanging.Limit));
        var (lease, strays) = (LeaseRows.Of("system.leases", id), new StrayKeys(ranges, maxKeys: 2));
        await One.ExpectAsync(201, $"PUT /v1/kv/work/swept-{state}/listed?lease={id}", "1");
        if (state == "full")
        {
            await One.ExpectAsync(201, $"PUT /v1/kv/work/swept-{state}/deleted?lease={id}", "1");
            await One.ExpectAsync(204, $"DELETE /v1/kv/work/swept-{state}/deleted");
        }
        else
        {
            await ranges.WriteAsync(lease.Keyspace, [LeaseRows.Delete(lease.Head)], null, budget, token);
        }

        var put = LeaseRows.Put(Encoding.ASCII.GetBytes($"swept-{state}/stray")) with { LeaseDigest = lease.Digest };
        var version = (await ranges.WriteAsync("work", [put], null, budget, token)).Version;

        Assert.Null(await strays.SettleAsync(lease, "work", [new(put.Key, version, "", default)], budget, token));

        Assert.Equal([$"work/swept-{state}/listed", $"work/swept-{state}/stray"], await One.KeysOfAsync(id));
        await One.ExpectAsync(204, $"DELETE /v1/leases/{id}");
        await One.ExpectAsync(404, $"GET /v1/kv/work/swept-{state}/stray");
    }

    [Fact, OnlyInCi]
    public async Task A_sweep_ends_although_an_eventual_keyspace_has_taken_the_name()
    {
        var (meta, token) = (_cluster.Service<CatalogCache>(0), TestContext.Current.CancellationToken);
        await One.ExpectAsync(201, "PUT /v1/keyspaces/renamed", "{'family':'eventual'}");

        await meta.UpdateAsync(_ => SweepRow.AfterRestore("renamed", ["renamed"]), token);

        await _cluster.UntilAsync(async () => (await meta.RefreshAsync(token)).Sweeps.Count == 0);
    }

    [Fact]
    public async Task A_lease_that_does_not_answer_keeps_only_its_own_keys_from_the_sweep()
    {
        var token = TestContext.Current.CancellationToken;
        await One.ExpectAsync(201, "PUT /v1/keyspaces/swept", "{'partitions':1}");
        var blocked = DispatchProxy.Create<ILeaseRanges, BlockedLease>();
        var (real, stuck) = (_cluster.Service<ILeaseRanges>(0), new LeaseRows("system.leases", Never));
        ((BlockedLease)blocked).Ranges = real;
        ((BlockedLease)blocked).Head = stuck.Head;
        foreach (var (key, lease) in new[] { ("a", stuck), ("b", stuck with { Name = Never[..^1] + "1" }) })
        {
            var put = LeaseRows.Put(Encoding.ASCII.GetBytes(key)) with { LeaseDigest = lease.Digest };
            Assert.Null(
                (await real.WriteAsync("swept", [put], null, new(TimeProvider.System, Hanging.Limit), token)).Failure
            );
        }

        var range = _cluster.Service<CatalogCache>(0).Current!.FindActive("swept")!.Ranges[0];
        var sweep = new RangeSweep(
            range,
            new LeasedKeys(_cluster.Service<RangeRouter>(0)),
            blocked,
            TimeProvider.System
        );

        await Assert.ThrowsAsync<GrainDbException>(() => sweep.ContinueAsync(token));
        await Assert.ThrowsAsync<GrainDbException>(() => sweep.ContinueAsync(token));
        await One.ExpectAsync(200, "GET /v1/kv/swept/a");
        await One.ExpectAsync(404, "GET /v1/kv/swept/b");

        ((BlockedLease)blocked).Head = null;
        await sweep.ContinueAsync(token);
        await One.ExpectAsync(404, "GET /v1/kv/swept/a");
    }

    [Fact]
    public async Task A_lease_ends_although_the_keyspace_of_a_key_was_deleted()
    {
        var id = await One.GrantAsync();
        await One.ExpectAsync(201, "PUT /v1/keyspaces/brief", "{}");
        await One.ExpectAsync(201, $"PUT /v1/kv/brief/k?lease={id}", "1");
        await One.ExpectAsync(204, "DELETE /v1/keyspaces/brief?confirm=brief");

        Assert.Empty(await One.KeysOfAsync(id));
        await One.ExpectAsync(204, $"DELETE /v1/leases/{id}");
        Assert.False(await HasRowsAsync(id));
    }

    /// <summary>In each request, <c>@</c> stands for a lease that is alive.</summary>
    [Theory]
    [InlineData("POST /v1/leases", "{'ttl':'1999ms'}", "from 2s to 1h")]
    [InlineData("POST /v1/leases", "{'ttl':'61m'}", "from 2s to 1h")]
    [InlineData("POST /v1/leases", "{}", "needs a ttl")]
    [InlineData("POST /v1/leases", "{'ttl':'5s','id':'mine'}", "$.id")]
    [InlineData("POST /v1/leases", "{'ttl':'5s','key':'k'}", "names no keyspace")]
    [InlineData("POST /v1/leases", "{'ttl':'5s','keyspace':'work'}", "key and key64")]
    [InlineData("POST /v1/leases", "{'ttl':'5s','keyspace':'absent','key':'k'}", "absent")]
    [InlineData("POST /v1/leases", "{'ttl':'5s','keyspace':'cache','key':'k'}", "strong keyspaces")]
    [InlineData("POST /v1/leases/@/renew?keyspace=work&key=k", null, "'version' is missing")]
    [InlineData("POST /v1/leases/@/renew?keyspace=work&key=k&version=1", null, "16 hex digits")]
    [InlineData("POST /v1/leases/mine/renew", null, "32 hex digits")]
    [InlineData("PUT /v1/kv/work/bad?lease=", "1", "id of a lease")]
    [InlineData("PUT /v1/kv/work/bad?lease=@&ttl=5s", "1", "exclude each other")]
    [InlineData("PUT /v1/kv/work/bad?lease=@&ttl=keep", "1", "exclude each other")]
    [InlineData("PUT /v1/kv/work/bad?lease=@&consistency=all", "1", "consistency")]
    [InlineData("PUT /v1/kv/cache/bad?lease=@", "1", "strong keyspaces")]
    [InlineData("PUT /v1/kv/absent/bad?lease=@", "1", "absent")]
    [InlineData("DELETE /v1/kv/work/bad?lease=@", null, "not known")]
    [InlineData(
        "POST /v1/transact",
        "{'writes':[{'put':{'keyspace':'work','key':'bad','json':1,'lease':'@','ttl':'5s'}}]}",
        "$.writes[0]"
    )]
    [InlineData(
        "POST /v1/transact",
        "{'writes':[{'put':{'keyspace':'cache','key':'bad','json':1,'lease':'@'}}]}",
        "eventual"
    )]
    public async Task Bad_input_is_refused_with_its_reason_and_stores_nothing(string line, string? json, string reason)
    {
        var id = await One.GrantAsync();

        var reply = await One.SendAsync(
            line.Replace("@", id, StringComparison.Ordinal),
            json?.Replace("@", id, StringComparison.Ordinal)
        );

        Assert.InRange(reply.Status, 400, 499);
        Assert.Contains(reason, reply["detail"], StringComparison.Ordinal);
        await One.ExpectAsync(404, "GET /v1/kv/work/bad");
        Assert.Empty(await One.KeysOfAsync(id));
    }

    [Fact]
    public async Task A_lease_gives_no_right_to_write_system_keyspaces()
    {
        var put = new KeyWrite("k"u8.ToArray(), WriteKind.Put, default, "", default, TimeToLive: null);
        var leased = new TransactWrite("work", put, Increment: null) { Lease = await One.GrantAsync() };
        var request = new TransactRequest { Writes = [leased, new("system.sagas", put, Increment: null)] };
        var token = TestContext.Current.CancellationToken;

        var transaction = await _cluster.Transactions(0).TransactAsync(request, GrainDbCluster.Timeout, token);
        var single = await _cluster
            .Service<ILeaseStore>(0)
            .PutAsync(leased.Lease, "system.sagas", put, null, GrainDbCluster.Timeout, token);

        Assert.Equal(ErrorCode.Forbidden, transaction.Failure?.Code);
        Assert.Equal(ErrorCode.Forbidden, single.Failure?.Code);
    }

    private static string Put(string key, string lease) =>
        $"{{'put':{{'keyspace':'work','key':'{key}','json':1,'lease':'{lease}'}}}}";

    private async Task<bool> HasRowsAsync(string id)
    {
        var rows = await One.ExpectAsync(200, "GET /v1/kv/system.leases?keysOnly=true&limit=10000");
        return rows.Text.Contains(LeaseRows.Of("system.leases", id).Name, StringComparison.Ordinal);
    }
}
