using System.Net;
using System.Net.Sockets;
using GrainDb.Client.Http;

namespace GrainDb.Client.Tests;

/// <summary>
/// An attempt without an answer may have taken effect, or still can. The client says "no" or
/// <see cref="Outcome.NotApplied"/> only if it knows better.
/// </summary>
public sealed class LateAttemptTests(ClusterFixture fixture)
{
    private const string Header = "GrainDb-Earlier-Unanswered";

    /// <summary>Writes that change the scene's key, and are refused while it does not exist.</summary>
    private static readonly Dictionary<string, Func<GrainDbClient, Scene, Task<bool>>> NeedTheKey = new(
        StringComparer.Ordinal
    )
    {
        ["delete if exists"] = (client, scene) => scene.In(client).DeleteIfExistsAsync(scene.Key, Ending),
        ["check in one range"] = (client, scene) =>
            CommitsAsync(client, scene.Checked(client).Delete(scene.In(client), scene.Key)),
        ["check in several ranges"] = (client, scene) =>
            CommitsAsync(
                client,
                scene
                    .Checked(client)
                    .Put(client.Keyspace("second"), scene.Key, "late")
                    .Delete(scene.In(client), scene.Key)
            ),
        ["check with a lease"] = (client, scene) =>
            CommitsAsync(client, scene.Checked(client).Put(scene.In(client).With(scene.Lease), scene.Key, "late")),
    };

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    /// <summary>"work" sorts behind the keyspace of leases, whose range then has the stamp.</summary>
    public static MatrixTheoryData<string, string> Writes => new(NeedTheKey.Keys, ["late", "work"]);

    [Theory]
    [MemberData(nameof(Writes))]
    public async Task A_write_that_said_no_has_no_effect_when_its_first_attempt_arrives(string write, string keyspace)
    {
        await using var scene = await SceneAsync(keyspace);
        var network = new DelayingHandler();
        using var client = Connect(network);

        Assert.False(await NeedTheKey[write](client, scene));
        var version = await scene.In(fixture.Client).PutAsync(scene.Key, "kept", cancellationToken: Ending);
        var late = await network.DeliverAsync();

        Assert.Contains("\"final\":true", late, StringComparison.Ordinal);
        Assert.Equal(version, (await scene.In(fixture.Client).GetAsync(scene.Key, Ending))?.Version);
    }

    [Theory]
    [InlineData("late", false)]
    [InlineData("late", true)]
    [InlineData("work", true)]
    public async Task An_add_that_said_no_has_no_effect_when_its_first_attempt_arrives(string keyspace, bool isLeased)
    {
        await using var scene = await SceneAsync(keyspace);
        var network = new DelayingHandler();
        using var client = Connect(network);
        var (direct, keys) = (scene.In(fixture.Client), scene.In(client));
        var version = await direct.PutAsync(scene.Key, "first", cancellationToken: Ending);

        Assert.Null(await (isLeased ? keys.With(scene.Lease) : keys).TryAddAsync(scene.Key, "late", null, Ending));
        await direct.DeleteAsync(scene.Key, Ending);
        var late = await network.DeliverAsync();

        Assert.Contains($"\"currentVersion\":\"{version}\"", late, StringComparison.Ordinal);
        Assert.Null(await direct.GetAsync(scene.Key, Ending));
    }

    [Theory]
    [InlineData("delete if exists")]
    [InlineData("check in several ranges")]
    public async Task The_outcome_is_unknown_if_the_node_does_not_store_the_refusal(string write)
    {
        await using var scene = await SceneAsync("late");
        var network = new DelayingHandler { DropsHeader = true };
        using var client = Connect(network);

        var failed = await Assert.ThrowsAsync<GrainDbException>(() => NeedTheKey[write](client, scene));
        await scene.In(fixture.Client).PutAsync(scene.Key, "lost", cancellationToken: Ending);
        await network.DeliverAsync();

        Assert.Equal(Outcome.Unknown, failed.Outcome);
        Assert.Null(await scene.In(fixture.Client).GetAsync(scene.Key, Ending));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_a_repetition_has_its_failed_check_remembered(bool isRepetition)
    {
        var (keys, key) = (fixture.Client.Keyspace("default"), $"late/{Guid.NewGuid():N}");
        TransactionRequest Request(bool repeats) =>
            new TransactionRequest { IdempotencyKey = key, IsRepetition = repeats }
                .CheckExists(keys, key)
                .Delete(keys, key);

        Assert.False(await CommitsAsync(fixture.Client, Request(isRepetition)));
        await keys.PutAsync(key, "", cancellationToken: Ending);

        Assert.Equal(!isRepetition, await CommitsAsync(fixture.Client, Request(repeats: false)));
    }

    [Theory]
    [InlineData("true", "batch-once", HttpStatusCode.OK, "\"final\":true")]
    [InlineData("yes", "batch-wrong", HttpStatusCode.BadRequest, "must be true or false")]
    [InlineData("true", null, HttpStatusCode.BadRequest, "needs an Idempotency-Key")]
    public async Task A_batch_takes_the_header_with_a_key(string value, string? key, HttpStatusCode status, string text)
    {
        using var body = new StringContent(
            """{"ops":[{"delete":{"keyspace":"default","key":"late/batch","ifMatch":"*"}}]}""",
            System.Text.Encoding.UTF8,
            "application/json"
        );
        body.Headers.Add(Header, value);
        if (key is not null)
            body.Headers.Add("Idempotency-Key", key);

        using var answer = await fixture
            .Cluster.Nodes[0]
            .Http.PostAsync(new Uri("/v1/batch", UriKind.Relative), body, Ending);

        Assert.Contains(text, await answer.Content.ReadAsStringAsync(Ending), StringComparison.Ordinal);
        Assert.Equal(status, answer.StatusCode);
    }

    [Fact]
    public async Task Calls_of_a_bundle_that_said_no_have_no_effect_when_the_bundle_arrives()
    {
        var network = new DelayingHandler
        {
            Delays = request => request.RequestUri!.AbsolutePath == "/v1/bundle",
            HoldsOthers = true,
        };
        var direct = fixture.Client.Keyspace("default");
        var keys = Enumerable.Range(0, 32).Select(number => $"late/bundle/{number}").ToList();
        using var client = Connect(network);

        var deleted = await Task.WhenAll(
            keys.Select(key => client.Keyspace("default").DeleteIfExistsAsync(key, Ending))
        );
        await direct.PutManyAsync(keys.Select(key => ((Key)key, (Blob)"kept")), cancellationToken: Ending);
        var late = await network.DeliverAsync();

        Assert.DoesNotContain(true, deleted);
        Assert.Contains("\"final\":true", late, StringComparison.Ordinal);
        Assert.Equal(keys.Count, await direct.CountAsync(KeyRange.Prefix("late/bundle/"), Ending));
    }

    [Fact]
    public async Task A_deletion_that_is_refused_after_its_first_step_does_not_say_that_nothing_happened()
    {
        var keys = fixture.Client.Keyspace("default");
        var rows = Enumerable.Range(0, 10_001).Select(number => ((Key)$"late/range/{number}", (Blob)""));
        await keys.PutManyAsync(rows, cancellationToken: Ending);
        var network = new WatchedHandler
        {
            Around = (request, send) =>
                request.RequestUri!.Query.Contains("cursor=", StringComparison.Ordinal)
                    ? Task.FromResult(new HttpResponseMessage(HttpStatusCode.Forbidden))
                    : send(),
        };
        using var client = Connect(network);

        var failed = await Assert.ThrowsAsync<GrainDbException>(() =>
            client.Keyspace("default").DeleteRangeAsync(KeyRange.Prefix("late/range/"), Ending)
        );

        Assert.Equal(Outcome.Unknown, failed.Outcome);
        Assert.Equal(1, await keys.CountAsync(KeyRange.Prefix("late/range/"), Ending));
    }

    /// <summary>The answer of a repeated first step is dropped, or lacks its count. Later steps are refused.</summary>
    [Theory]
    [InlineData(
        HttpStatusCode.Conflict,
        "application/problem+json",
        """{"code":"idempotency_answer_dropped","outcome":"applied"}"""
    )]
    [InlineData(HttpStatusCode.OK, "application/json", """{"deleted":0,"cursor":"next"}""")]
    public async Task A_deletion_that_ends_half_done_has_an_unknown_outcome(
        HttpStatusCode status,
        string mediaType,
        string first
    )
    {
        var network = new WatchedHandler
        {
            Around = (request, _) =>
                Task.FromResult(
                    request.RequestUri!.Query.Contains("cursor=", StringComparison.Ordinal)
                        ? new HttpResponseMessage(HttpStatusCode.Forbidden)
                        : new(status) { Content = new StringContent(first, encoding: null, mediaType) }
                ),
        };
        using var client = Connect(network);

        var failed = await Assert.ThrowsAsync<GrainDbException>(() =>
            client.Keyspace("default").DeleteRangeAsync(KeyRange.Prefix("late/half/"), Ending)
        );

        Assert.Equal(Outcome.Unknown, failed.Outcome);
        Assert.NotEqual(Outcome.Unknown, Assert.IsType<GrainDbException>(failed.InnerException).Outcome);
    }

    /// <summary>A server reads a write without a body, ends the connection, and is gone.</summary>
    [Theory]
    [InlineData("DELETE")]
    [InlineData("POST")]
    public async Task A_write_whose_server_dies_before_the_answer_has_an_unknown_outcome(string method)
    {
        using var server = new TcpListener(IPAddress.Loopback, TestPorts.Take());
        server.Start();
        var options = new GrainDbClientOptions { Endpoints = [$"http://{server.LocalEndpoint}"] };
        using var transport = new Transport(options, new SocketsHttpHandler { UseProxy = false }, TimeProvider.System);

        var sending = transport.TryAsync(Call.Write(new(method), "/v1/kv/default/key"), Hanging.Limit, Ending);
        using (var connection = await server.AcceptTcpClientAsync(Ending))
        {
            using var lines = new StreamReader(connection.GetStream());
            while (await lines.ReadLineAsync(Ending) is { Length: > 0 })
            {
                // Unread bytes would reset the connection, and the handler repeats only after an orderly end.
            }

            server.Stop();
        }

        Assert.Equal(Outcome.Unknown, (await sending).Failure!.Outcome);
    }

    private static async Task<bool> CommitsAsync(GrainDbClient client, TransactionRequest request) =>
        (await client.TransactAsync(request, Ending)).IsCommitted;

    private async Task<Scene> SceneAsync(string keyspace)
    {
        await fixture.SecondKeyspaceAsync();
        await fixture.Client.CreateKeyspaceAsync(keyspace, cancellationToken: Ending);
        return new(keyspace, await fixture.Client.GrantLeaseAsync(TimeSpan.FromMinutes(10), Ending));
    }

    private GrainDbClient Connect(HttpMessageHandler handler) =>
        new(new Transport(ClusterFixture.OptionsFor(fixture.Cluster), handler, TimeProvider.System));

    private sealed record Scene(string Keyspace, Lease Lease) : IAsyncDisposable
    {
        public string Key { get; } = $"late/{Guid.NewGuid():N}";

        public Keyspace<Blob> In(GrainDbClient client) => client.Keyspace(Keyspace);

        public TransactionRequest Checked(GrainDbClient client) =>
            new TransactionRequest().CheckExists(In(client), Key);

        public ValueTask DisposeAsync() => Lease.DisposeAsync();
    }

    /// <summary>Keeps one request as a node does that hangs, and breaks its connection.</summary>
    private sealed class DelayingHandler() : DelegatingHandler(new SocketsHttpHandler())
    {
        private readonly TaskCompletionSource<HttpRequestMessage> _kept = new(
            TaskCreationOptions.RunContinuationsAsynchronously
        );

        /// <summary>The first such request is kept.</summary>
        public Func<HttpRequestMessage, bool> Delays { get; init; } = _ => true;

        /// <summary>Plays a node that does not know the header.</summary>
        public bool DropsHeader { get; init; }

        /// <summary>Whether other requests wait until one is kept, so that calls pile up.</summary>
        public bool HoldsOthers { get; init; }

        /// <returns>The body of the answer to the kept request.</returns>
        public async Task<string> DeliverAsync()
        {
            using var request = await _kept.Task;
            using var response = await base.SendAsync(request, Ending);
            return await response.Content.ReadAsStringAsync(Ending);
        }

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            if (Delays(request) && !_kept.Task.IsCompleted && _kept.TrySetResult(await CopyAsync(request)))
                throw new IOException("The node hangs.");
            if (HoldsOthers)
                await _kept.Task.WaitAsync(cancellationToken);
            if (DropsHeader)
                request.Headers.Remove(Header);
            return await base.SendAsync(request, cancellationToken);
        }

        private static async Task<HttpRequestMessage> CopyAsync(HttpRequestMessage request)
        {
            var copy = new HttpRequestMessage(request.Method, request.RequestUri)
            {
                Content = new ByteArrayContent(await request.Content!.ReadAsByteArrayAsync()),
            };
            foreach (var (name, values) in request.Headers)
                copy.Headers.TryAddWithoutValidation(name, values);
            foreach (var (name, values) in request.Content.Headers)
                copy.Content.Headers.TryAddWithoutValidation(name, values);
            return copy;
        }
    }
}
