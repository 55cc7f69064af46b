using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using GrainDb.Client.Http;
using GrainDb.Shared;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

/// <summary>
/// A client with one name for several TLS servers. The tests answer its lookups, and its clock moves only when they say
/// so.
/// </summary>
public sealed class ResolveEndpointsTests(ClusterFixture fixture) : IAsyncDisposable
{
    private readonly FakeTimeProvider _time = new();
    private readonly NamedServers _servers = new();
    private Func<Task<IPAddress[]>> _lookUp = () => throw new InvalidOperationException("The test has set no answer.");
    private GrainDbClient _client = null!;
    private int _lookups;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private EndpointResolver Resolver => _client.Transport.Resolver!;

    public async ValueTask DisposeAsync()
    {
        _client?.Dispose();
        await _servers.DisposeAsync();
    }

    [Fact, OnlyInCi]
    public async Task A_call_goes_to_the_address_of_the_node_that_last_led_its_range()
    {
        const string Name = "led-behind-a-name";
        await fixture.CreateAsync($"/v1/keyspaces/{Name}", """{"partitioning":"hash","partitions":6}""");
        var nodes = fixture.Cluster.Nodes;
        var served = new ConcurrentQueue<(string Receiver, string Range, string Leader)>();
        _servers.Answer = async (server, context) =>
        {
            await RelayAsync(context, nodes[server - 2].Http);
            if (context.Response.Headers["GrainDb-Served-By"].ToString().Split(", ") is [_, var range, var leader, ..])
                served.Enqueue(($"node={nodes[server - 2].Name}", range, leader));
        };
        await StartAsync([2, 3, 4], "PreferNearest=true;Timeout=60");
        await PutAllAsync();
        await _client.Transport.Leaders!.Reading;
        served.Clear();

        await PutAllAsync();

        Assert.Equal(Leaders.MissesBeforeRead, served.Count);
        Assert.InRange(served.DistinctBy(call => call.Range).Count(), 5, 6);
        foreach (var calls in served.GroupBy(call => call.Range))
            Assert.Equal(calls.SkipLast(1).Select(call => call.Leader), calls.Skip(1).Select(call => call.Receiver));

        async Task PutAllAsync()
        {
            for (var key = 0; key < Leaders.MissesBeforeRead; key++)
                await _client.Keyspace(Name).PutAsync($"{key}", "1", null, Ending);
        }
    }

    [Fact]
    public async Task The_client_follows_a_leader_to_its_new_address()
    {
        _servers.Answer = (server, context) => AnswerAsNodeAsync(server, context, leads: server is 3 or 4);
        await StartAsync([2, 3], "PreferNearest=true");
        await LearnLayoutAsync();
        Assert.Equal(3, await GetAsync());

        // The old address still answers, so only the regular lookup can tell.
        await _servers.StartAsync(4);
        NameStandsFor(2, 4);
        await RefreshAfterAsync(EndpointResolver.Interval);
        Assert.NotEqual(3, await GetAsync());
        await LearnLayoutAsync();

        Assert.Equal(4, await GetAsync());
        await _servers.WaitForAsync(request => request is { Server: 4, Path: "/health/live" });
    }

    [Fact]
    public async Task Every_kind_of_request_has_the_name_in_its_handshake_and_its_host_header()
    {
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _servers.Answer = async (server, context) =>
        {
            if (context.Request.Path == "/v1/kv/default/held")
                await release.Task;
            if (context.Request.Path == "/v1/bundle")
                context.Response.StatusCode = StatusCodes.Status404NotFound; // its call is then sent alone
            else
                await AnswerAsNodeAsync(server, context, leads: server == 2);
        };
        await StartAsync([2, 3], "PreferNearest=true");

        Assert.Equal(HealthStatus.Healthy, (await CheckHealthAsync()).Status);
        await LearnLayoutAsync();
        var (stream, _) = await _client.Transport.OpenAsync(Call.Harmless(HttpMethod.Get, "/v1/watch/default"), Ending);
        await stream!.DisposeAsync();
        var calls = Enumerable.Range(0, Bundler.FewCalls + 1).Select(_ => GetAsync("held")).ToArray();
        await _servers.WaitForAsync(request => request.Path == "/v1/bundle");
        release.SetResult();
        await Task.WhenAll(calls);
        await _servers.WaitForAsync(request => request.Path == "/health/live");

        Assert.Equal(7, _servers.Seen.DistinctBy(request => request.Path).Count());
        Assert.Equal([_servers.Host], _servers.Seen.Select(request => request.Host).Distinct());
        Assert.Equal([NamedServers.Name], _servers.ServerNames.Distinct());
    }

    [Fact]
    public async Task A_certificate_for_another_name_is_refused_and_the_error_has_name_and_address()
    {
        _servers.CertifiedName = "other.test";
        await StartAsync([2, 3]);

        var refused = await Assert.ThrowsAsync<GrainDbException>(() => GetAsync());

        Assert.Equal("untrusted_certificate", refused.Code);
        Assert.Contains($"{_servers.Url} at 127.0.0.3 is not trusted", refused.Detail, StringComparison.Ordinal);
        Assert.Empty(_servers.Seen);
    }

    [Fact]
    public async Task A_call_goes_on_when_all_addresses_have_changed_before_the_regular_lookup()
    {
        await StartAsync([2, 3]);
        Assert.Equal(2, await GetAsync());

        await _servers.StopAsync(2, 3);
        await _servers.StartAsync(4, 5);
        NameStandsFor(4, 5);
        _time.Advance(EndpointResolver.IntervalAfterFailure);

        Assert.Equal(4, await GetAsync());
        Assert.Equal(2, _lookups);
    }

    [Fact]
    public async Task A_write_goes_on_at_another_address_when_its_server_hangs()
    {
        await StartAsync([2, 3]);
        Assert.Equal(2, await GetAsync()); // so the connection that hangs comes from the pool
        _servers.Answer = (server, context) =>
            server == 2
                ? Task.Delay(Timeout.Infinite, context.RequestAborted)
                : NamedServers.AnswerWithNumberAsync(server, context);

        var put = _client.Keyspace("default").PutAsync("written", "1", null, Ending);
        await _servers.WaitForAsync(request => request.Path == "/v1/kv/default/written");
        _time.Advance(TimeSpan.FromSeconds(6));
        await put;

        Assert.Equal([(2, "5000ms"), (3, "2000ms")], _servers.Seen.Skip(1).Select(each => (each.Server, each.Timeout)));
        Assert.Equal(3, await GetAsync());
    }

    [Fact]
    public async Task A_call_that_is_under_way_ends_at_an_address_that_the_name_has_lost()
    {
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _servers.Answer = async (server, context) =>
        {
            await release.Task;
            await NamedServers.AnswerWithNumberAsync(server, context);
        };
        await StartAsync([2, 3], "Timeout=60");
        var call = GetAsync();
        await _servers.WaitForAsync(_ => true);

        NameStandsFor(3);
        await RefreshAfterAsync(EndpointResolver.Interval);
        release.SetResult();

        Assert.Equal((2, 3), (await call, await GetAsync()));
    }

    [Fact]
    public async Task Another_order_of_the_same_addresses_changes_nothing()
    {
        await StartAsync([2, 3]);
        await GetAsync();

        NameStandsFor(3, 2, 3);
        await RefreshAfterAsync(EndpointResolver.Interval);

        Assert.Equal((2, 2, 2), (await GetAsync(), _client.Transport.EndpointCount, _lookups));
    }

    [Theory]
    [InlineData(SocketError.TryAgain, 2)]
    [InlineData(SocketError.HostNotFound, 1)]
    public async Task Without_TLS_a_name_that_no_longer_exists_loses_its_addresses(SocketError error, int left)
    {
        var (time, lookups) = (new FakeTimeProvider(), 0);
        var endpoints = new Endpoints(["http://nodes.test:8080"], time);
        var resolver = new EndpointResolver(
            endpoints,
            _ =>
                ++lookups == 1
                    ? Task.FromResult(NamedServers.AddressesOf(2, 3))
                    : throw new SocketException((int)error),
            _ => false,
            time
        );
        await resolver.RefreshIfDue();

        time.Advance(EndpointResolver.Interval);
        await resolver.RefreshIfDue();
        await resolver.Lookups;

        Assert.Equal((2, left), (lookups, endpoints.Count));
    }

    [Theory]
    [InlineData(SocketError.TryAgain)]
    [InlineData(SocketError.HostNotFound)]
    [InlineData(SocketError.Success)] // an answer without addresses
    public async Task A_failing_lookup_keeps_the_last_addresses_until_they_are_too_old(SocketError error)
    {
        await StartAsync([2, 3]);
        await GetAsync();
        _lookUp = () =>
            error == SocketError.Success ? Task.FromResult<IPAddress[]>([]) : throw new SocketException((int)error);

        await RefreshAfterAsync(HostAddresses.MaxAge);
        await _servers.StopAsync(2);
        Assert.Equal((3, 2), (await GetAsync(), _lookups));

        await RefreshAfterAsync(EndpointResolver.Interval);
        Assert.StartsWith(
            $"No endpoint is ready. {_servers.Url} cannot be reached",
            (await CheckHealthAsync()).Description,
            StringComparison.Ordinal
        );

        NameStandsFor(2, 3);
        await RefreshAfterAsync(EndpointResolver.IntervalAfterFailure);
        Assert.Equal((2, 3), (_client.Transport.EndpointCount, await GetAsync()));
    }

    [Fact]
    public async Task A_slow_lookup_delays_no_call_and_counts_when_it_ends()
    {
        await StartAsync([2, 3]);
        await GetAsync();
        var slow = new TaskCompletionSource<IPAddress[]>();
        _lookUp = () => slow.Task;

        for (var round = 0; round < 3; round++)
        {
            _time.Advance(EndpointResolver.Interval);
            Assert.Equal(2, await GetAsync());
        }
        slow.SetResult(NamedServers.AddressesOf(3));
        await Resolver.Lookups;

        Assert.Equal((3, 2), (await GetAsync(), _lookups));
    }

    [Fact]
    public async Task The_first_call_goes_to_the_name_itself_if_the_lookup_is_slow()
    {
        await StartAsync([2, 3]);
        var (asked, slow) = (new TaskCompletionSource(), new TaskCompletionSource<IPAddress[]>());
        _lookUp = () => asked.TrySetResult() ? slow.Task : Task.FromResult(NamedServers.AddressesOf(3));

        var call = GetAsync();
        await asked.Task;
        _time.Advance(HostAddresses.Patience);

        Assert.Equal(3, await call);
        Assert.Equal("9500ms", Assert.Single(_servers.Seen).Timeout);
    }

    [Fact]
    public async Task An_idle_client_looks_nothing_up_and_its_next_call_waits_for_new_addresses()
    {
        await StartAsync([2, 3]);
        await GetAsync();
        var next = new TaskCompletionSource<IPAddress[]>();
        _lookUp = () => next.Task;

        _time.Advance(EndpointResolver.IdleAfter + EndpointResolver.Interval);
        Assert.True(Resolver.Lookups.IsCompleted);
        var call = GetAsync();
        next.SetResult(NamedServers.AddressesOf(3));

        Assert.Equal(3, await call);
    }

    [Fact]
    public async Task A_call_that_waits_for_the_first_lookup_can_be_cancelled()
    {
        await StartAsync([2]);
        _lookUp = () => new TaskCompletionSource<IPAddress[]>().Task;
        using var cancellation = new CancellationTokenSource();

        var call = _client.Keyspace("default").GetAsync("key", cancellation.Token);
        await cancellation.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
    }

    [Fact]
    public async Task Without_the_option_a_name_is_one_endpoint_whose_first_attempt_has_all_the_time()
    {
        await StartAsync([2, 3], "PreferNearest=true;ResolveEndpoints=false");

        await GetAsync();
        _time.Advance(EndpointResolver.Interval);
        await GetAsync();

        Assert.Equal(["10000ms", "10000ms"], _servers.Seen.Select(request => request.Timeout));
        Assert.Equal((1, 1), (_client.Transport.EndpointCount, _lookups));
    }

    [Theory]
    [InlineData(NamedServers.Name)]
    [InlineData("127.0.0.2")]
    public async Task An_endpoint_behind_a_proxy_is_not_resolved(string host)
    {
        var targets = new ConcurrentQueue<string?>();
        await using var proxy = await StubServer.StartAsync(context =>
        {
            targets.Enqueue(context.Request.Host.Value);
            return NamedServers.AnswerWithNumberAsync(0, context);
        });
        NameStandsFor(2, 3);
        var authority = _servers.Host.Replace(NamedServers.Name, host, StringComparison.Ordinal);
        Connect($"http://{authority}", "PreferNearest=true", new OneProxy(new(proxy.Urls.Single()), except: null));

        Assert.Equal(0, await GetAsync());

        Assert.Equal([authority], targets);
        Assert.Equal((1, 0), (_client.Transport.EndpointCount, _lookups));
    }

    [Fact]
    public async Task The_addresses_of_a_name_that_bypasses_the_proxy_bypass_it_too()
    {
        var proxied = 0;
        await using var proxy = await StubServer.ServeAsync(_ => Interlocked.Increment(ref proxied));
        await _servers.StartAsync(2, 3);
        NameStandsFor(2, 3);
        Connect(_servers.Url, "", new OneProxy(new(proxy.Urls.Single()), except: NamedServers.Name));

        var answer = await CheckHealthAsync();

        Assert.Equal((HealthStatus.Healthy, 2, 0), (answer.Status, _client.Transport.EndpointCount, proxied));
    }

    [Fact]
    public async Task Names_and_addresses_can_be_mixed_and_keep_their_order()
    {
        var endpoints = new Endpoints(["https://one/db/", "http://192.0.2.9:81", "http://bücher.test:82"], _time);
        var resolver = new EndpointResolver(endpoints, LookUpAsync, usesProxy: _ => false, _time);

        await resolver.RefreshIfDue();

        Assert.Equal(
            [
                ("https://192.0.2.1:443/db", "one"),
                ("https://[2001:db8::1]:443/db", "one"),
                ("http://192.0.2.9:81", null),
                ("http://192.0.2.1:82", "xn--bcher-kva.test:82"),
                ("http://[2001:db8::1]:82", "xn--bcher-kva.test:82"),
            ],
            endpoints.All.Select(endpoint => (endpoint.Address, endpoint.Host))
        );

        static Task<IPAddress[]> LookUpAsync(string host) =>
            Task.FromResult<IPAddress[]>([IPAddress.Parse("192.0.2.1"), IPAddress.Parse("2001:db8::1")]);
    }

    /// <summary>Answers as a node of a keyspace with one range.</summary>
    private static Task AnswerAsNodeAsync(int server, HttpContext context, bool leads) =>
        context.Request.Path.Value!.EndsWith("/layout", StringComparison.Ordinal)
            ? context.Response.WriteAsync(
                $$"""
                {"node":"n{{server}}","region":"eu",
                 "ranges":[{"id":1,"start64":"","leads":{{(leads ? "true" : "false")}}}]}
                """,
                context.RequestAborted
            )
            : NamedServers.AnswerWithNumberAsync(server, context);

    /// <summary>Passes a request on to a real node. The client gets the answer only after this has returned.</summary>
    private static async Task RelayAsync(HttpContext context, HttpClient node)
    {
        using var request = new HttpRequestMessage(new(context.Request.Method), context.Request.Path.Value);
        if (context.Request.ContentLength > 0)
            request.Content = new StreamContent(context.Request.Body);
        request.Headers.Add("GrainDb-Timeout", "60s");
        using var response = await node.SendAsync(request, context.RequestAborted);
        context.Response.StatusCode = (int)response.StatusCode;
        if (response.Headers.TryGetValues("GrainDb-Served-By", out var servedBy))
            context.Response.Headers["GrainDb-Served-By"] = servedBy.Single();
        // Without a length, the answer lasts until the handler ends.
        if (await response.Content.ReadAsByteArrayAsync(context.RequestAborted) is { Length: > 0 } body)
            await context.Response.Body.WriteAsync(body, context.RequestAborted);
    }

    private async Task StartAsync(int[] servers, string settings = "")
    {
        await _servers.StartAsync(servers);
        NameStandsFor(servers);
        Connect(_servers.Url, settings, proxy: null);
    }

    private void Connect(string url, string settings, IWebProxy? proxy)
    {
        // Without PreferNearest a test knows which address is in use.
        var options = GrainDbClientOptions.Parse(
            $"{url};CA={_servers.CaFile};ResolveEndpoints=true;PreferNearest=false;{settings}"
        );
        options.ConfigureHandler = handler =>
            (handler.ConnectTimeout, handler.UseProxy, handler.Proxy) = (Hanging.Limit, proxy is not null, proxy);
        options.LookUp = host =>
        {
            if (IPAddress.TryParse(host, out var address))
                return Task.FromResult<IPAddress[]>([address]);
            Interlocked.Increment(ref _lookups);
            return _lookUp();
        };
        _client = new(new Transport(options, GrainDbClient.CreateHandler(options), _time));
    }

    private void NameStandsFor(params int[] servers) =>
        _lookUp = () => Task.FromResult(NamedServers.AddressesOf(servers));

    /// <summary>Lets time pass, and waits for the lookup that the next call would start in the background.</summary>
    private async Task RefreshAfterAsync(TimeSpan time)
    {
        _time.Advance(time);
        await Resolver.RefreshIfDue();
        await Resolver.Lookups;
    }

    private async Task LearnLayoutAsync()
    {
        for (var call = 0; call < Leaders.MissesBeforeRead; call++)
            await GetAsync();
        await _client.Transport.Leaders!.Reading;
    }

    /// <summary>Returns the number of the server that answers.</summary>
    private async Task<int> GetAsync(string key = "key") =>
        int.Parse(
            (await _client.Keyspace("default").GetAsync(key, Ending).WaitAsync(Hanging.Limit, Ending))!.Value.Text
        );

    private Task<HealthCheckResult> CheckHealthAsync()
    {
        var check = new ReadinessCheck(_client.Backend);
        return check.CheckHealthAsync(new() { Registration = new("graindb", check, null, null) }, Ending);
    }

    /// <summary>A proxy for all hosts but one, also for loopback addresses.</summary>
    private sealed class OneProxy(Uri address, string? except) : IWebProxy
    {
        public ICredentials? Credentials { get; set; }

        public Uri GetProxy(Uri destination) => address;

        public bool IsBypassed(Uri host) => host.Host == except;
    }
}
