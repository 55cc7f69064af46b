using GrainDb.Engine.Records;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Disks;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Replication;

public sealed class LogMergerTests : IDisposable
{
    private readonly RangeReplica _replica;
    private readonly Lock _logLock = new();
    private readonly LogApplier _applier;
    private readonly LogMerger _merger;

    public LogMergerTests()
    {
        var disk = new FaultyFileSystem();
        disk.CreateDirectory("/range");
        disk.SyncDirectory("/");
        _replica = RangeReplica.Open(
            ReplicaTrio.OptionsOf("node1"),
            disk,
            new HybridLogicalClock(new FakeTimeProvider(), HybridLogicalClock.DefaultMaxOffset)
        );
        _applier = new LogApplier(_replica, ReplicationOptions.Default, _logLock);
        _merger = new LogMerger(_replica, _applier);
    }

    [Fact]
    public void What_matches_stays_and_what_is_missing_is_appended()
    {
        using var locked = _logLock.EnterScope();
        Assert.Equal(new Lsn(3), _merger.Merge(Lsn.Zero, Records(1, 3, epoch: 1)));

        Assert.Equal(new Lsn(5), _merger.Merge(Lsn.Zero, Records(1, 5, epoch: 1)));
        Assert.Equal(new Lsn(2), _merger.Merge(Lsn.Zero, Records(1, 2, epoch: 1)));

        Assert.Equal((new Lsn(5), new Epoch(1)), End);
    }

    [Fact]
    public void The_first_record_that_differs_goes_with_all_behind_it()
    {
        using var locked = _logLock.EnterScope();
        _merger.Merge(Lsn.Zero, Records(1, 5, epoch: 1));

        _merger.Merge(new Lsn(2), Records(3, 3, epoch: 2));

        Assert.Equal((new Lsn(3), new Epoch(2)), End);
        Assert.True(_merger.Matches(new Lsn(2), new Epoch(1)));
    }

    [Fact]
    public void What_is_committed_is_never_taken_away()
    {
        using var locked = _logLock.EnterScope();
        _merger.Merge(Lsn.Zero, Records(1, 5, epoch: 1));
        _applier.Commit(new Lsn(3));

        Assert.Throws<InvalidDataException>(() => _merger.Merge(new Lsn(2), Records(3, 3, epoch: 2)));

        Assert.Equal((new Lsn(5), new Epoch(1)), End);
    }

    public void Dispose()
    {
        _merger.Dispose();
        _replica.Dispose();
    }

    private (Lsn, Epoch) End => (_replica.Log.LastLsn, _replica.Log.LastEpoch);

    private static byte[] Records(ulong first, ulong last, ulong epoch)
    {
        using var batch = new WalBatch();
        for (var lsn = first; lsn <= last; lsn++)
            batch.Add(RangeRecordType.Write, flags: 0, new Epoch(epoch), new Lsn(lsn), new Timestamp(lsn), "payload"u8);
        return batch.Bytes.ToArray();
    }
}
