using System.Net;
using System.Net.Sockets;
using GrainDb.Client.Core;
using GrainDb.Client.Http;
using GrainDb.Shared;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

/// <summary>Connections while lookups are slow. Each lookup ends when the test says so.</summary>
public sealed class HostAddressesTests
{
    private const string Host = "db.test";

    private static readonly IPAddress[] First = [IPAddress.Loopback];
    private static readonly IPAddress[] Second = [IPAddress.Parse("127.0.0.2")];

    private readonly FakeTimeProvider _time = new();
    private readonly List<TaskCompletionSource<IPAddress[]>> _lookups = [];
    private HostAddresses _addresses;

    public HostAddressesTests() => _addresses = new(LookUpAsync, _time);

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_client_names_a_slow_lookup_and_connects_once_that_has_ended()
    {
        await using var server = await StubServer.ServeAsync(context => context.Response.StatusCode = 204);
        _addresses = new(LookUpAsync, TimeProvider.System);
        var endpoint = $"http://{Host}:{new Uri(server.Urls.Single()).Port}";

        var slow = Failure.Unreachable($"{endpoint} cannot be reached: The DNS lookup of {Host} did not end in time. ");

        // The first attempt waits until its time for a connection is over, and the second one does not wait.
        foreach (var connectTimeout in (TimeSpan[])[TimeSpan.FromMilliseconds(500), Hanging.Limit * 2])
        {
            var failure = (await PutAsync(connectTimeout))!;
            Assert.StartsWith(slow.Detail, failure.Detail, StringComparison.Ordinal);
            Assert.Equal(slow, failure with { Detail = slow.Detail });
        }

        Assert.Single(_lookups).SetResult(First);

        // The next lookup never ends, so only the remembered address can serve.
        Assert.Null(await PutAsync(Hanging.Limit));

        async Task<Failure?> PutAsync(TimeSpan connectTimeout)
        {
            using var handler = new SocketsHttpHandler
            {
                UseProxy = false,
                ConnectCallback = _addresses.OpenAsync,
                ConnectTimeout = connectTimeout,
            };
            using var transport = new Transport(new() { Endpoints = [endpoint] }, handler, TimeProvider.System);
            return (await transport.TryAsync(Call.Write(HttpMethod.Put, "/"), Hanging.Limit, Ending)).Failure;
        }
    }

    [Fact]
    public async Task The_addresses_of_a_lookup_that_ended_too_late_serve_while_the_next_one_is_slow()
    {
        await Assert.ThrowsAsync<SocketException>(() => _addresses.FindAsync(Host, new(canceled: true)));
        _lookups[0].SetResult(First);

        Assert.Equal(First, await FindAfterPatienceAsync());
        Assert.Equal(First, await FindAfterPatienceAsync());
        Assert.Equal(2, _lookups.Count);

        _lookups[1].SetResult(Second);
        Assert.Equal(Second, await FindAfterPatienceAsync());
    }

    [Fact]
    public async Task A_lookup_that_ends_in_time_wins_over_the_last_addresses()
    {
        await AnswerAsync(First);

        Assert.Equal(Second, await AnswerAsync(Second));
    }

    [Fact]
    public async Task Old_addresses_are_not_used()
    {
        await AnswerAsync(First);
        _time.Advance(HostAddresses.MaxAge + TimeSpan.FromSeconds(1));

        await Assert.ThrowsAsync<SocketException>(() => _addresses.FindAsync(Host, new(canceled: true)));
    }

    [Theory, InlineData(SocketError.HostNotFound), InlineData(SocketError.NoData)]
    public async Task The_addresses_of_a_name_that_is_gone_are_forgotten(SocketError error)
    {
        await AnswerAsync(First);

        var failure = await Assert.ThrowsAsync<SocketException>(() => FailAsync(error));

        Assert.Equal(error, failure.SocketErrorCode);
        await Assert.ThrowsAsync<SocketException>(() => _addresses.FindAsync(Host, new(canceled: true)));
    }

    [Fact]
    public async Task The_last_addresses_serve_while_the_name_servers_fail_but_get_no_younger()
    {
        await AnswerAsync(First);
        _time.Advance(HostAddresses.MaxAge);

        Assert.Equal(First, await FailAsync(SocketError.TryAgain));
        Assert.Equal(First, await FailAsync(SocketError.TryAgain));

        _time.Advance(TimeSpan.FromSeconds(1));
        await Assert.ThrowsAsync<SocketException>(() => FailAsync(SocketError.TryAgain));
    }

    private Task<IPAddress[]> LookUpAsync(string host)
    {
        _lookups.Add(new());
        return _lookups[^1].Task;
    }

    /// <summary>Ends a new lookup in time, and returns what its caller gets.</summary>
    private Task<IPAddress[]> AnswerAsync(IPAddress[] addresses)
    {
        var finding = _addresses.FindAsync(Host, Ending);
        _lookups[^1].SetResult(addresses);
        return finding;
    }

    private Task<IPAddress[]> FailAsync(SocketError error)
    {
        var finding = _addresses.FindAsync(Host, Ending);
        _lookups[^1].SetException(new SocketException((int)error));
        return finding;
    }

    private Task<IPAddress[]> FindAfterPatienceAsync()
    {
        var finding = _addresses.FindAsync(Host, Ending);
        _time.Advance(HostAddresses.Patience);
        return finding.WaitAsync(Hanging.Limit, Ending);
    }
}
