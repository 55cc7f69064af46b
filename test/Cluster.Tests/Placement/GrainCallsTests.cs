using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Cluster.Tests.Placement;

/// <summary>Only a call that no grain can have begun is a failure without effect.</summary>
public sealed class GrainCallsTests
{
    private static readonly Failure Unanswered = Failure.Unknown(ErrorCode.OutcomeUnknown, "no answer");

    public static TheoryData<Exception, Outcome?> Exceptions =>
        new()
        {
            { new PlacementUnavailableException("node n2 is down"), Outcome.NotApplied },
            { CallFailures.Rejected(), Outcome.NotApplied },
            { new SiloUnavailableException(), Outcome.Unknown },
            { new TimeoutException(), Outcome.Unknown },
            { new OrleansException(), Outcome.Unknown },
            { new InvalidOperationException(), null },
            { new OperationCanceledException(), null },
        };

    [Theory]
    [MemberData(nameof(Exceptions), DisableDiscoveryEnumeration = true)]
    public void An_exception_tells_whether_the_grain_may_have_run(Exception exception, Outcome? outcome) =>
        Assert.Equal(outcome, GrainCalls.ToFailure(exception, Unanswered)?.Outcome);
}
