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

        Assert.False(await _pace.WaitAsync(new CancellationToken(canceled: true)));
        Assert.Equal(0, _pace.Count);
        Assert.False(await Connect(101)[0]);
        Assert.Equal(100, _pace.Count);
    }

    private Task<bool>[] Connect(int count) =>
        [.. Enumerable.Range(0, count).Select(_ => _pace.WaitAsync(TestContext.Current.CancellationToken))];

    private void Pass(int rounds)
    {
        for (var round = 0; round < rounds; round++)
            _time.Advance(ConnectionPace.HeldPause);
    }
}
