using System.Net;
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

    [Theory]
    [InlineData("soon")]
    [InlineData("0000000000000000")]
    [InlineData("2020-01-01T00:00:00")]
    public async Task A_header_that_is_no_time_is_refused(string text) =>
        Assert.Equal("invalid_request", CodeOf(await SendAsync("PUT", "kv/default/timed/no", "", (Header, text))).Code);

    [Fact]
    public async Task A_repeated_eventual_write_has_an_unknown_outcome_after_its_keyspace_was_deleted()
    {
        const string Name = "replaced";
        (string, string)[] repeated = [("Idempotency-Key", Name), ("GrainDb-Earlier-Unanswered", "true")];
        var batch = $$"""{"ops":[{{Put.Replace("KEYSPACE", Name, StringComparison.Ordinal)}}]}""";
        await fixture.CreateAsync($"/v1/keyspaces/{Name}", """{"family":"eventual","partitions":1}""");
        await fixture.Client.DeleteKeyspaceAsync(Name, Ending);

        await RepeatAsync();
        Assert.Equal("keyspace_not_found", CodeOf(await SendAsync("PUT", "kv/unheard/key", "", repeated)).Code);
        await fixture.CreateAsync($"/v1/keyspaces/{Name}", """{"family":"eventual","partitions":1}""");
        await RepeatAsync();

        async Task RepeatAsync()
        {
            Assert.Equal(("outcome_unknown", "unknown"), CodeOf(await SendAsync("PUT", $"kv/{Name}/k", "", repeated)));
            Assert.Equal(("outcome_unknown", "unknown"), CodeOf(await SendAsync("POST", "batch", batch, repeated)));
        }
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
