using GrainDb.Engine.Eventual;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Eventual;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Eventual;

/// <summary>A replica opens without the records that only its journal had.</summary>
public sealed class ForgetfulReplicaTests
{
    [Fact]
    public void It_keeps_its_epoch_with_all_earlier_states_and_needs_a_repair()
    {
        var disk = new FaultyFileSystem();
        Journal.Create(disk, "/journal");
        using var journal = new Journal(disk, "/journal", new() { LapBytes = 8192 }, _ => Assert.Fail("it can spill"));
        journal.Start(salt: 1);
        var before = new ReplicaRig(disk, ConflictPolicy.Siblings, ReplicaStanding.First, journal: journal);
        _ = before.Replica.WriteAsync(ReplicaRig.Put("early", "v"), configuration: 0);
        before.Flush();
        _ = before.Replica.OpenExchangeAsync(new(ReplicaRig.Id, 0, Epoch: 1));
        before.Flush();
        _ = before.Replica.WriteAsync(ReplicaRig.Put("late", "v"), configuration: 0);
        before.Flush();

        var left = disk.AfterPowerLoss(CrashOutcome.LoseUnsynced);
        var after = new ReplicaRig(
            left,
            ConflictPolicy.Siblings,
            ReplicaStanding.First,
            newActor: Guid.NewGuid()
        ).Replica;

        Assert.Equal([2, 1], [before.Replica.GetFigures().Keys, after.GetFigures().Keys]);
        Assert.Equal((1L, true), (after.Standing.Epoch, after.Standing.NeedsRepair));
        Assert.True(after.MayLackRequest("any"));
    }
}
