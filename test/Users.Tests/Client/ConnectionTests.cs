using System.Collections.Concurrent;
using System.Diagnostics;
using GrainDb.Client.Http;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

/// <summary>Which server gets the client's requests, and what it sees in them.</summary>
public sealed class ConnectionTests(ClusterFixture fixture)
{
    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Requests_and_watches_carry_the_key()
    {
        var seen = new ConcurrentQueue<string?>();
        await using var server = await StubServer.ServeAsync(context =>
        {
            seen.Enqueue(context.Request.Headers.Authorization);
            context.Response.StatusCode = 401;
        });
        using var client = new GrainDbClient($"{server.Urls.Single()};Key=secret;Timeout=60");

        await Assert.ThrowsAsync<GrainDbException>(() => client.Keyspace("default").GetAsync("key", Ending));
        await Assert.ThrowsAsync<GrainDbException>(async () =>
            await client.Keyspace("default").WatchAsync(cancellationToken: Ending).FirstAsync(Ending)
        );

        Assert.Equal(["Bearer secret", "Bearer secret"], seen);
    }

    [Fact]
    public async Task An_operation_with_a_retry_is_one_span_and_one_duration_in_the_trace_of_its_caller()
    {
        var parents = new ConcurrentQueue<string?>();
        await using var server = await StubServer.ServeAsync(context =>
        {
            parents.Enqueue(context.Request.Headers.TraceParent);
            context.Response.StatusCode = parents.Count == 1 ? 503 : 403;
        });
        var options = GrainDbClientOptions.Parse($"{server.Urls.Single()};Timeout=60");
        // A busy machine must not add a retry.
        options.ConfigureHandler = handler => handler.ConnectTimeout = Hanging.Limit;
        using var client = new GrainDbClient(options);
        using var telemetry = new Telemetry();

        await Assert.ThrowsAsync<GrainDbException>(() =>
            client.Keyspace("orders").PutAsync("key", "value", cancellationToken: Ending)
        );

        var span = Assert.Single(telemetry.Spans);
        Assert.Equal(
            ("put orders", telemetry.Caller.SpanId, ActivityStatusCode.Error),
            (span.DisplayName, span.ParentSpanId, span.Status)
        );
        Assert.Equal(
            [span.TraceId, span.TraceId],
            parents.Select(parent => ActivityContext.Parse(parent!, traceState: null).TraceId)
        );
        Assert.Equal(
            [
                "graindb.client.retries graindb put orders http_503",
                "db.client.operation.duration graindb put orders http_403",
            ],
            telemetry.Measurements
        );
    }

    [Fact]
    public async Task A_transaction_is_the_parent_of_its_requests_and_a_missing_key_is_no_error()
    {
        var keys = fixture.Client.Keyspace("default");

        // From a client's second transaction on, the begin brings the first value.
        await fixture.Client.TransactAsync(txn => txn.GetAsync(keys, "no such key", Ending), cancellationToken: Ending);
        using var telemetry = new Telemetry();

        await fixture.Client.TransactAsync(
            async txn =>
            {
                await txn.GetAsync(keys, "no such key", Ending);
                await txn.GetAsync(keys, "nor this one", Ending);
            },
            cancellationToken: Ending
        );

        var spans = telemetry.Spans.TakeLast(4).ToList();
        Assert.Equal(["begin", "get default", "commit", "transaction"], spans.Select(span => span.DisplayName));
        Assert.All(spans[..3], span =>
            Assert.Equal((spans[3].SpanId, ActivityStatusCode.Unset), (span.ParentSpanId, span.Status))
        );
    }

    [Fact]
    public async Task The_client_moves_to_the_nearest_endpoint_and_follows_a_change()
    {
        var time = new FakeTimeProvider();
        var network = new Distances(time) { Near = "two" };
        using var client = new GrainDbClient(
            new Transport(new() { Endpoints = ["http://one", "http://two", "http://three"] }, network, time)
        );
        using var hanging = new CancellationTokenSource(Hanging.Limit);

        foreach (var near in new[] { "two", "three" })
        {
            network.Near = near;
            time.Advance(DistanceProbe.Interval);
            while ((await client.Keyspace("default").GetAsync("host", hanging.Token))!.Value.Text != near)
            {
                hanging.Token.ThrowIfCancellationRequested();
                await Task.Yield(); // the client measures in the background
            }
        }
    }

    [Fact]
    public async Task A_transaction_goes_on_when_the_client_moves_to_another_node()
    {
        using var client = new GrainDbClient(
            new Transport(
                ClusterFixture.OptionsFor(fixture.Cluster),
                new Rotation(fixture.Cluster),
                TimeProvider.System
            )
        );
        var orders = client.Keyspace<Order>("default");

        await client.TransactAsync(
            txn => txn.PutAsync(orders, "moved", new("Ada", 1), cancellationToken: Ending),
            cancellationToken: Ending
        );

        Assert.Equal(
            """{"customer":"Ada","apples":1}""",
            (await client.Keyspace("default").GetAsync("moved", Ending))!.Value.Text
        );
    }

    /// <summary>Servers that answer with their names. Probes of all but one take 20 ms.</summary>
    private sealed class Distances(FakeTimeProvider time) : HttpMessageHandler
    {
        public required string Near { get; set; }

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            if (request.RequestUri!.AbsolutePath == "/health/live" && request.RequestUri.Host != Near)
                time.Advance(TimeSpan.FromMilliseconds(20));
            return Task.FromResult(new HttpResponseMessage { Content = new StringContent(request.RequestUri.Host) });
        }
    }

    /// <summary>Sends each request to the next node.</summary>
    private sealed class Rotation(GrainDbCluster cluster) : DelegatingHandler(new SocketsHttpHandler())
    {
        private int _requests;

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            request.RequestUri = new Uri(
                cluster.Nodes[_requests++ % cluster.Nodes.Count].Address,
                request.RequestUri!.PathAndQuery
            );
            return base.SendAsync(request, cancellationToken);
        }
    }
}
