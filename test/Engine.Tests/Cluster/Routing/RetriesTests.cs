using GrainDb.Engine.Ranges;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Tests.Routing;

/// <summary>The router's table.</summary>
public sealed class RetriesTests
{
    private static readonly WriteAttempts WithId = new(new WriteId(new Timestamp(7), 1), HasKey: false);
    private static readonly Failure Lost = Failure.Unknown(ErrorCode.OutcomeUnknown, "no answer");
    private static readonly Failure Electing = Failure.NotApplied(ErrorCode.Unavailable, "no leader");

    [Theory]
    [InlineData("Read", ErrorCode.Unavailable, "PauseAndRefresh")]
    [InlineData("Read", ErrorCode.SnapshotTooOld, "Return")]
    [InlineData("ReplicaRead", ErrorCode.Unavailable, "Return")]
    [InlineData("ReplicaRead", ErrorCode.RangeMoved, "PauseAndRefresh")]
    [InlineData("Step", ErrorCode.RangeMoved, "PauseAndRefresh")]
    [InlineData("Step", ErrorCode.OutcomeUnknown, "Return")]
    [InlineData("Write", ErrorCode.Unavailable, "PauseAndRefresh")]
    [InlineData("Write", ErrorCode.KeyspaceNotFound, "LookUpKeyspace")]
    [InlineData("Write", ErrorCode.Overloaded, "Return")]
    [InlineData("Write", ErrorCode.OutcomeUnknown, "Pause")]
    [InlineData("CatalogWrite", ErrorCode.Unavailable, "Return")]
    [InlineData("CatalogWrite", ErrorCode.OutcomeUnknown, "Pause")]
    public void The_first_failure(string kind, ErrorCode code, string next)
    {
        var retries = new Retries(Enum.Parse<RequestKind>(kind), WithId);
        var failure = code == ErrorCode.OutcomeUnknown ? Lost : Failure.NotApplied(code, "refused");
        Assert.Equal(Enum.Parse<NextStep>(next), After(ref retries, failure));
    }

    [Fact]
    public void A_write_that_the_range_cannot_recognize_is_not_repeated()
    {
        var retries = new Retries(RequestKind.Write, new(WriteId.None, HasKey: false));
        Assert.Equal(NextStep.Return, After(ref retries, Lost));
    }

    [Fact]
    public void A_write_takes_its_spare_id_after_a_refusal_but_not_after_a_lost_answer()
    {
        var refused = new Retries(RequestKind.Write, new(WriteId.None, HasKey: true), WithId.Id);
        var lost = refused;
        After(ref refused, Electing);
        Assert.Equal(WithId.Id, refused.Write.Id);

        After(ref lost, Lost);
        After(ref lost, Electing);
        Assert.True(lost.Write.Id.IsNone);
    }

    [Fact]
    public void After_a_lost_answer_no_refusal_and_no_timeout_says_that_nothing_happened()
    {
        var retries = new Retries(RequestKind.Write, WithId);
        After(ref retries, Lost);
        Assert.True(retries.Write.IsRepetition);
        Assert.Equal(NextStep.PauseAndRefresh, After(ref retries, Electing));
        Assert.Equal(Lost, retries.GiveUp(Electing));

        var invalid = Failure.NotApplied(ErrorCode.InvalidRequest, "refused");
        Assert.Equal(NextStep.GiveUp, After(ref retries, invalid));
        Assert.Equal(Lost, retries.GiveUp(invalid));
    }

    [Theory]
    [InlineData("Read", "RepeatAtOnce")]
    [InlineData("Step", "Return")]
    [InlineData("Write", "Pause")]
    public void Only_a_read_goes_to_a_successor_at_once(string kind, string next)
    {
        var retries = new Retries(Enum.Parse<RequestKind>(kind), WithId);
        var failure = retries.HasEffect ? Lost : Electing;
        Assert.Equal(Enum.Parse<NextStep>(next), After(ref retries, failure, AttemptEnd.LeaderReplaced));
    }

    [Fact]
    public void The_time_without_a_node_counts_from_the_first_of_such_failures_in_a_row()
    {
        var retries = new Retries(RequestKind.Read, default);
        Assert.Equal(NextStep.PauseAndRefresh, After(ref retries, Electing, AttemptEnd.NoNode));
        Assert.Equal(NextStep.PauseAndRefresh, After(ref retries, Electing, seconds: 1));
        Assert.Equal(NextStep.PauseAndRefresh, After(ref retries, Electing, AttemptEnd.NoNode, seconds: 2));
        Assert.Equal(NextStep.GiveUp, After(ref retries, Electing, AttemptEnd.NoNode, seconds: 2.6));
    }

    [Fact]
    public void A_write_of_the_catalog_is_repeated_for_five_seconds()
    {
        var retries = new Retries(RequestKind.CatalogWrite, WithId);
        Assert.Equal(NextStep.Pause, After(ref retries, Lost, seconds: 30));
        Assert.Equal(NextStep.Pause, After(ref retries, Electing, seconds: 34));
        Assert.Equal(NextStep.GiveUp, After(ref retries, Electing, seconds: 36));
    }

    private static NextStep After(
        ref Retries retries,
        Failure failure,
        AttemptEnd end = AttemptEnd.Failed,
        double seconds = 0
    ) => retries.After(failure, end, isIdUnusable: false, TimeSpan.FromSeconds(seconds));
}
