using GrainDb.Engine.Sagas;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Sagas;

public sealed class CallLimiterTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly CallLimiter _limiter;
    private readonly List<int> _granted = [];

    public CallLimiterTests() => _limiter = new CallLimiter(_time);

    [Fact]
    public void Calls_beyond_the_bound_get_their_turns_in_order_except_one_that_has_left()
    {
        var running = Request(CallLimiter.MaxExternal, SagaCallKind.External);
        var waiting = Request(4, SagaCallKind.External);
        Assert.All(running, permit => Assert.True(permit.IsGranted));
        Assert.Equal(4, _limiter.Waiting);

        waiting[1].Release();
        Assert.Empty(_granted);
        running[7].Release();
        running[3].Release();

        Assert.Equal([0, 2], _granted);
        Assert.False(waiting[3].IsGranted);
    }

    [Fact]
    public void A_full_queue_delays_no_other_service_and_no_other_transactional_action()
    {
        Request(CallLimiter.MaxExternal, SagaCallKind.External);
        Request(CallLimiter.MinTransactional, SagaCallKind.Transactional);

        Assert.False(Request(1, SagaCallKind.External, action: "other")[0].IsGranted);
        Assert.False(Request(1, SagaCallKind.Transactional)[0].IsGranted);
        Assert.True(Request(1, SagaCallKind.External, service: "other")[0].IsGranted);
        Assert.True(Request(1, SagaCallKind.Transactional, action: "other")[0].IsGranted);
        Assert.Null(_limiter.Request(Step("shop", "take"), SagaCallKind.BuiltIn, () => { }));
    }

    [Fact]
    public void The_bound_of_transactions_grows_while_calls_are_quick_and_shrinks_when_they_are_slow()
    {
        var permits = Request(1_000, SagaCallKind.Transactional);

        Assert.Equal([16, 32, 64, 64], Enumerable.Range(0, 4).Select(_ => Round(permits, CallLimiter.SlowCall / 2)));
        Assert.Equal([8, 8], Enumerable.Range(0, 2).Select(_ => Round(permits, CallLimiter.SlowCall)));
    }

    [Fact]
    public void A_slow_external_service_keeps_its_bound()
    {
        var permits = Request(1_000, SagaCallKind.External);

        Assert.Equal(CallLimiter.MaxExternal, Round(permits, TimeSpan.FromSeconds(10)));
    }

    /// <summary>All calls that have their turns run for some time. Returns how many have their turns then.</summary>
    private int Round(List<CallLimiter.Permit> permits, TimeSpan duration)
    {
        var running = permits.FindAll(permit => permit.IsGranted);
        permits.RemoveAll(permit => permit.IsGranted);
        running.ForEach(permit => permit.Begin());
        _time.Advance(duration);
        running.ForEach(permit => permit.Release());
        return permits.Count(permit => permit.IsGranted);
    }

    private List<CallLimiter.Permit> Request(
        int calls,
        SagaCallKind kind,
        string service = "shop",
        string action = "take"
    ) =>
        [
            .. Enumerable
                .Range(0, calls)
                .Select(i => _limiter.Request(Step(service, action), kind, () => _granted.Add(i))!),
        ];

    private static SagaStep Step(string service, string action) =>
        new(
            "step",
            service,
            action,
            null,
            SagaStepKind.Pivot,
            null,
            TimeSpan.FromSeconds(1),
            SagaRetry.Default,
            null,
            default
        );
}
