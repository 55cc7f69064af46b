using GrainDb.Engine.Tests.Eventual;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Disks;
using static GrainDb.Engine.Tests.Leader.RangeRig;

namespace GrainDb.Engine.Tests.Leader;

/// <summary>Removed data leaves the disk without further writes.</summary>
public sealed class ShrinkingTests
{
    private const int Keys = 40;

    /// <summary>The first size of a segment, the two slots of the promise, and two small checkpoints.</summary>
    private const int SmallBytes = 13_000;

    private static readonly string Value = new('v', 1000);

    [Fact]
    public async Task One_checkpoint_after_a_collection_gives_the_space_back()
    {
        var rig = await CollectedAsync();
        Assert.True(rig.Replica.ShouldCheckpoint());

        rig.Replica.Checkpoint(CancellationToken.None);

        Assert.InRange(rig.Disk.UsedBytes, 0, SmallBytes);
        Assert.False(rig.Replica.ShouldCheckpoint());
        Assert.Null(rig.Write(Put("later", "2")).Failure);
        var again = rig.Restart(rig.Disk.AfterProcessKill());
        Assert.Equal(("1", "2", null), (again.Read("kept"), again.Read("later"), again.Read("k0")));
    }

    [Fact]
    public async Task Records_that_a_follower_needs_go_when_it_has_them()
    {
        var rig = await CollectedAsync();
        rig.Replica.RetainFrom = new Lsn(2);
        rig.Replica.Checkpoint(CancellationToken.None);
        Assert.Equal((new Lsn(1), false), (rig.Replica.Log.FirstLsn, rig.Replica.ShouldCheckpoint()));

        rig.Pass(TimeSpan.FromSeconds(1));
        Assert.True(rig.Replica.ShouldCheckpoint());
        rig.Replica.Checkpoint(CancellationToken.None);

        Assert.InRange(rig.Disk.UsedBytes, 0, SmallBytes);
    }

    [Fact]
    public async Task A_crash_at_any_step_loses_nothing()
    {
        for (var (step, hasCrashed) = (0, true); hasCrashed; step++)
        {
            var (rig, left) = (await CollectedAsync(), step);
            rig.Disk.Faults = _ => left-- == 0 ? DiskFault.Crash : DiskFault.None;

            hasCrashed = Record.Exception(() => rig.Replica.Checkpoint(CancellationToken.None)) is not null;

            foreach (var outcome in (CrashOutcome[])[CrashOutcome.LoseUnsynced, CrashOutcome.KeepUnsynced])
            {
                var again = rig.Restart(rig.Disk.AfterPowerLoss(outcome));
                Assert.Equal(("1", null), (again.Read("kept"), again.Read("k0")));
                while (!again.Replica.CollectGarbageSlice(Keys)) { }
                if (again.Replica.ShouldCheckpoint())
                    again.Replica.Checkpoint(CancellationToken.None);
                Assert.InRange(again.Disk.UsedBytes, 0, SmallBytes + 16_384); // less is not worth a checkpoint
            }
        }
    }

    [Theory]
    [InlineData(".ckpt")]
    [InlineData(".copy")]
    public async Task One_damaged_checkpoint_loses_nothing_afterwards(string suffix)
    {
        var rig = await CollectedAsync();
        rig.Replica.Checkpoint(CancellationToken.None);
        var disk = rig.Disk.AfterProcessKill();
        var path = $"/range/{disk.ListFiles("/range").Single(name => name.EndsWith(suffix, StringComparison.Ordinal))}";

        disk.FlipBit(path, disk.ReadAll(path).Length - CheckpointFooter.Bytes - 1, bit: 0);

        Assert.Equal("1", rig.Restart(disk).Read("kept"));
    }

    [Fact]
    public async Task Files_with_a_large_older_checkpoint_shrink_after_they_are_opened()
    {
        var rig = await CollectedAsync();
        rig.Disk.Faults = step =>
            step.Path.Contains(".copy", StringComparison.Ordinal) ? DiskFault.Full : DiskFault.None;
        Assert.Throws<DiskFullException>(() => rig.Replica.Checkpoint(CancellationToken.None));
        var again = rig.Restart(rig.Disk.AfterProcessKill());

        Assert.True(again.Replica.ShouldCheckpoint());
        again.Replica.Checkpoint(CancellationToken.None);

        Assert.InRange(again.Disk.UsedBytes, 0, SmallBytes);
        Assert.False(again.Restart(again.Disk.AfterProcessKill()).Replica.ShouldCheckpoint());
    }

    [Fact]
    public async Task A_log_without_room_for_a_small_segment_is_not_full()
    {
        var rig = await CollectedAsync();
        rig.Disk.Faults = step =>
            step.Kind == DiskOperationKind.Create && step.Path.Contains("wal-", StringComparison.Ordinal)
                ? DiskFault.Full
                : DiskFault.None;

        rig.Replica.Checkpoint(CancellationToken.None);

        Assert.Equal((WalStatus.Healthy, 8192L), (rig.Replica.Log.Status, rig.Replica.Log.AllocatedBytes));
    }

    /// <summary>A leader sends a batch to its followers once it has the room. Its append must not fail.</summary>
    [Fact]
    public async Task Room_that_an_append_was_promised_stays()
    {
        var rig = await CollectedAsync();
        rig.Replica.Log.EnsureRoom(6000);

        rig.Replica.Checkpoint(CancellationToken.None);

        rig.Disk.CapacityBytes = rig.Disk.UsedBytes;
        Assert.Null(rig.Write([.. Enumerable.Range(0, 5).Select(key => Put($"k{key}", Value))]).Failure);
    }

    [Fact]
    public void A_replica_tells_the_threshold_that_would_free_most_of_it()
    {
        var rig = New();
        for (var key = 0; key < Keys; key++)
            rig.Write(Put($"k{key}", Value));
        rig.Write([.. Enumerable.Range(0, Keys / 2 - 1).Select(key => Delete($"k{key}"))]);
        Assert.Null(rig.Replica.FindShrinkingThreshold());

        var deleted = rig.Write([.. Enumerable.Range(Keys / 2, 2).Select(key => Delete($"k{key}"))]);
        rig.Write(Put("later", "1"));

        Assert.Equal(deleted.Version, rig.Replica.FindShrinkingThreshold());
    }

    [Fact]
    public void A_value_that_expires_much_later_does_not_delay_that_threshold()
    {
        var rig = New();
        rig.Write(Put("long", Value, timeToLive: TimeSpan.FromDays(9)));
        for (var key = 0; key < Keys; key++)
            rig.Write(Put($"k{key}", Value, timeToLive: TimeSpan.FromHours(1)));

        Assert.Equal(rig.Time.GetUtcNow().AddHours(1), rig.Replica.FindShrinkingThreshold()?.ToTime());
    }

    [Fact]
    public void An_eventual_replica_gives_the_space_of_deleted_values_back()
    {
        var rig = ReplicaRig.New(Interfaces.Eventual.ConflictPolicy.LastWriterWins);
        var large = new string('v', 600_000);
        foreach (var key in (string[])["a", "b"])
            rig.Write(ReplicaRig.Put(key, large));
        rig.Checkpoint();
        foreach (var key in (string[])["a", "b"])
            rig.Write(ReplicaRig.Delete(key));

        Assert.True(rig.Replica.ShouldCheckpoint());
        rig.Checkpoint();

        Assert.InRange(rig.Disk.UsedBytes, 0, SmallBytes);
        Assert.Equal(2, rig.Restart(rig.Disk.AfterProcessKill()).Replica.GetFigures().Keys);
    }

    /// <summary>A range whose checkpoint and log have values that were deleted and collected.</summary>
    private static async Task<RangeRig> CollectedAsync()
    {
        var rig = New();
        rig.Write(Put("kept", "1"));
        for (var key = 0; key < Keys; key++)
            rig.Write(Put($"k{key}", Value));
        rig.Replica.Checkpoint(CancellationToken.None);
        var deleted = rig.Write([.. Enumerable.Range(0, Keys).Select(key => Delete($"k{key}"))]);
        var raising = rig.Leader.Retention.RaiseThresholdAsync(deleted.Version);
        rig.Pass(TimeSpan.FromSeconds(1));
        Assert.Equal(deleted.Version, await raising);
        Assert.False(rig.Replica.ShouldCheckpoint());
        while (!rig.Replica.CollectGarbageSlice(Keys)) { }
        return rig;
    }
}
