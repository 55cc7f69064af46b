using System.Net;
using System.Text;
using System.Text.Json;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Sagas;
using GrainDb.Grains.Sagas.Http;
using GrainDb.Grains.Sagas.Participants;
using GrainDb.Interfaces.Keys;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Cluster.Tests.Orders;

/// <summary>
/// Services outside the database, behind HTTP that does what a test says; the records of calls are on three nodes.
/// </summary>
[Collection(nameof(OrderCluster))]
public sealed class HttpSagaServiceTests(OrderCluster cluster)
{
    private static readonly HttpServiceOptions Options = new(
        "warehouse",
        new Uri("http://127.0.0.1:9/calls"),
        new Dictionary<string, string?> { ["pick"] = "return" }
    )
    {
        Headers = new Dictionary<string, string> { ["Authorization"] = "Bearer t" },
    };

    [Theory]
    [InlineData(200, """{"parcel":7}""", SagaCallStatus.Completed, "")]
    [InlineData(200, "\uFEFF{}", SagaCallStatus.Completed, "")]
    [InlineData(422, "\uFEFF{\"reason\":\"marked\"}", SagaCallStatus.Rejected, "422: marked")]
    [InlineData(204, "", SagaCallStatus.Completed, "")]
    [InlineData(200, "no json", SagaCallStatus.Bug, "answered 200 with a body that is not JSON")]
    [InlineData(200, "{} {}", SagaCallStatus.Bug, "answered 200 with a body that is not JSON")]
    [InlineData(302, "", SagaCallStatus.Bug, "redirects are not followed")]
    [InlineData(400, """{"title":"bad"}""", SagaCallStatus.Bug, "400: bad")]
    [InlineData(401, "", SagaCallStatus.Bug, "answered 401")]
    [InlineData(401, """{"message":"invalid token s3cret"}""", SagaCallStatus.Bug, "answered 401")]
    [InlineData(404, "<html>", SagaCallStatus.Bug, "answered 404")]
    [InlineData(422, """{"reason":"too heavy"}""", SagaCallStatus.Rejected, "422: too heavy")]
    [InlineData(422, """{"error":"x","message":"card expired"}""", SagaCallStatus.Rejected, "422: card expired")]
    [InlineData(422, """{"error":"no room"}""", SagaCallStatus.Rejected, "422: no room")]
    [InlineData(422, """{"message":"sold out \ud83d"}""", SagaCallStatus.Rejected, "answered 422")]
    [InlineData(503, """{"title":"away \ud83d"}""", SagaCallStatus.Transient, "answered 503")]
    [InlineData(408, "", SagaCallStatus.Unknown, "answered 408")]
    [InlineData(
        409,
        """{"title":"A request is outstanding for this Idempotency-Key"}""",
        SagaCallStatus.Unknown,
        "409: A request is outstanding"
    )]
    [InlineData(500, "", SagaCallStatus.Unknown, "answered 500")]
    [InlineData(504, "", SagaCallStatus.Unknown, "answered 504")]
    [InlineData(429, "", SagaCallStatus.Transient, "answered 429")]
    [InlineData(503, "", SagaCallStatus.Transient, "answered 503")]
    internal async Task An_answer_says_what_became_of_a_call(
        int status,
        string body,
        SagaCallStatus expected,
        string reason
    )
    {
        using var http = new Outside((_, _) => Task.FromResult(Answer(status, body)));
        var result = await Service(http)
            .CallAsync(Call(cluster.NewName("saga")), TestContext.Current.CancellationToken);
        Assert.Equal(expected, result.Status);
        Assert.Null(SagaJson.WhyNot(result.Output));
        Assert.Contains(reason, result.Reason, StringComparison.Ordinal);
        Assert.Single(http.Requests);
    }

    [Theory]
    [InlineData(429, "30", 30)]
    [InlineData(503, "Thu, 01 Jan 2026 00:01:00 GMT", 60)]
    [InlineData(503, "Wed, 31 Dec 2025 00:00:00 GMT", 0)]
    [InlineData(503, "soon", 0)]
    public async Task A_service_says_when_it_wants_the_next_attempt(int status, string retryAfter, int seconds)
    {
        using var answer = Answer(status, "");
        answer.Headers.TryAddWithoutValidation("Date", "Thu, 01 Jan 2026 00:00:00 GMT");
        answer.Headers.TryAddWithoutValidation("Retry-After", retryAfter);
        using var http = new Outside((_, _) => Task.FromResult(answer));

        var result = await Service(http)
            .CallAsync(Call(cluster.NewName("saga")), TestContext.Current.CancellationToken);

        Assert.Equal((SagaCallStatus.Transient, TimeSpan.FromSeconds(seconds)), (result.Status, result.RetryAfter));
    }

    [Fact]
    public async Task A_call_says_what_is_wanted_under_a_key_that_is_always_the_same()
    {
        var saga = cluster.NewName("saga");
        using var http = new Outside((_, _) => Task.FromResult(Answer(200, """{"parcel":7}""")));
        var (first, other) = (Service(http), Service(http, node: 1));

        Assert.Equal(
            7,
            (await first.CallAsync(Call(saga), TestContext.Current.CancellationToken))
                .Output.GetProperty("parcel")
                .GetInt32()
        );
        await other.CallAsync(Call(saga) with { Attempt = 2 }, TestContext.Current.CancellationToken);
        await other.CallAsync(
            Call(saga) with
            {
                IsUndo = true,
                Action = "return",
            },
            TestContext.Current.CancellationToken
        );

        Assert.Equal(
            [$"{saga}/step/do", $"{saga}/step/do", $"{saga}/step/undo"],
            http.Requests.Select(request => request.Key)
        );
        Assert.Equal(
            $$$"""{"saga":"{{{saga}}}","step":"step","action":"pick","input":{"piece":1}}""",
            http.Requests[0].Body
        );
        Assert.Equal(
            $$$"""{"saga":"{{{saga}}}","step":"step","action":"return","input":{"piece":1}}""",
            http.Requests[2].Body
        );
    }

    /// <summary>
    /// Whether its setting changes, or another node has another one: a service that takes the two forms for two keys
    /// would have the effect twice.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_step_keeps_the_form_of_its_key(bool isQuoted)
    {
        var saga = cluster.NewName("saga");
        var startedAt = DateTimeOffset.UtcNow;
        var definition = new SagaDefinition(
            "made",
            1,
            [
                new SagaStep(
                    "step",
                    "warehouse",
                    "pick",
                    "return",
                    SagaStepKind.Compensatable,
                    null,
                    TimeSpan.FromSeconds(1),
                    SagaRetry.Default,
                    null,
                    default
                ),
            ],
            null
        );
        SagaEvent[] rows =
        [
            new SagaEvent.Started(startedAt, saga, "made", 1, JsonSerializer.SerializeToElement(1)),
            new SagaEvent.StepScheduled(startedAt, "step", JsonSerializer.SerializeToElement(1)),
            new SagaEvent.Ended(startedAt, SagaStatus.Completed),
        ]; // so that nobody carries it on
        using var http = new Outside((_, _) => Task.FromResult(Answer(500, "")));
        var services = new SagaServiceRegistry([Service(http, isQuoted: isQuoted)]);
        var log = new SagaLog(
            cluster.Nodes.Service<SagaRows>(0),
            cluster.Nodes.Service<IKeyValueStore>(0),
            cluster.Nodes.Service<SagaDefinitions>(0),
            services,
            cluster.Nodes.Service<SagaHomes>(0),
            TimeProvider.System
        );
        var append = new SagaEffect.Append(
            0,
            [.. rows.Select(row => (ReadOnlyMemory<byte>)SagaJson.Encode(row))],
            SagaState.Of(definition, rows),
            null
        )
        {
            Before = null,
            Scheduled = ["step"],
        };
        Assert.Equal(
            SagaAppendOutcome.Appended,
            (await log.AppendAsync(append, GrainDbCluster.Timeout, Timestamp.Zero)).Outcome
        );

        var call = Call(saga) with { StartedAt = startedAt };
        await Service(http, isQuoted: isQuoted).CallAsync(call, TestContext.Current.CancellationToken);
        await Service(http, node: 1, isQuoted: !isQuoted).CallAsync(call, TestContext.Current.CancellationToken);
        await Service(http, node: 2, isQuoted: !isQuoted)
            .CallAsync(call with { IsUndo = true, Action = "return" }, TestContext.Current.CancellationToken);

        var quote = isQuoted ? "\"" : "";
        Assert.Equal(
            [$"{quote}{saga}/step/do{quote}", $"{quote}{saga}/step/do{quote}", $"{quote}{saga}/step/undo{quote}"],
            http.Requests.Select(request => request.Key)
        );
    }

    [Fact]
    public async Task Once_the_undo_has_begun_no_call_of_the_step_leaves_the_cluster()
    {
        var saga = cluster.NewName("saga");
        using var http = new Outside((_, _) => Task.FromResult(Answer(503, "")));
        Assert.Equal(
            SagaCallStatus.Transient,
            (
                await Service(http)
                    .CallAsync(
                        Call(saga) with
                        {
                            IsUndo = true,
                            Action = "return",
                        },
                        TestContext.Current.CancellationToken
                    )
            ).Status
        );
        var sent = http.Requests.Count;

        var late = await Service(http, node: 2).CallAsync(Call(saga), TestContext.Current.CancellationToken);

        Assert.Equal((SagaCallStatus.Rejected, sent), (late.Status, http.Requests.Count));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task What_a_person_settled_is_not_asked_of_the_service_again(bool isDone)
    {
        var saga = cluster.NewName("saga");
        using var http = new Outside((_, _) => Task.FromResult(Answer(500, "")));
        var call = isDone ? Call(saga) : Call(saga) with { IsUndo = true, Action = "return" };
        Assert.Equal(
            SagaCallStatus.Unknown,
            (await Service(http).CallAsync(call, TestContext.Current.CancellationToken)).Status
        );

        Assert.Null(
            await Service(http)
                .SettleAsync(
                    call,
                    isDone,
                    JsonSerializer.SerializeToElement(new { parcel = 8 }),
                    TestContext.Current.CancellationToken
                )
        );
        var sent = http.Requests.Count;
        var late = await Service(http, node: 1).CallAsync(call, TestContext.Current.CancellationToken);

        Assert.Equal((SagaCallStatus.Completed, sent), (late.Status, http.Requests.Count));
        if (isDone)
            Assert.Equal(8, late.Output.GetProperty("parcel").GetInt32());
    }

    [Fact]
    public async Task A_connection_that_does_not_come_about_in_time_is_transient_and_tells_its_cause()
    {
        // This is how SocketsHttpHandler reports its ConnectTimeout.
        var timeout = new TimeoutException("no connection", new IOException("the lookup is slow"));
        using var http = new Outside((_, _) => throw new TaskCanceledException("", timeout));

        var result = await Service(http)
            .CallAsync(Call(cluster.NewName("saga")), TestContext.Current.CancellationToken);

        Assert.Equal((SagaCallStatus.Transient, 1), (result.Status, http.Requests.Count));
        Assert.EndsWith("the lookup is slow", result.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Of_a_call_that_is_not_answered_in_time_nobody_knows()
    {
        var time = new FakeTimeProvider();
        var call = Call(cluster.NewName("saga"));
        using var http = new Outside(
            async (_, cancellationToken) =>
            {
                // The time ends while the service has the request, not while the records are read.
                time.Advance(call.Timeout);
                await Task.Delay(Hanging.Limit, cancellationToken);
                return Answer(200, "");
            }
        );
        var service = new HttpSagaService(
            Options,
            new HashSet<string> { SagaHttpOptions.TargetOf(Options.Url) },
            http.Invoker,
            Records(0),
            Forms(0),
            cluster.Nodes.Service<RegisteredActions>(0),
            time
        );
        using var calls = ActivatorUtilities.CreateInstance<SagaCalls>(cluster.Nodes.Nodes[0].Services, time);
        var result = await calls.CallAsync(service, call, TestContext.Current.CancellationToken);
        Assert.Equal((SagaCallStatus.Unknown, 1), (result.Status, http.Requests.Count));
    }

    [Fact]
    public async Task An_answer_without_end_is_cut_off()
    {
        using var http = new Outside(
            (_, _) => Task.FromResult(Answer(200, new string(' ', SagaLimits.MaxDocumentBytes + 1)))
        );
        var result = await Service(http)
            .CallAsync(Call(cluster.NewName("saga")), TestContext.Current.CancellationToken);
        Assert.Equal(SagaCallStatus.Bug, result.Status);
        Assert.Contains("more than 65536 bytes", result.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_target_that_nobody_allowed_is_not_called()
    {
        using var http = new Outside((_, _) => Task.FromResult(Answer(200, "")));
        var service = new HttpSagaService(
            Options,
            new HashSet<string> { "https://127.0.0.1:9" },
            http.Invoker,
            Records(0),
            Forms(0),
            cluster.Nodes.Service<RegisteredActions>(0),
            TimeProvider.System
        );
        Assert.Equal(
            SagaCallStatus.Bug,
            (await service.CallAsync(Call(cluster.NewName("saga")), TestContext.Current.CancellationToken)).Status
        );
        Assert.Empty(http.Requests);
    }

    [Fact]
    public async Task Where_nobody_listens_certainly_nothing_was_done_and_a_redirect_is_not_followed()
    {
        using var caller = new HttpCaller();
        using var listener = new HttpListener();
        var port = TestPorts.Take();
        var url = new Uri($"http://127.0.0.1:{port}/calls/");
        var options = Options with { Url = url };
        var service = new HttpSagaService(
            options,
            new HashSet<string> { SagaHttpOptions.TargetOf(url) },
            caller.Invoker,
            Records(0),
            Forms(0),
            cluster.Nodes.Service<RegisteredActions>(0),
            TimeProvider.System
        );
        Assert.Equal(
            SagaCallStatus.Transient,
            (await service.CallAsync(Call(cluster.NewName("saga")), TestContext.Current.CancellationToken)).Status
        );

        listener.Prefixes.Add(url.ToString());
        listener.Start();
        var called = service.CallAsync(Call(cluster.NewName("saga")), TestContext.Current.CancellationToken);
        var context = await listener.GetContextAsync().WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken);
        context.Response.Redirect($"http://127.0.0.1:{port}/elsewhere");
        context.Response.Close();

        var result = await called;
        Assert.Equal(SagaCallStatus.Bug, result.Status);
        Assert.Contains("redirects are not followed", result.Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, """ "input":{"piece":1},"output":"R-77"}""")]
    [InlineData(false, """ "input":{"piece":1}}""")]
    public async Task An_undo_has_the_output_unless_an_older_node_may_have_sent_it_without(bool sends, string end)
    {
        using var http = new Outside((_, _) => Task.FromResult(Answer(204, "")));
        var undo = Call(cluster.NewName("saga")) with
        {
            Action = "return",
            IsUndo = true,
            Output = JsonElement.Parse("\"R-77\""),
            SendsOutput = sends,
        };

        await Service(http).CallAsync(undo, TestContext.Current.CancellationToken);

        Assert.EndsWith(end.Trim(), Assert.Single(http.Requests).Body, StringComparison.Ordinal);
    }

    private static SagaCall Call(string saga) => OrderCluster.Call("pick", saga, isUndo: false, new { piece = 1 });

    private HttpSagaService Service(Outside http, int node = 0, bool isQuoted = false) =>
        new(
            Options with
            {
                QuotedKeys = isQuoted,
            },
            new HashSet<string> { "http://127.0.0.1:9" },
            http.Invoker,
            Records(node),
            Forms(node),
            cluster.Nodes.Service<RegisteredActions>(node),
            TimeProvider.System
        );

    private HttpKeyForms Forms(int node) =>
        new(cluster.Nodes.Service<IKeyValueStore>(node), cluster.Nodes.Service<SagaHomes>(node));

    private CallRecords Records(int node) =>
        new(cluster.Nodes.Service<Participant>(node), cluster.Nodes.Service<SagaHomes>(node));

    private static HttpResponseMessage Answer(int status, string body) =>
        new((HttpStatusCode)status) { Content = new StringContent(body, Encoding.UTF8, "application/json") };

    /// <summary>The world outside.</summary>
    private sealed class Outside : HttpMessageHandler
    {
        private readonly Func<HttpRequestMessage, CancellationToken, Task<HttpResponseMessage>> _answer;

        public Outside(Func<HttpRequestMessage, CancellationToken, Task<HttpResponseMessage>> answer)
        {
            _answer = answer;
            Invoker = new HttpMessageInvoker(this, disposeHandler: false);
        }

        public HttpMessageInvoker Invoker { get; }

        public List<(string Key, string Body)> Requests { get; } = [];

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            Assert.NotNull(request.Content!.Headers.ContentLength); // not every service reads a body in chunks
            Assert.Equal("Bearer t", request.Headers.Authorization?.ToString());
            Requests.Add(
                (
                    request.Headers.GetValues("Idempotency-Key").Single(),
                    await request.Content.ReadAsStringAsync(cancellationToken)
                )
            );
            return await _answer(request, cancellationToken);
        }
    }
}
