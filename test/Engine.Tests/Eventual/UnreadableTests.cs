using System.Text;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Disks;
using static GrainDb.Engine.Tests.Eventual.ReplicaRig;

namespace GrainDb.Engine.Tests.Eventual;

/// <summary>What eventual replicas and hint logs do with bytes that they cannot read.</summary>
public sealed class UnreadableTests
{
    private const byte Unknown = 99;

    [Theory]
    [InlineData("record", false)]
    [InlineData("flag", false)]
    [InlineData("block", false)]
    [InlineData("standing", false)]
    [InlineData("record", true)]
    [InlineData("flag", true)]
    [InlineData("block", true)]
    public void What_is_unknown_is_of_a_newer_program(string what, bool isHintLog)
    {
        var disk = new FaultyFileSystem();
        using (var log = WriteAheadLog.Open(Small, disk, "/eventual", new RangeId(isHintLog ? -1 : 7), Id))
        {
            var standing = ReplicaStanding.First.Encode();
            standing[1] |= (byte)(what == "standing" ? 0x80 : 0);
            using var batch = new WalBatch();
            batch.Add(
                what == "record" ? Unknown
                    : isHintLog ? HintRecordType.Closed
                    : EventualRecordType.Standing,
                (byte)(what == "flag" ? 1 : 0),
                new(1),
                new(1),
                Timestamp.Zero,
                isHintLog ? new byte[16] : standing
            );
            log.Append(batch);
            if (what == "block")
            {
                using var checkpoint = log.BeginCheckpoint(new(1), standing);
                checkpoint.WriteBlock([Unknown]);
                checkpoint.Commit();
            }
        }

        var before = disk.ListFiles("/eventual").Select(name => disk.ReadAll($"/eventual/{name}")).ToList();

        Assert.Throws<UnknownFormatException>(() =>
            isHintLog
                ? HintStore.Open(
                    new("/eventual", Id, Small, GroupCommitOptions.Default),
                    disk,
                    new HybridLogicalClock(TimeProvider.System, HybridLogicalClock.DefaultMaxOffset),
                    _ => { }
                )
                : (object)new ReplicaRig(disk, ConflictPolicy.Siblings, ReplicaStanding.First)
        );

        Assert.Equal(before, disk.ListFiles("/eventual").Select(name => disk.ReadAll($"/eventual/{name}")));
    }

    [Fact]
    public void Only_a_member_that_counts_for_reads_can_stand_in_for_a_damaged_one()
    {
        var trio = new EventualTrio();
        trio.Write("node1", Delete("key"), EventualLevel.All);
        trio.Round("node1"); // raises the floor
        trio.Run(trio.Replica("node2").MarkForRepairAsync());
        Assert.True(trio.HasSoundMemberBeside("node1"));

        trio.Dead.Add("node3");
        Assert.False(trio.HasSoundMemberBeside("node1"));

        trio.Dead.Clear();
        trio.Configuration = trio.Configuration with
        {
            Members = [.. trio.Configuration.Members.SkipLast(1), new("node3", Guid.AllBitsSet)],
        };
        trio.Open(trio.Configuration.Members[2], ReplicaStanding.Later);
        Assert.False(trio.HasSoundMemberBeside("node1"));
    }

    [Fact]
    public void Giving_up_a_damaged_filter_loses_no_key()
    {
        var rig = OnRuns();
        foreach (var run in Enumerable.Range(0, 200).Chunk(100))
        {
            foreach (var index in run)
                rig.Write(Put($"key{index}", "value"));
            rig.MoveToRuns();
        }

        rig.Checkpoint();
        var layers = ((IRunOwner)rig.Replica).Stack!.Layers;
        var file = layers.Runs[0].Files[0];
        var root = layers.Directory.ReadBlock(file, file.Root, ReadMode.PastCache)!.Value;
        rig.Disk.FlipBit($"/eventual/{WalFileNames.Run(file.Id)}", root[0].Filter.Offset, bit: 0);
        Assert.Equal(EventualOutcome.Unable, rig.Replica.Read(new(Id, 1, "key1"u8.ToArray())).Outcome);

        Assert.True(rig.Run(rig.Replica.TryGiveUpDamageAsync(() => { }, () => { })));

        Assert.Equal((200, false), (rig.Replica.GetFigures().Keys, rig.Replica.HasDamagedRun));
        Assert.All(Enumerable.Range(0, 200), index => Assert.False(rig.Read($"key{index}").IsEmpty));
    }

    [Fact]
    public void Giving_up_a_damaged_block_keeps_the_other_keys_and_shows_no_older_value()
    {
        var rig = OnRuns();
        string[] keys = [.. Enumerable.Range(0, 200).Select(index => $"key{index}")];
        foreach (var bytes in (int[])[100, 1000])
        {
            foreach (var key in keys)
            {
                var seen = CausalContext
                    .Of(ConflictPolicy.Siblings, rig.Read(key), Encoding.UTF8.GetBytes(key))
                    .Encode();
                rig.Write(Random(key, bytes, isLasting: true) with { Context = seen });
            }

            rig.MoveToRuns();
        }

        rig.Checkpoint();
        rig.Disk.FlipBit($"/eventual/{WalFileNames.Run(2)}", offset: 50_000, bit: 0);
        var lost = Array.FindAll(keys, key =>
            rig.Replica.Read(new(Id, 1, Encoding.UTF8.GetBytes(key))).Outcome == EventualOutcome.Unable
        );
        Assert.InRange(lost.Length, 1, 20);
        var isKept = false;

        Assert.True(rig.Run(rig.Replica.TryGiveUpDamageAsync(() => { }, () => isKept = true)));
        rig.Checkpoint();

        rig = rig.Restart(rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced));
        Assert.Equal((true, false, true), (isKept, rig.Replica.HasDamagedRun, rig.Replica.Standing.NeedsRepair));
        Assert.Equal(keys.Length - lost.Length, rig.Replica.GetFigures().Keys);
        Assert.True(rig.Replica.VerifyTree());
        Assert.All(lost, key => Assert.True(rig.Read(key).IsEmpty));
        Assert.All(keys.Except(lost, StringComparer.Ordinal), key =>
            Assert.InRange(rig.Read(key).StoredBytes, 1000, 1100)
        );
        Assert.Null(rig.Write(Put(lost[0], "again")).Failure);
    }
}
