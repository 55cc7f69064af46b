using GrainDb.Engine.Runs;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Tests.Replication;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>A damaged run gives errors and never wrong answers, and a sound replica repairs it.</summary>
public sealed class DamagedRunTests
{
    [Fact]
    public void A_flipped_bit_anywhere_is_found_by_the_scrub_and_changes_no_answer()
    {
        var replica = RunCrashTests.Filled();
        replica.Storage.Cache.FixedCapacity = 0;
        var reads = Enumerable
            .Range(0, 12)
            .Select(
                Func<object?> (key) =>
                    () => replica.Decide(store => store.Get(DiskReplica.Bytes($"k{key}"), new(45)))?.Value.ToArray()
            )
            .Append(replica.Content)
            .Select(read => (Read: read, Expected: read()))
            .ToList();
        var refused = 0;
        foreach (var path in replica.RunPaths[^2..])
        {
            for (var offset = 0; offset < replica.Disk.ReadAll(path).Length; offset += Effort.Of(11, 3))
            {
                replica.Disk.FlipBit(path, offset, offset % 8);
                Assert.Equal(
                    path,
                    Assert.Single(RunVerifier.Check(replica.Disk, replica.Directory, _ => true)).Damage.File
                );
                foreach (var (read, expected) in reads)
                {
                    try
                    {
                        Assert.Equal(expected, read());
                    }
                    catch (Exception exception) when (exception is GrainDbException or WalCorruptionException)
                    {
                        refused++;
                    }
                }

                replica.Disk.FlipBit(path, offset, offset % 8);
            }
        }

        Assert.InRange(refused, 100, int.MaxValue);
    }

    [Fact]
    public void The_other_checkpoint_stands_in_for_a_damaged_manifest()
    {
        var replica = RunCrashTests.Filled();
        replica.Checkpoint();
        var path = $"/range/{WalFileNames.Checkpoint(replica.Replica.AppliedLsn)}";
        var expected = replica.Content();
        for (var offset = 0; offset < replica.Disk.ReadAll(path).Length; offset += 7)
        {
            var disk = replica.Disk.AfterPowerLoss(CrashOutcome.KeepUnsynced);
            disk.FlipBit(path, offset, offset % 8);
            var again = new DiskReplica(disk);
            again.Merge();
            Assert.Equal(expected, again.Content());
        }
    }

    [Fact]
    public void A_salvage_goes_on_behind_a_damaged_block()
    {
        var replica = new DiskReplica(new());
        replica.Write(1, [.. Enumerable.Range(10, 40).Select(key => RangeRig.Put($"k{key}", "v"))]);
        replica.Replica.Flush();
        replica.Disk.FlipBit(replica.RunPaths[0], 0, 0);
        var (layers, skipped, found) = (replica.Owner.Stack!.Layers, 0, 0);
        var cursor = new RunCursor(layers.Directory, layers.Runs[0], ReadMode.PastCache)
        {
            SkippedDamage = _ => skipped++,
        };

        for (cursor.Seek([], default); cursor.IsValid; cursor.Next())
            found++;

        Assert.Equal((1, 34), (skipped, found));
    }

    [Fact]
    public void A_damaged_file_keeps_its_mark_in_the_range_that_is_split_off()
    {
        var replica = RunCrashTests.Filled();
        replica.Disk.FlipBit(replica.RunPaths[^1], 0, 0);
        replica.Storage.Scrub(replica.Disk, replica.Directory, _ => true);
        replica.Split(60, DiskReplica.Bytes("a"));

        Assert.True(replica.Fill("/right").Replica.HasDamagedRun);
    }

    [Fact]
    public void A_missing_file_is_damage_from_the_start()
    {
        var replica = RunCrashTests.Filled();
        replica.Disk.Delete(replica.RunPaths[^1]);

        var again = new DiskReplica(replica.Disk.AfterProcessKill());

        Assert.True(again.Replica.HasDamagedRun);
        Assert.Throws<WalCorruptionException>(again.Content);
    }

    [Fact]
    public void Two_damaged_followers_keep_the_quorum_and_get_sound_copies()
    {
        var trio = new ReplicaTrio();
        var leader = TrioSteps.Start(trio, "node1");
        TrioSteps.Write(trio, leader, "old", "1");
        trio.Pass(500);
        string[] damaged = ["node2", "node3"];
        foreach (var node in damaged)
        {
            var replica = trio.Replicas[node].Replica;
            replica.Flush();
            replica.Checkpoint(CancellationToken.None);
            trio.Disks[node].FlipBit($"/range/{WalFileNames.Run(1)}", 0, 0);
            Assert.True(replica.Options.Runs!.Scrub(trio.Disks[node], "/range", _ => true));
        }

        Assert.Null(TrioSteps.Write(trio, leader, "new", "2").Failure);
        Assert.False(leader.IsCaughtUp(ReplicaTrio.IdOf("node2").Id));
        Assert.True(leader.Replica.ShouldCheckpoint());
        leader.Replica.Checkpoint(CancellationToken.None);
        trio.Pass(1000);
        trio.Kill("node1");
        Array.ForEach(damaged, trio.OpenAgain);

        var next = TrioSteps.Start(trio, "node2");
        Assert.Equal(("1", "2"), (TrioSteps.Read(trio, next, "old"), TrioSteps.Read(trio, next, "new")));
        Assert.All(damaged, node => Assert.Empty(RunVerifier.Check(trio.Disks[node], "/range", _ => true)));
    }

    [Fact]
    public void Each_file_is_scrubbed_once_in_each_interval()
    {
        var replica = RunCrashTests.Filled();
        var hours = Enumerable.Range(0, 2 * 168).Select(hour => DateTimeOffset.UnixEpoch.AddHours(hour)).ToList();

        Assert.All(RunVerifier.FilesOf(replica.Disk, replica.Directory), file =>
            Assert.Equal(
                2,
                hours.Count(hour => ScrubSchedule.IsDue(file, TimeSpan.FromDays(7), hour, hour.AddHours(1)))
            )
        );
    }
}
