using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Cluster.Tests.Ranges;

/// <summary>Which failures of an attempt end a request, and which are worth another attempt.</summary>
[OnlyInCi]
public sealed class RangeRouterTests
{
    private static readonly TimeSpan Budget = TimeSpan.FromHours(1);
    private static readonly Failure Electing = Failure.NotApplied(
        ErrorCode.Unavailable,
        "range 5 is electing its leader"
    );

    private readonly FakeRanges _ranges = new("n1");

    /// <summary>
    /// As in every rolling restart: the request has waited for a leader for a while, and the node that it is sent to at
    /// last has just stopped.
    /// </summary>
    [Fact]
    public async Task A_leader_s_node_that_has_just_stopped_fails_no_request_however_long_that_has_waited()
    {
        var began = _ranges.Time.GetTimestamp();
        var wasDown = false;

        var answer = await RunAsync(() =>
        {
            if (_ranges.Time.GetElapsedTime(began) < TimeSpan.FromSeconds(1))
                return Electing;
            if (wasDown)
                return null;
            wasDown = true;
            throw new PlacementUnavailableException("node n2 is down");
        });

        Assert.True(wasDown);
        Assert.Null(answer);
    }

    [Fact]
    public async Task That_every_node_of_a_range_is_down_is_told_soon()
    {
        var attempts = 0;

        var answer = await RunAsync(() =>
        {
            attempts++;
            throw new PlacementUnavailableException("no node of range 5 is up (n2)");
        });

        Assert.Equal((ErrorCode.Unavailable, "no node of range 5 is up (n2)"), (answer!.Code, answer.Detail));
        Assert.InRange(attempts, 2, 10);
    }

    /// <summary>
    /// As in every rolling restart. The leader's node said that it did not begin, so the write cannot happen twice.
    /// </summary>
    [Fact]
    public async Task A_write_that_a_stopping_node_rejected_is_sent_again()
    {
        var attempts = 0;

        var answer = await RunAsync(() => ++attempts == 1 ? throw CallFailures.Rejected() : null);

        Assert.Equal((2, null), (attempts, answer));
    }

    [Fact]
    public async Task A_write_whose_node_died_may_have_happened()
    {
        var attempts = 0;

        var answer = await RunAsync(() => ++attempts == 1 ? throw new SiloUnavailableException() : null);

        Assert.Equal((1, Outcome.Unknown), (attempts, answer!.Outcome));
    }

    /// <summary>The process stood still between two looks at the clock.</summary>
    [Fact]
    public async Task Time_that_is_over_before_the_range_is_asked_is_no_unexpected_error()
    {
        await _ranges.Cache.RefreshAsync(TestContext.Current.CancellationToken);

        var answer = await _ranges.Calls.RunAsync<Failure?>(
            RequestKind.Step,
            _ => new(new TaskCompletionSource<Failure?>().Task),
            TimeSpan.FromSeconds(-1),
            TestContext.Current.CancellationToken
        );

        Assert.Equal(ErrorCode.OutcomeUnknown, answer!.Code);
    }

    /// <summary>A host that was given up disposes its parts under the requests that still run.</summary>
    [Theory]
    [InlineData(false, true, ErrorCode.Internal, Outcome.Unknown)]
    [InlineData(true, true, ErrorCode.OutcomeUnknown, Outcome.Unknown)]
    [InlineData(true, false, ErrorCode.Unavailable, Outcome.NotApplied)]
    public async Task An_unexpected_error_is_internal_unless_the_node_is_stopping(
        bool isStopping,
        bool isWrite,
        ErrorCode code,
        Outcome outcome
    )
    {
        await _ranges.Cache.RefreshAsync(TestContext.Current.CancellationToken);
        _ranges.Host.IsLeaving = isStopping;

        var answer = await _ranges.Calls.RunAsync<Failure?>(
            isWrite ? RequestKind.Step : RequestKind.Read,
            _ => throw new InvalidOperationException("a part is gone"),
            Budget,
            TestContext.Current.CancellationToken
        );

        Assert.Equal((code, outcome), (answer!.Code, answer.Outcome));
    }

    private async Task<Failure?> RunAsync(Func<Failure?> attempt)
    {
        await _ranges.Cache.RefreshAsync(TestContext.Current.CancellationToken);
        return await _ranges.PassTimeAsync(
            _ranges
                .Calls.RunAsync<Failure?>(
                    RequestKind.Step,
                    _ => new(attempt()),
                    Budget,
                    TestContext.Current.CancellationToken
                )
                .AsTask()
        );
    }
}
