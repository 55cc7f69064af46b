using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Simulation.Disks;
using static GrainDb.Engine.Tests.Replication.TrioSteps;

namespace GrainDb.Engine.Tests.Replication;

/// <summary>Replicas whose disks are full, damaged or hang.</summary>
public sealed class ReplicaDiskTests
{
    private static ReplicaTrio WithFullDisks(out RangeLeader leader, out string lastKey)
    {
        var trio = new ReplicaTrio();
        leader = Start(trio, "node1");
        trio.Pass(500);
        foreach (var disk in trio.Disks.Values)
            disk.CapacityBytes = disk.UsedBytes + (WalOptions.Default.ReservedFreeBytes * 3 / 4);
        var (written, refusal) = (0, (Failure?)null);
        while (refusal is null && written < 100)
        {
            refusal = Write(trio, leader, $"k{written}", new string('v', 200)).Failure;
            written += refusal is null ? 1 : 0;
        }

        Assert.Contains("takes no writes", refusal?.Detail, StringComparison.Ordinal);
        lastKey = $"k{written - 1}";
        return trio;
    }

    [Fact]
    public void AWriteThatComesWhileAFullDiskRefusesAnotherIsToldOfTheDisk()
    {
        var trio = WithFullDisks(out var leader, out _);
        var second = trio.Begin(leader, RangeRig.Put("first", new string('v', 200)))
            .ContinueWith(
                _ => trio.Begin(leader, RangeRig.Put("second", "v")),
                TaskContinuationOptions.ExecuteSynchronously
            )
            .Unwrap();
        var failure = trio.Run(second).Failure;
        Assert.Equal(ErrorCode.Unavailable, failure?.Code);
        Assert.Contains("disk full", failure?.Detail, StringComparison.Ordinal);
    }

    /// <summary>Each time one was away during two elections, and then another is.</summary>
    [Fact]
    public void AReplicaThatWasAwayDuringElectionsCatchesUpOnAFullDisk()
    {
        const int Absences = 20;
        var trio = WithFullDisks(out var leader, out var lastKey);
        for (var i = 0; i < Absences; i++)
        {
            for (var election = 0; election < 2; election++)
            {
                trio.RestartAll();
                trio.Heal();
                trio.Isolate($"node{1 + (i % 3)}");
                leader = Start(trio, $"node{1 + ((i + 1) % 3)}");
            }
        }

        Assert.Equal(new string('v', 200), Read(trio, leader, lastKey));
    }

    [Fact]
    public void NobodyLooksRoomyBecauseOfTheReserve()
    {
        var trio = WithFullDisks(out var leader, out _);
        for (var i = 0; i < 40; i++)
        {
            trio.Run(HandOver(leader, $"node{1 + (i % 3)}"));
            leader = Start(trio, $"node{1 + (i % 3)}");
            if (i < 3)
                // Everybody has met its full disk.
                Assert.NotNull(Write(trio, leader, "k", new string('v', 900)).Failure);
            trio.Pass(1000);
            if (i >= 3)
            {
                Assert.NotNull(leader.FullReason);
                Assert.Null(leader.FindCaughtUp());
            }
        }

        foreach (var disk in trio.Disks.Values)
            disk.CapacityBytes = long.MaxValue;
        trio.Pass(500); // the followers tell it with their next heartbeat
        Assert.Null(Write(trio, leader, "k", "v").Failure);
        trio.Pass(1000);
        Assert.Null(leader.FullReason);
        Assert.NotNull(leader.FindCaughtUp());
    }

    [Fact]
    public void FullDisksAreReadFromAfterARestart()
    {
        const int Elections = 40; // more than fit into what a segment may have left
        var trio = WithFullDisks(out var leader, out var lastKey);
        for (var i = 0; i < Elections; i++)
        {
            trio.RestartAll();
            leader = Start(trio, $"node{1 + (i % 3)}");
        }

        Assert.Equal(new string('v', 200), Read(trio, leader, lastKey));
        Assert.All(trio.Disks.Values, disk =>
            Assert.InRange(
                disk.CapacityBytes - disk.UsedBytes,
                WalOptions.Default.ReservedFreeBytes / 2,
                WalOptions.Default.ReservedFreeBytes
            )
        );
    }

    [Fact]
    public void ALeaderThatFindsDamageInItsLogIsBroken()
    {
        var trio = new ReplicaTrio(ReplicationOptions.Default with { MaxWindowBytes = 1024 });
        var leader = Start(trio, "node1");
        trio.Pass(500);
        trio.Isolate("node3");
        for (var n = 0; n < 40; n++)
            Write(trio, leader, $"k{n}", new string('v', 500));
        trio.Disks["node1"].FlipBit("/range/wal-00000000000000000001.log", 2000, 1);

        trio.Heal();
        trio.Pass(1000);

        Assert.True(leader.IsStopped);
        Assert.NotNull(trio.Replicas["node1"].Replica.BrokenReason);
        Assert.Equal("v", Read(trio, WriteThrough(trio, "node2"), "k"));
    }

    [Fact]
    public void ALeaderWhoseDiskHangsLeavesTheRangeToOthers()
    {
        var trio = new ReplicaTrio();
        var leader = Start(trio, "node1");
        Write(trio, leader, "k", "v");
        var (hangs, wasStopped) = (true, false);
        trio.Disks["node1"].Faults = operation =>
        {
            if (hangs && operation.Kind == DiskOperationKind.SyncFile)
            {
                hangs = false;
                trio.Cut("node2", "node1"); // its replica waits for its disk
                trio.Cut("node3", "node1");
                trio.Pass((int)trio.Options.MaxDiskStall.TotalMilliseconds + 500);
                wasStopped = leader.IsStopped;
                WriteThrough(trio, "node2");
            }

            return DiskFault.None;
        };
        var undecided = trio.Begin(leader, RangeRig.Put("k", "w"));
        trio.Pass(500);

        Assert.True(wasStopped);
        Assert.Equal(Outcome.Unknown, trio.Run(undecided).Failure?.Outcome);
    }

    private static RangeLeader WriteThrough(ReplicaTrio trio, string node)
    {
        var leader = Start(trio, node);
        Assert.Null(Write(trio, leader, "k", "v").Failure);
        return leader;
    }
}
