using System.Buffers.Binary;
using System.Buffers.Text;
using System.Net;
using System.Numerics;
using System.Text;
using System.Text.Json;
using GrainDb.Client.Http;

namespace GrainDb.Client.Tests;

/// <summary>The header <c>GrainDb-Not-After</c> on real nodes, and repetitions whose keyspace was deleted.</summary>
public sealed class AttemptTimeTests(ClusterFixture fixture)
{
    private const string Header = "GrainDb-Not-After";
    private const string Past = "2020-01-01T00:00:00Z";
    private const string Put = """{"put":{"keyspace":"KEYSPACE","key":"timed/never","value":"late"}}""";

    private const string Definition =
        """{"steps":[{"name":"reserve","service":"inventory","action":"reserve","compensation":"release"}]}""";

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public async Task A_client_whose_clock_is_an_hour_off_writes_after_one_refusal(int hours)
    {
        var key = $"timed/{hours}";
        Func<GrainDbClient, Task>[] writes =
        [
            client => client.Keyspace("default").PutAsync(key, "value", cancellationToken: Ending),
            client => client.EventualKeyspace("carts").PutAsync(key, "value", null, null, Ending),
            client => client.Counters("hits").IncrementAsync(key, cancellationToken: Ending),
            client => client.TransactAsync(new TransactionRequest().Put(client.Keyspace("default"), key, "v"), Ending),
        ];
        foreach (var write in writes)
        {
            var refusals = 0;
            var network = new WatchedHandler
            {
                Around = async (_, send) =>
                {
                    var response = await send();
                    refusals += response.StatusCode == HttpStatusCode.Conflict ? 1 : 0;
                    return response;
                },
            };
            var time = new WrongClock(TimeSpan.FromHours(hours));
            using var client = new GrainDbClient(
                new Transport(ClusterFixture.OptionsFor(fixture.Cluster), network, time)
            );

            await write(client);
            await write(client);

            Assert.Equal(1, refusals);
        }

        Assert.Equal(2, await fixture.Client.Counters("hits").GetAsync(key, Ending));
    }

    [Fact]
    public async Task Calls_that_share_a_request_have_their_times_too()
    {
        var refused = 0;
        var bundled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var network = new WatchedHandler
        {
            Around = async (request, send) =>
            {
                // Single calls wait, so that the others pile up and are bundled.
                if (request.RequestUri!.AbsolutePath != "/v1/bundle")
                    await bundled.Task;
                var response = await send();
                if (request.RequestUri.AbsolutePath == "/v1/bundle")
                {
                    var answers = await response.Content.ReadAsByteArrayAsync(Ending);
                    Interlocked.Add(ref refused, answers.AsSpan().Count("untimely_attempt"u8));
                    bundled.TrySetResult();
                }

                return response;
            },
        };
        var time = new WrongClock(TimeSpan.FromHours(-1));
        using var client = new GrainDbClient(new Transport(ClusterFixture.OptionsFor(fixture.Cluster), network, time));
        var keys = client.Keyspace("default");

        await Task.WhenAll(
            Enumerable.Range(0, 16).Select(each => keys.PutAsync($"timed/bundle/{each}", "", cancellationToken: Ending))
        );

        Assert.NotEqual(0, refused);
        Assert.Equal(16, await keys.CountAsync(KeyRange.Prefix("timed/bundle/"), Ending));
    }

    [Theory]
    [InlineData("PUT", "kv/default/timed/never", "late", false)]
    [InlineData("DELETE", "kv/default/timed/never", "", false)]
    [InlineData("PUT", "kv/carts/timed/never", "late", false)]
    [InlineData("DELETE", "kv/carts/timed/never", "", false)]
    [InlineData("POST", "crdt/tags/timed/never", """{"add":["late"]}""", false)]
    [InlineData("POST", "batch", "default", false)]
    [InlineData("POST", "batch", "carts", false)]
    [InlineData("POST", "transact", "default", true)]
    [InlineData("POST", "delete/default?prefix=timed/never", "", true)]
    [InlineData("POST", "leases", """{"ttl":"10s"}""", true)]
    [InlineData("PUT", "keyspaces/never", "{}", true)]
    [InlineData("PUT", "inventory/never", """{"available":1,"price":"1"}""", true)]
    [InlineData("POST", "admin/backups", "{}", true)]
    [InlineData("PUT", "saga-definitions/never/1", Definition, true)]
    public async Task Each_route_refuses_a_late_attempt(string method, string path, string body, bool needsKey)
    {
        var put = Put.Replace("KEYSPACE", body, StringComparison.Ordinal);
        body = path switch
        {
            "batch" => $$"""{"ops":[{{put}}]}""",
            "transact" => $$"""{"writes":[{{put}}]}""",
            _ => body,
        };

        var withKey = await SendAsync(method, path, body, (Header, Past), ("Idempotency-Key", $"{Guid.NewGuid()}"));
        var without = await SendAsync(method, path, body, (Header, Past));

        Assert.Equal(("untimely_attempt", "notApplied"), CodeOf(withKey));
        Assert.True(withKey.GetProperty("now").GetDateTimeOffset().Year > 2020);
        Assert.Equal((needsKey ? "invalid_request" : "untimely_attempt", "notApplied"), CodeOf(without));
    }

    [Fact]
    public async Task A_late_put_with_a_lease_is_refused()
    {
        var lease = JsonElement.Parse(await fixture.PostAsync("/v1/leases", """{"ttl":"60s"}""")).GetProperty("id");

        await Each_route_refuses_a_late_attempt("PUT", $"kv/default/timed/never?lease={lease}", "late", needsKey: true);
    }

    [Fact]
    public async Task A_late_action_on_a_saga_is_refused()
    {
        await fixture.CreateAsync("/v1/inventory/timed", """{"available":1,"price":"1"}""");
        await fixture.PostAsync(
            "/v1/sagas",
            """{"definition":"sale","id":"timed","input":{"lines":[{"sku":"timed","quantity":1}]}}"""
        );

        await Each_route_refuses_a_late_attempt("POST", "sagas/timed/pause", "{}", needsKey: true);
    }

    [Fact]
    public Task A_late_resolution_of_a_conflict_is_refused() =>
        Each_route_refuses_a_late_attempt("POST", ResolutionIn("carts"), """{"delete":true}""", needsKey: true);

    [Fact, OnlyInCi]
    public async Task A_late_attempt_neither_creates_nor_deletes_an_index()
    {
        const string Index = "keyspaces/timed-index/indexes/kept";
        const string Body = """{"fields":[{"path":"$.name"}]}""";
        await fixture.CreateAsync("/v1/keyspaces/timed-index", "{}");

        Assert.Equal(("untimely_attempt", "notApplied"), CodeOf(await SendAsync("PUT", Index, Body, (Header, Past))));
        Assert.Equal("index_not_found", CodeOf(await SendAsync("GET", Index, "")).Code);
        await fixture.CreateAsync($"/v1/{Index}", Body);
        Assert.Equal(("untimely_attempt", "notApplied"), CodeOf(await SendAsync("DELETE", Index, "", (Header, Past))));
        Assert.Equal("kept", (await SendAsync("GET", Index, "")).GetProperty("name").GetString());
    }

    [Theory]
    [InlineData("soon")]
    [InlineData("0000000000000000")]
    [InlineData("2020-01-01T00:00:00")]
    public async Task A_header_that_is_no_time_is_refused(string text) =>
        Assert.Equal("invalid_request", CodeOf(await SendAsync("PUT", "kv/default/timed/no", "", (Header, text))).Code);

    [Fact]
    public async Task A_repeated_write_has_an_unknown_outcome_after_its_keyspace_was_deleted()
    {
        const string Name = "replaced";
        (string, string)[] repeated = [("Idempotency-Key", Name), ("GrainDb-Earlier-Unanswered", "true")];
        var batch = $$"""{"ops":[{{Put.Replace("KEYSPACE", Name, StringComparison.Ordinal)}}]}""";
        await fixture.CreateAsync($"/v1/keyspaces/{Name}", """{"family":"eventual","partitions":1}""");
        await fixture.Client.DeleteKeyspaceAsync(Name, Ending);

        await RepeatAsync();
        IsUndecidable(await SendAsync("POST", $"delete/{Name}?prefix=k", "", repeated));
        Assert.Equal("keyspace_not_found", CodeOf(await SendAsync("PUT", "kv/unheard/key", "", repeated)).Code);
        await fixture.CreateAsync($"/v1/keyspaces/{Name}", """{"family":"eventual","partitions":1}""");
        await RepeatAsync();

        async Task RepeatAsync()
        {
            IsUndecidable(await SendAsync("PUT", $"kv/{Name}/k", "", repeated));
            IsUndecidable(await SendAsync("POST", "batch", batch, repeated));
            IsUndecidable(await SendAsync("POST", ResolutionIn(Name), """{"delete":true}""", repeated));
        }

        static void IsUndecidable(JsonElement problem)
        {
            Assert.Equal(("outcome_unknown", "unknown"), CodeOf(problem));
            Assert.True(problem.GetProperty("undecidable").GetBoolean());
        }
    }

    /// <summary>The path that resolves a conflict of the key <c>k</c>, whose time and winner are zero.</summary>
    private static string ResolutionIn(string keyspace)
    {
        byte[] id = [1, .. new byte[32], (byte)keyspace.Length, .. Encoding.UTF8.GetBytes($"{keyspace}k")];
        var checksum = new byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(checksum, ~id.Aggregate(uint.MaxValue, BitOperations.Crc32C));
        return $"conflicts/{Base64Url.EncodeToString([.. id, .. checksum])}/resolve";
    }

    private static (string? Code, string? Outcome) CodeOf(JsonElement problem) =>
        (problem.GetProperty("code").GetString(), problem.GetProperty("outcome").GetString());

    /// <summary>Returns the problem document; of a batch, that of its only operation.</summary>
    private async Task<JsonElement> SendAsync(
        string method,
        string path,
        string body,
        params (string Name, string Value)[] headers
    )
    {
        using var request = new HttpRequestMessage(new(method), $"/v1/{path}");
        request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        foreach (var (name, value) in headers)
            request.Headers.Add(name, value);
        using var response = await fixture.Cluster.Nodes[0].Http.SendAsync(request, Ending);
        var answer = JsonElement.Parse(await response.Content.ReadAsStringAsync(Ending));
        return answer.TryGetProperty("results", out var results) ? results[0] : answer;
    }

    private sealed class WrongClock(TimeSpan offset) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + offset;
    }
}
