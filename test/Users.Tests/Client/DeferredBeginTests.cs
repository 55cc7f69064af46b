using System.Net;
using System.Text.Json.Nodes;
using GrainDb.Client.Http;

namespace GrainDb.Client.Tests;

/// <summary>Over HTTP a transaction begins with its first call, once all nodes are known to allow it.</summary>
public sealed class DeferredBeginTests(ClusterFixture fixture) : IAsyncLifetime
{
    private readonly WatchedHandler _handler = new();
    private readonly string _key = $"deferred{Guid.NewGuid():N}";
    private GrainDbClient _client = null!;
    private int _runs;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private Keyspace<Blob> Keys => _client.Keyspace("default");

    private string Requests =>
        string.Join(' ', _handler.Seen.Select(uri => uri.Segments.Contains("kv/") ? "key" : uri.Segments[^1]));

    public async ValueTask InitializeAsync()
    {
        _client = new(new Transport(ClusterFixture.OptionsFor(fixture.Cluster), _handler, TimeProvider.System));
        await RunAsync(_ => Task.CompletedTask);
        Assert.Equal("txn commit", Requests);
        Reset();
    }

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        return default;
    }

    [Fact]
    public async Task Two_gets_and_two_puts_take_three_requests_also_right_after_the_own_writes()
    {
        await Keys.PutAsync(_key, "", null, Ending);
        Reset();

        for (var i = 0; i < 20; i++)
            await RunAsync(async txn =>
            {
                var (had, has) = (await txn.GetAsync(Keys, _key, Ending), await txn.GetAsync(Keys, $"{_key}2", Ending));
                await txn.PutAsync(Keys, _key, had!.Value.Text + "a", null, Ending);
                await txn.PutAsync(Keys, $"{_key}2", has?.Value.Text + "b", null, Ending);
            });

        Assert.Equal(string.Join(' ', Enumerable.Repeat("txn key commit", 20)), Requests);
        Assert.Equal(new string('a', 20), await ValueAsync());
    }

    [Theory]
    [InlineData("missing", "txn commit")]
    [InlineData("plain", "txn commit")]
    [InlineData("expiring", "txn commit")]
    [InlineData("leased", "txn commit")]
    [InlineData("large", "txn key commit")]
    public async Task The_first_get_returns_what_a_plain_get_does(string kind, string requests)
    {
        await using var lease =
            kind == "leased" ? await fixture.Client.GrantLeaseAsync(TimeSpan.FromHours(1), Ending) : null;
        var keys = fixture.Client.Keyspace("default");
        var value = new Blob(kind == "large" ? new byte[20_000] : [0xff, 0], "image/png");
        if (kind != "missing")
            await (lease is null ? keys : keys.With(lease)).PutAsync(
                _key,
                value,
                kind == "expiring" ? TimeSpan.FromHours(1) : null,
                Ending
            );

        var read = await _client.TransactAsync(txn => txn.GetAsync(Keys, _key, Ending), null, Ending);

        Assert.Equal(requests, Requests);
        Assert.Equal(await keys.GetAsync(_key, Ending), read);
    }

    [Theory]
    [InlineData("own client", "put")]
    [InlineData("own client", "get of the key")]
    [InlineData("second client", "get of another key")]
    [InlineData("second client", "large put")]
    [InlineData("silo", "put")]
    [InlineData("silo", "scan")]
    public async Task A_change_after_a_read_outside_the_transaction_is_not_lost(string reader, string firstCall)
    {
        await Keys.PutAsync(_key, "a", null, Ending);
        var outside = reader switch
        {
            "own client" => _client,
            "second client" => fixture.Client,
            _ => fixture.InNode,
        };

        await RunAsync(async txn =>
        {
            var text = (await outside.Keyspace("default").GetAsync(_key, Ending))!.Value.Text;
            if (_runs == 1)
                await Outside.RunAsync(() => Keys.PutAsync(_key, "ab", null, Ending));
            if (firstCall.StartsWith("get", StringComparison.Ordinal))
                await txn.GetAsync(Keys, firstCall == "get of the key" ? _key : $"{_key}2", Ending);
            if (firstCall == "scan")
                await txn.ScanAsync(Keys, KeyRange.Prefix($"{_key}/")).AnyAsync(Ending);
            await txn.PutAsync(Keys, _key, $"{text}c".PadRight(firstCall == "large put" ? 5000 : 0), null, Ending);
        });

        Assert.Equal("abc", (await ValueAsync())!.TrimEnd());
    }

    [Fact]
    public async Task The_commit_validates_a_first_get_that_found_nothing()
    {
        await RunAsync(async txn =>
        {
            var found = await txn.GetAsync(Keys, $"{_key}2", Ending);
            if (found is null)
                await Outside.RunAsync(() => Keys.PutAsync($"{_key}2", "there", null, Ending));
            await txn.PutAsync(Keys, _key, found?.Value.Text ?? "absent", null, Ending);
        });

        Assert.Equal("there", await ValueAsync());
    }

    [Fact]
    public async Task An_own_write_hides_the_first_value()
    {
        await RunAsync(async txn =>
        {
            Assert.Null(await txn.GetAsync(Keys, _key, Ending));
            await txn.PutAsync(Keys, _key, "own", null, Ending);
            Assert.Equal("own", (await txn.GetAsync(Keys, _key, Ending))?.Value.Text);
        });
    }

    [Fact]
    public async Task Concurrent_first_calls_share_a_begin_that_the_first_of_them_cannot_cancel()
    {
        var mayBegin = new TaskCompletionSource();
        _handler.Around = async (_, send) =>
        {
            await mayBegin.Task;
            return await send();
        };

        await RunAsync(async txn =>
        {
            using var impatient = new CancellationTokenSource();
            var cancelled = txn.GetAsync(Keys, $"{_key}2", impatient.Token);
            var put = txn.PutAsync(Keys, _key, "v", null, Ending);
            await impatient.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
            mayBegin.SetResult();
            await put;
        });

        Assert.Equal(("txn commit", "v"), (Requests, await ValueAsync()));
    }

    [Theory]
    [InlineData("missing", 1, "keyspace_not_found")]
    [InlineData("cache", 1, "unsupported_for_family")]
    [InlineData("default", 5000, "key_too_large")]
    public async Task A_first_get_can_fail_and_be_caught(string keyspace, int keyBytes, string code)
    {
        await RunAsync(async txn =>
        {
            var failed = await Assert.ThrowsAsync<GrainDbException>(() =>
                txn.GetAsync(_client.Keyspace(keyspace), new string('k', keyBytes), Ending)
            );
            await txn.PutAsync(Keys, _key, failed.Code, null, Ending);
        });

        Assert.Equal(code, await ValueAsync());
    }

    [Fact]
    public async Task A_failed_begin_fails_the_attempt_although_the_delegate_catches_it()
    {
        _handler.Around = (_, _) => Task.FromResult(Refusal(HttpStatusCode.Forbidden, "forbidden"));

        var failed = await Assert.ThrowsAsync<GrainDbException>(() =>
            RunAsync(async txn =>
            {
                await Assert.ThrowsAsync<GrainDbException>(() => txn.GetAsync(Keys, _key, Ending));
                await Assert.ThrowsAsync<GrainDbException>(() => txn.GetAsync(Keys, _key, Ending));
            })
        );

        Assert.Equal(("forbidden", Outcome.NotApplied, "txn"), (failed.Code, failed.Outcome, Requests));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_snapshot_can_be_asked_for_on_a_scheduler_with_one_thread(bool afterGet)
    {
        var written = await Keys.PutAsync(_key, "v", null, Ending);
        Reset();
        var scheduler = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;

        var snapshot = await Task
            .Factory.StartNew(
                () =>
                    _client.TransactAsync(
                        async txn =>
                        {
                            var get = afterGet ? txn.GetAsync(Keys, _key, Ending) : Task.CompletedTask;
                            var timestamp = txn.ReadTimestamp;
                            await get;
                            return timestamp;
                        },
                        null,
                        Ending
                    ),
                Ending,
                TaskCreationOptions.None,
                scheduler
            )
            .Unwrap()
            .WaitAsync(Hanging.Limit, Ending);

        Assert.Equal("txn commit", Requests);
        Assert.True(string.CompareOrdinal(snapshot, written) >= 0);
    }

    [Fact]
    public async Task A_delegate_without_calls_needs_no_request_unless_it_only_reads()
    {
        await RunAsync(_ => Task.CompletedTask);
        await Assert.ThrowsAsync<FormatException>(() => RunAsync(_ => throw new FormatException()));
        Assert.Equal("", Requests);

        await _client.TransactAsync(_ => Task.CompletedTask, new() { IsReadOnly = true }, Ending);
        Assert.Equal("txn commit", Requests);
    }

    /// <summary>A node of 0.7.0 refuses a begin with a read, and does not announce it in any other.</summary>
    [Theory]
    [InlineData(false, "txn txn key commit")]
    [InlineData(true, "txn rollback txn key commit")]
    public async Task An_attempt_that_meets_an_old_node_runs_again_and_begins_first(bool putsFirst, string requests)
    {
        _handler.Around = async (request, send) =>
        {
            var body = request.Content is { } content ? await content.ReadAsStringAsync(Ending) : "";
            if (
                body.Contains("\"read\"", StringComparison.Ordinal)
                || body.Contains("unchangedSince", StringComparison.Ordinal)
            )
                return Refusal(HttpStatusCode.BadRequest, "invalid_request");
            var answer = await send();
            if (answer.StatusCode == HttpStatusCode.Created)
            {
                var open = JsonNode.Parse(await answer.Content.ReadAsStringAsync(Ending))!.AsObject();
                Assert.True(open.Remove("takesRead"));
                answer.Content = new StringContent(open.ToJsonString(), null, "application/json");
            }

            return answer;
        };

        await RunAsync(async txn =>
        {
            if (putsFirst)
                await txn.PutAsync(Keys, $"{_key}2", "v", null, Ending);
            await txn.GetAsync(Keys, _key, Ending);
            await txn.PutAsync(Keys, _key, "v", null, Ending);
        });

        Assert.Equal((requests, 2, "v"), (Requests, _runs, await ValueAsync()));
    }

    [Theory]
    [InlineData(false, HttpStatusCode.OK)]
    [InlineData(true, HttpStatusCode.Conflict)]
    public async Task Plain_http_reads_with_the_begin_and_commits_through_another_node(
        bool isChanged,
        HttpStatusCode status
    )
    {
        var since = await Keys.PutAsync(_key, "a", null, Ending);
        var version = isChanged ? await Keys.PutAsync(_key, "a", null, Ending) : since;

        var open = JsonNode.Parse(
            await fixture.PostAsync("/v1/txn", $$$"""{"read":{"keyspace":"default","key":"{{{_key}}}"}}""")
        )!;
        Assert.Equal(
            (true, version, "YQ"),
            ((bool)open["read"]!["found"]!, (string?)open["read"]!["version"], (string?)open["read"]!["value64"])
        );
        Assert.Equal(HttpStatusCode.BadRequest, await CommitAsync("yesterday"));
        Assert.Equal(status, await CommitAsync(since));
        Assert.Equal(isChanged ? "a" : "b", await ValueAsync());

        async Task<HttpStatusCode> CommitAsync(string unchangedSince)
        {
            var put = new
            {
                keyspace = "default",
                key = _key,
                value = "b",
            };
            var body = new { unchangedSince, writes = new[] { new { put } } };
            using var answer = await fixture
                .Cluster.Nodes[1]
                .Http.PostAsJsonAsync($"/v1/txn/{open["id"]}/commit", body, Ending);
            return answer.StatusCode;
        }
    }

    private static HttpResponseMessage Refusal(HttpStatusCode status, string code) =>
        new(status)
        {
            Content = new StringContent(
                $$"""{"code":"{{code}}","outcome":"notApplied","detail":"No."}""",
                null,
                "application/problem+json"
            ),
        };

    private Task RunAsync(Func<Transaction, Task> work) =>
        _client.TransactAsync(
            txn =>
            {
                _runs++;
                return work(txn);
            },
            null,
            Ending
        );

    private void Reset()
    {
        _handler.Seen.Clear();
        _runs = 0;
    }

    private async Task<string?> ValueAsync() =>
        (await fixture.Client.Keyspace("default").GetAsync(_key, Ending))?.Value.Text;
}
