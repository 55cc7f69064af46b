using System.Net;
using GrainDb.Api.Telemetry;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Api.Tests.Telemetry;

public sealed class ConnectionPaceTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly ConnectionPace _pace;

    public ConnectionPaceTests() => _pace = new(processors: 2, mostWaiting: 100, _time);

    [Fact]
    public async Task Connections_need_no_time_while_no_call_waits()
    {
        _pace.HoldBack(isOverloaded: true);
        _time.Advance(ConnectionPace.HoldTime);

        Assert.All(await Task.WhenAll(Connect(100)), Assert.True);
    }

    [Theory]
    [InlineData(false, 16)]
    [InlineData(true, 2)]
    public async Task While_calls_wait_few_connections_are_served_and_the_newest_first(bool isOverloaded, int served)
    {
        _pace.HoldBack(isOverloaded);
        var connections = Connect(51)[1..]; // the first has had a round by itself

        Pass(rounds: 8);

        Assert.Equal(50 - served, _pace.Count);
        Assert.All(await Task.WhenAll(connections[^served..]), Assert.True);
        Pass(rounds: 200);
        Assert.All(await Task.WhenAll(connections), Assert.True);
    }

    [Fact]
    public async Task A_connection_is_given_up_if_it_is_closed_or_the_oldest_of_too_many()
    {
        _pace.HoldBack(isOverloaded: false);
        Assert.True(await Connect(1)[0]);

        Assert.False(await _pace.WaitAsync(host: null, new CancellationToken(canceled: true)));
        Assert.Equal(0, _pace.Count);
        Assert.False(await Connect(101)[0]);
        Assert.Equal(100, _pace.Count);
    }

    [Fact]
    public void A_host_that_connects_seldom_passes_one_that_floods()
    {
        var (flooding, probing) = (IPAddress.Parse("127.0.0.2"), IPAddress.Parse("127.0.0.3"));
        var cancellation = TestContext.Current.CancellationToken;
        for (var second = 0; second < 2; second++)
        {
            _pace.HoldBack(isOverloaded: true);
            var flood = Enumerable.Range(0, 40).Select(_ => _pace.WaitAsync(flooding, cancellation)).ToList();

            Assert.True(_pace.WaitAsync(probing, cancellation).IsCompletedSuccessfully);
            Assert.False(flood[^1].IsCompleted);
            _time.Advance(ConnectionPace.FirstOfHostEvery);
            _pace.HoldBack(isOverloaded: true);
        }
    }

    private Task<bool>[] Connect(int count) =>
        [.. Enumerable.Range(0, count).Select(_ => _pace.WaitAsync(host: null, TestContext.Current.CancellationToken))];

    private void Pass(int rounds)
    {
        for (var round = 0; round < rounds; round++)
            _time.Advance(ConnectionPace.HeldPause);
    }
}
