using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Routing;

/// <summary>Which of the requests that wait for a range may go on, and when.</summary>
public sealed class RangeWaitsTests
{
    private const int Many = 100;

    private readonly FakeTimeProvider _time = new();
    private readonly RangeWaits _waits;
    private readonly long _failedAt;

    public RangeWaitsTests()
    {
        _waits = new(_time);
        _failedAt = _time.GetTimestamp();
    }

    [Fact]
    public void A_few_requests_all_try() => Assert.Equal(10, Attempts(Wait(range: 7, 10)));

    [Fact]
    public void One_of_many_requests_probes_and_each_tries_once_a_second()
    {
        var waiting = Wait(range: 7, Many);
        Assert.Equal(1, Attempts(waiting));
        _time.Advance(TimeSpan.FromMilliseconds(100));
        Assert.Equal(1, Attempts(waiting));
        _time.Advance(TimeSpan.FromMilliseconds(900));
        Assert.Equal(Many, Attempts(waiting));
    }

    [Fact]
    public void All_follow_when_one_is_served()
    {
        var waiting = Wait(range: 7, Many);
        _time.Advance(TimeSpan.FromMilliseconds(10));
        _waits.Leave(waiting[0], isServed: false);
        Assert.Equal(1, Attempts(waiting[1..]));
        _waits.Leave(waiting[1], isServed: true);
        Assert.Equal(Many - 2, Attempts(waiting[2..]));
    }

    [Fact]
    public void The_requests_for_one_range_delay_none_for_another()
    {
        Assert.Equal(1, Attempts(Wait(range: 7, Many)));
        Assert.Equal(1, Attempts(Wait(range: 8, 1)));
    }

    [Fact]
    public void A_range_that_serves_now_and_then_does_not_take_all_operations()
    {
        var waiting = Wait(range: 7, RangeWaits.MostWaitingBriefly + 2);
        _waits.Leave(waiting[0], isServed: true);
        Assert.False(_waits.MayWait(waiting[1]));
        _waits.Leave(waiting[1], isServed: false);
        Assert.True(_waits.MayWait(waiting[2]));
    }

    [Fact]
    public void Many_requests_wait_for_an_election_but_not_for_a_full_disk()
    {
        var last = Wait(range: 7, RangeWaits.MostWaiting + 1)[^1];
        Assert.False(_waits.MayWait(last, retryAfter: TimeSpan.FromSeconds(5)));
        _time.Advance(RangeWaits.Patience * 0.9);
        Assert.True(_waits.MayWait(last));
        _time.Advance(RangeWaits.Patience * 0.2);
        Assert.False(_waits.MayWait(last));
    }

    private RangeWaits.Outage[] Wait(int range, int requests)
    {
        var descriptor = new RangeDescriptor(new(range), "default", [], null, Generation: 1, []);
        return [.. Enumerable.Range(0, requests).Select(_ => _waits.Enter([descriptor])!)];
    }

    private int Attempts(RangeWaits.Outage[] waiting) => waiting.Count(outage => _waits.MayAttempt(outage, _failedAt));
}
