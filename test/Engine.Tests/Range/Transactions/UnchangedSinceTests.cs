using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>A commit can require that its written keys are unchanged since a time before its snapshot.</summary>
public sealed class UnchangedSinceTests
{
    private readonly ParticipantRig _rig = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_a_later_change_of_a_written_key_is_a_conflict(bool prepares)
    {
        var written = _rig.Range.Write(RangeRig.Put("k", "1")).Version;
        _rig.Range.Write(RangeRig.Put("read", "1"));

        Assert.Equal(ErrorCode.TransactionConflict, Run(written.Previous)?.Code);
        Assert.Null(Run(written));

        Failure? Run(Timestamp since)
        {
            var work = PutSince(since) with { ReadKeys = ["read"u8.ToArray()] };
            return prepares ? _rig.Prepare(work).Failure : _rig.Commit(work).Failure;
        }
    }

    [Fact]
    public void A_deletion_whose_tombstone_is_collected_is_still_a_conflict()
    {
        var written = _rig.Range.Write(RangeRig.Put("k", "1")).Version;
        _rig.Range.Write(RangeRig.Delete("k"));
        _rig.Range.Time.Advance(TimeSpan.FromHours(2));
        var threshold = _rig.Range.Write(RangeRig.Put("other", "1")).Version;
        var raising = _rig.Range.Leader.Retention.RaiseThresholdAsync(threshold);
        _rig.Range.Flush();
        Assert.True(raising.IsCompletedSuccessfully);
        while (!_rig.Range.Replica.CollectGarbageSlice(100)) { }

        Assert.Equal(ErrorCode.TransactionConflict, _rig.Commit(PutSince(written)).Failure?.Code);
        Assert.Null(_rig.Commit(PutSince(threshold)).Failure);
    }

    private TransactionWork PutSince(Timestamp since)
    {
        var id = _rig.NewId();
        return _rig.Work(id, id.Began, RangeRig.Put("k", "2")) with { UnchangedSince = since };
    }
}
