using GrainDb.Engine.Replication;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Replication;

public sealed class LogApplierTests
{
    private readonly RangeRig _rig = RangeRig.New();
    private readonly Lock _logLock = new();
    private readonly LogApplier _applier;

    public LogApplierTests() => _applier = new LogApplier(_rig.Replica, ReplicationOptions.Default, _logLock);

    [Fact]
    public void What_a_leader_closed_counts_once_everything_before_it_is_applied()
    {
        using var locked = _logLock.EnterScope();
        var closed = _rig.Clock.Now();
        _applier.Commit(_rig.Replica.AppliedLsn, verified: _rig.Replica.AppliedLsn.Next, closed);
        _applier.ApplySome();
        Assert.Equal(Timestamp.Zero, _applier.Closed);

        _rig.Write(RangeRig.Put("k", "v"));
        _applier.ApplySome();

        Assert.Equal(closed, _applier.Closed);
    }

    [Fact]
    public void What_was_closed_behind_truncated_records_counts_no_more()
    {
        using var locked = _logLock.EnterScope();
        _applier.Commit(_rig.Replica.AppliedLsn, verified: _rig.Replica.AppliedLsn.Next, _rig.Clock.Now());
        lock (_rig.Replica.Gate)
            _applier.Truncate(_rig.Replica.AppliedLsn.Next);

        _rig.Write(RangeRig.Put("k", "v"));
        _applier.ApplySome();

        Assert.Equal(Timestamp.Zero, _applier.Closed);
    }

    [Fact]
    public void A_committed_record_that_is_not_in_the_log_stops_the_range()
    {
        using var locked = _logLock.EnterScope();
        _applier.Commit(_rig.Replica.AppliedLsn.Next);

        Assert.True(_applier.HasUnapplied);
        Assert.Throws<InvalidDataException>(() => _applier.ApplySome());
    }
}
