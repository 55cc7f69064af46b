using System.Net;
using System.Text;
using GrainDb.Client.Core;
using GrainDb.Client.Http;
using GrainDb.Client.Remote;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

/// <summary>
/// What the client does after each kind of failure, with servers that follow a script and time that passes only in
/// pauses.
/// </summary>
public sealed class TransportTests : IDisposable
{
    private readonly FakeTimeProvider _time = new();
    private readonly Script _script = new();
    private readonly GrainDbClient _client;

    /// <summary>How long the machine stands still in each pause.</summary>
    private TimeSpan _standstill;

    public TransportTests() =>
        _client = new(
            new Transport(
                new GrainDbClientOptions { Endpoints = ["http://one", "http://two"], PreferNearest = false },
                _script,
                _time
            )
            {
                Delay = (pause, _) =>
                {
                    _time.Advance(pause + _standstill);
                    return Task.CompletedTask;
                },
            }
        );

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task A_write_without_an_answer_is_sent_again_elsewhere_as_the_same_request()
    {
        _script.Then(Break).Then(Store);

        Assert.Equal("v1", await PutAsync());

        Assert.Equal(["one", "two"], _script.Seen.Select(request => request.Host));
        Assert.Single(_script.Seen.Select(request => (request.Body, request.IdempotencyKey)).Distinct());
        Assert.NotNull(_script.Seen[0].IdempotencyKey);
    }

    [Fact]
    public async Task A_drawn_key_is_brief_until_an_attempt_is_unanswered_and_a_given_key_never_is()
    {
        _script
            .Then(Break)
            .Then(Store)
            .Then(() => Problem(HttpStatusCode.BadRequest, "invalid_request", "notApplied", isRetryable: false));

        await PutAsync();
        await FailAsync(() => _client.Counters("hits").IncrementAsync("n", 1, "mine", Ending));

        Assert.Equal(["15000ms", null, null], _script.Lifetimes);
    }

    [Fact]
    public async Task An_attempt_may_begin_until_its_timeout_by_the_time_of_the_last_commit()
    {
        var (wall, database) = (_time.GetUtcNow(), _time.GetUtcNow().AddSeconds(-30));
        _script.Then(() => StoreAt(database)).Then(() => StoreAt(database.AddHours(-1), isReplay: true)).Then(Store);

        await PutAsync();
        _time.Advance(TimeSpan.FromSeconds(2));
        await PutAsync();
        await PutAsync();

        Assert.Equal([wall.AddSeconds(5), database.AddSeconds(7), database.AddSeconds(7)], _script.NotAfter);

        static HttpResponseMessage? StoreAt(DateTimeOffset commit, bool isReplay = false)
        {
            var answer = Store()!;
            answer.Headers.Add("GrainDb-Commit-Timestamp", $"{commit.ToUnixTimeMilliseconds() << 16:x16}");
            if (isReplay)
                answer.Headers.Add("GrainDb-Idempotent-Replay", "true");
            return answer;
        }
    }

    [Theory]
    [InlineData(1, "index_not_ready")]
    [InlineData(2, "no_answer")]
    public void A_short_attempt_without_an_answer_does_not_hide_that_the_index_is_not_ready(int seconds, string code)
    {
        var notReady = new Failure("index_not_ready", Outcome.NotApplied, "");

        Assert.Equal(
            code,
            RetryRules.ReasonAfter(Failure.Unanswered(""), TimeSpan.FromSeconds(seconds), notReady).Code
        );
    }

    [Fact]
    public async Task An_untimely_last_attempt_does_not_hide_why_the_others_failed()
    {
        _script
            .Then(() => Problem(HttpStatusCode.ServiceUnavailable, "unavailable", "notApplied", isRetryable: true))
            .Always(() => Problem(HttpStatusCode.Conflict, "untimely_attempt", "notApplied", isRetryable: false));

        Assert.Equal(("unavailable", Outcome.NotApplied), await FailAsync(PutAsync));
    }

    [Theory]
    [InlineData(null, "us", true, "two")]
    [InlineData("eu", "eu", false, "two")]
    [InlineData("eu", "us", false, "one")]
    [InlineData(null, "us", false, "one")]
    [InlineData(null, null, null, "one")]
    [InlineData(null, "us", null, "one")] // nodes before 0.6.0 do not say where the replicas are
    [InlineData("eu", "us", null, "one")]
    public async Task An_increment_without_an_answer_goes_elsewhere_only_if_it_reaches_the_same_region(
        string? first,
        string? second,
        bool? oneRegion,
        string host
    )
    {
        _script.Then(Break).Then(() => Layout(first, oneRegion)).Then(() => Layout(second, oneRegion)).Then(Store);

        await _client.Counters("hits").IncrementAsync("n", cancellationToken: Ending);

        Assert.Equal(["one", "one", "two", host], _script.Seen.Select(request => request.Host));
    }

    [Fact]
    public async Task An_endpoint_that_hangs_does_not_delay_the_repetition_of_an_increment()
    {
        _script.Then(Break).Then(() => null).Then(() => Layout("eu", oneRegion: true)).Then(Store);

        await _client.Counters("hits").IncrementAsync("n", cancellationToken: Ending).WaitAsync(Hanging.Limit, Ending);

        Assert.Equal("two", _script.Seen[^1].Host);
    }

    [Fact]
    public void Calls_that_fail_together_share_their_questions_about_regions()
    {
        var asked = 0;
        var layouts = new LayoutReader(new Endpoints(["http://one", "http://two"], _time), AskAsync, _time);

        _ = layouts.ReadFromAll("hits");
        _ = layouts.ReadFromAll("hits");
        Assert.Equal(2, asked);
        _time.Advance(LayoutReader.SharedFor);
        _ = layouts.ReadFromAll("hits");
        Assert.Equal(4, asked);

        Task<Answer?> AskAsync(Endpoints.Endpoint endpoint, string path)
        {
            asked++;
            return Task.FromResult<Answer?>(null);
        }
    }

    [Fact]
    public async Task An_undecidable_outcome_ends_the_call_and_leaves_the_endpoint_in_use()
    {
        const string Body = """{"code":"outcome_unknown","outcome":"unknown","undecidable":true}""";
        using var problem = new StringContent(Body, Encoding.UTF8, "application/problem+json");
        _script.Then(() => new(HttpStatusCode.GatewayTimeout) { Content = problem }).Then(Store);

        Assert.Equal(("outcome_unknown", Outcome.Unknown), await FailAsync(PutAsync));
        await PutAsync();

        Assert.Equal(["one", "one"], _script.Seen.Select(request => request.Host));
    }

    [Fact]
    public void An_increment_may_be_repeated_at_the_other_nodes_of_its_region()
    {
        var endpoints = new Endpoints(["http://eu1", "http://us1", "http://unknown", "http://eu2"], _time);
        foreach (var endpoint in endpoints.All.Where(each => each.Address != "http://unknown"))
            endpoints.Identify(endpoint, endpoint.Address, region: endpoint.Address[^3..^1]);
        endpoints.Failed(endpoints.All[0]);

        Assert.Same(endpoints.All[3], endpoints.Choose(route: new(endpoints.All[0], "hits")));
        Assert.Same(endpoints.All[2], endpoints.Choose(route: new(endpoints.All[2], "hits")));
    }

    [Fact]
    public void An_increment_stays_at_a_removed_endpoint_until_another_one_is_known_to_be_in_its_region()
    {
        var endpoints = new Endpoints(["http://eu1", "http://eu2"], _time);
        var (removed, other) = (endpoints.All[0], endpoints.All[1]);
        var route = new IncrementRoute(removed, "hits");
        endpoints.Identify(removed, "eu1", "eu");
        endpoints.Failed(removed);
        endpoints.Replace([other]);

        Assert.Same(removed, endpoints.Choose(route: route));
        endpoints.Identify(other, "eu2", "eu");
        Assert.Same(other, endpoints.Choose(route: route));
    }

    [Fact]
    public async Task A_request_that_took_effect_is_not_called_unknown_after_a_lost_answer()
    {
        const string Code = "idempotency_answer_dropped";
        _script
            .Then(Break)
            .Then(() => Problem(HttpStatusCode.InsufficientStorage, Code, "applied", isRetryable: false));

        Assert.Equal((Code, Outcome.Applied), await FailAsync(PutAsync));
    }

    [Fact]
    public async Task Each_write_has_a_key_of_its_own()
    {
        _script.Then(Store).Then(Store);

        await PutAsync();
        await PutAsync();

        Assert.Equal(2, _script.Seen.Select(request => request.IdempotencyKey).Distinct().Count());
    }

    [Fact]
    public async Task A_failed_handshake_is_told_with_its_cause()
    {
        _script.Always(() =>
            throw new HttpRequestException(
                HttpRequestError.SecureConnectionError,
                "No TLS, see inner exception.",
                new IOException("Wrong frame.")
            )
        );

        var failure = await Assert.ThrowsAsync<GrainDbException>(PutAsync);

        Assert.Contains("cannot be reached: No TLS: Wrong frame.", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_refusal_is_not_repeated()
    {
        _script.Then(() => Problem(HttpStatusCode.BadRequest, "invalid_request", "notApplied", isRetryable: false));

        Assert.Equal(("invalid_request", Outcome.NotApplied), await FailAsync(PutAsync));
        Assert.Single(_script.Seen);
    }

    [Fact]
    public async Task When_no_endpoint_is_ready_the_client_waits_as_long_as_they_ask()
    {
        var began = _time.GetUtcNow();
        _script.Then(Unavailable).Then(Unavailable).Then(Store);

        await PutAsync();

        Assert.InRange(_time.GetUtcNow() - began, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1.1));
    }

    [Fact]
    public async Task An_outcome_stays_unknown_although_the_last_endpoint_did_nothing()
    {
        _script.Then(Break).Always(Unavailable);

        Assert.Equal(("unavailable", Outcome.Unknown), await FailAsync(PutAsync));
    }

    [Fact]
    public async Task An_outcome_stays_unknown_although_the_repetition_is_refused()
    {
        _script.Then(Break).Then(() => new HttpResponseMessage(HttpStatusCode.Forbidden));

        Assert.Equal(("http_403", Outcome.Unknown), await FailAsync(PutAsync));
    }

    [Fact]
    public async Task A_redirect_stores_nothing()
    {
        _script.Then(() => new HttpResponseMessage(HttpStatusCode.MovedPermanently));

        Assert.Equal(("http_301", Outcome.NotApplied), await FailAsync(PutAsync));
    }

    [Fact]
    public async Task After_a_pause_that_lasts_too_long_nothing_is_sent()
    {
        _script
            .Then(Break)
            .Then(() =>
            {
                _standstill = TimeSpan.FromSeconds(10);
                return Unavailable();
            });

        Assert.Equal(("unavailable", Outcome.Unknown), await FailAsync(PutAsync));
        Assert.Equal(2, _script.Seen.Count);
    }

    [Fact]
    public async Task A_watch_that_nobody_answers_ends_after_the_time_limit()
    {
        _script.Always(() => throw new HttpRequestException(HttpRequestError.ConnectionError));

        Assert.Equal(
            ("no_answer", Outcome.NotApplied),
            await FailAsync(async () =>
                await _client.Keyspace("default").WatchAsync(cancellationToken: Ending).FirstAsync(Ending)
            )
        );
    }

    [Fact]
    public async Task A_write_that_never_reached_a_server_is_certainly_not_applied()
    {
        _script
            .Then(() => throw new TaskCanceledException("", new TimeoutException())) // as after a ConnectTimeout
            .Always(() => throw new HttpRequestException(HttpRequestError.ConnectionError));

        Assert.Equal(("no_answer", Outcome.NotApplied), await FailAsync(PutAsync));
    }

    [Fact]
    public async Task An_error_of_the_socket_is_no_answer()
    {
        _script.Always(() => throw new System.Net.Sockets.SocketException());

        Assert.Equal(("no_answer", Outcome.Unknown), await FailAsync(PutAsync));
    }

    [Fact]
    public async Task A_read_is_never_applied()
    {
        _script.Always(Break);

        Assert.Equal(
            ("no_answer", Outcome.NotApplied),
            await FailAsync(() => _client.Keyspace("default").GetAsync("key", Ending))
        );
    }

    [Fact]
    public async Task A_server_that_hangs_leaves_half_of_the_time_to_the_next()
    {
        _script
            .Then(() =>
            {
                _time.Advance(TimeSpan.FromSeconds(6));
                return null;
            })
            .Then(Store);

        await PutAsync();

        Assert.Equal(
            [("one", "5000ms"), ("two", "2000ms")],
            _script.Seen.Select(request => (request.Host, request.Timeout))
        );
    }

    [Fact]
    public async Task A_conflict_at_the_commit_runs_the_delegate_again_and_a_lost_answer_does_not()
    {
        var runs = 0;
        _script
            .Then(Begin)
            .Then(() => Problem(HttpStatusCode.Conflict, "txn_conflict", "notApplied", isRetryable: true))
            .Then(Begin)
            .Then(Break)
            .Then(() => new HttpResponseMessage { Content = new StringContent("{}") });

        await _client.TransactAsync(
            _ =>
            {
                runs++;
                return Task.CompletedTask;
            },
            cancellationToken: Ending
        );

        Assert.Equal(2, runs);
        Assert.Equal(_script.Seen[3].IdempotencyKey, _script.Seen[4].IdempotencyKey);
    }

    [Fact]
    public async Task A_transaction_runs_again_if_an_unanswered_write_could_overtake_the_next_one_of_its_key()
    {
        _script.Then(Begin).Then(Break).Then(Store).Then(Store); // a put that is sent twice, and the rollback
        _script.Then(Begin).Always(Store);
        var keyspace = _client.Keyspace("default");
        var padding = new string(' ', BufferedWrites.MaxBytes); // so that no put waits for the commit

        await _client.TransactAsync(
            async txn =>
            {
                await txn.PutAsync(keyspace, "key", $"old{padding}", cancellationToken: Ending);
                await txn.PutAsync(keyspace, "key", $"new{padding}", cancellationToken: Ending);
            },
            cancellationToken: Ending
        );

        Assert.Equal(
            ["old", "old", "old", "new"],
            _script.Seen.Select(request => request.Body.TrimEnd()).Where(body => body is "old" or "new")
        );
    }

    [Fact]
    public async Task An_error_names_a_key_of_any_bytes_on_one_line()
    {
        _script.Always(() => Problem(HttpStatusCode.BadRequest, "invalid_request", "notApplied", isRetryable: false));
        (Key Key, string Shown)[] keys =
        [
            ("a/b%2F?\n", @"'a/b%2F?\u000A'"),
            (new(new byte[] { 0xFF }), "base64:_w"),
            ("..", "'..'"),
        ];

        foreach (var (key, shown) in keys)
        {
            var refused = await Assert.ThrowsAsync<GrainDbException>(() =>
                _client.Counters("hits").IncrementAsync(key, cancellationToken: Ending)
            );

            Assert.Equal([new("hits", key)], refused.Keys);
            Assert.Equal($"It failed. (invalid_request, NotApplied) Key: {shown} in hits.", refused.Message);
        }
    }

    [Fact]
    public void A_fake_can_throw_what_the_client_would()
    {
        var fake = new GrainDbException("unavailable", Outcome.Unknown, "It failed.");

        Assert.Equal(
            ("unavailable", Outcome.Unknown, "It failed.", 0),
            (fake.Code, fake.Outcome, fake.Detail, fake.Keys.Count)
        );
        Assert.Equal("It failed. (unavailable, Unknown)", fake.Message);
    }

    [Fact]
    public async Task An_answer_of_a_proxy_is_told_from_one_of_the_database()
    {
        _script.Always(() =>
            new HttpResponseMessage(HttpStatusCode.BadGateway) { Content = new StringContent("<html>") }
        );

        Assert.Equal(("http_502", Outcome.Unknown), await FailAsync(PutAsync));
    }

    [Fact]
    public async Task A_proxy_s_408_is_retried_and_leaves_the_outcome_unknown()
    {
        _script
            .Then(() => new(HttpStatusCode.RequestTimeout) { Content = new StringContent("<html>") })
            .Always(() => Problem(HttpStatusCode.Forbidden, "forbidden", "notApplied", isRetryable: false));

        Assert.Equal(("forbidden", Outcome.Unknown), await FailAsync(PutAsync));
    }

    [Fact]
    public async Task A_program_starts_although_a_full_disk_keeps_it_from_raising_a_retention()
    {
        const string Existing = """{"name":"contracts","system":false,"retention":"1h","generation":2}""";
        _script
            .Then(() => Problem(HttpStatusCode.Conflict, "keyspace_exists", "notApplied", isRetryable: false))
            .Then(() => new(HttpStatusCode.OK) { Content = new StringContent(Existing) })
            .Always(Unavailable);

        await _client.CreateKeyspaceWithRetentionAsync("contracts", TimeSpan.FromDays(30), Ending);

        Assert.Contains("retention", _script.Seen[2].Body, StringComparison.Ordinal);
    }

    private static HttpResponseMessage Break() => throw new HttpRequestException(HttpRequestError.ResponseEnded);

    private static HttpResponseMessage Store() => new(HttpStatusCode.Created) { Headers = { { "ETag", "\"v1\"" } } };

    /// <summary>The answer of a node in a region; without a region, the endpoint is dead.</summary>
    private static HttpResponseMessage Layout(string? region, bool? oneRegion) =>
        region is null
            ? Break()
            : new(HttpStatusCode.OK)
            {
                Content = new StringContent(
                    $$"""{"node":"n","region":"{{region}}","ranges":[]"""
                        + (oneRegion is { } one ? $",\"oneRegion\":{(one ? "true" : "false")}}}" : "}")
                ),
            };

    private static HttpResponseMessage Begin() =>
        new(HttpStatusCode.Created)
        {
            Content = new StringContent("""{"id":"1","readTimestamp":"2","expiresAt":"3"}"""),
        };

    private static HttpResponseMessage Unavailable()
    {
        var response = Problem(HttpStatusCode.ServiceUnavailable, "unavailable", "notApplied", isRetryable: true);
        response.Headers.Add("Retry-After", "1");
        return response;
    }

    private static HttpResponseMessage Problem(HttpStatusCode status, string code, string outcome, bool isRetryable) =>
        new(status)
        {
            Content = new StringContent(
                $$"""{"code":"{{code}}","outcome":"{{outcome}}","detail":"It failed.","retryable":"""
                    + $$"""{{(isRetryable ? "true" : "false")}}}""",
                Encoding.UTF8,
                "application/problem+json"
            ),
        };

    private static async Task<(string Code, Outcome Outcome)> FailAsync(Func<Task> call)
    {
        var exception = await Assert.ThrowsAsync<GrainDbException>(call);
        return (exception.Code, exception.Outcome);
    }

    private Task<string> PutAsync() => _client.Keyspace("default").PutAsync("key", "value", cancellationToken: Ending);

    /// <summary>Answers requests in turn. Null stands for a server that never answers.</summary>
    private sealed class Script : HttpMessageHandler
    {
        private readonly Queue<Func<HttpResponseMessage?>> _answers = new();
        private Func<HttpResponseMessage?> _last = () => throw new InvalidOperationException("The script has ended.");

        public List<(string Host, string? IdempotencyKey, string? Timeout, string Body)> Seen { get; } = [];

        public List<string?> Lifetimes { get; } = [];

        /// <summary>The latest time of each request; null for none.</summary>
        public List<DateTimeOffset?> NotAfter { get; } = [];

        public Script Then(Func<HttpResponseMessage?> answer)
        {
            _answers.Enqueue(answer);
            return this;
        }

        public void Always(Func<HttpResponseMessage?> answer) => _last = answer;

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            string? Header(string name) => request.Headers.TryGetValues(name, out var values) ? values.Single() : null;
            var body = request.Content is null ? "" : await request.Content.ReadAsStringAsync(cancellationToken);
            Seen.Add((request.RequestUri!.Host, Header("Idempotency-Key"), Header("GrainDb-Timeout"), body));
            Lifetimes.Add(Header("GrainDb-Idempotency-Lifetime"));
            NotAfter.Add(
                Header("GrainDb-Not-After") is { } timestamp
                    ? DateTimeOffset.FromUnixTimeMilliseconds(Convert.ToInt64(timestamp, 16) >> 16)
                    : null
            );
            if ((_answers.TryDequeue(out var answer) ? answer : _last)() is { } response)
                return response;
            await Task.Delay(Timeout.Infinite, cancellationToken);
            throw new InvalidOperationException("Nobody gave up.");
        }
    }
}
