using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Wal;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>
/// Every operation on the disk of each job fails once in each way. No version is lost, and no file is left over.
/// </summary>
public sealed class RunCrashTests
{
    private static readonly byte[] SplitKey = DiskReplica.Bytes("k3");

    public static MatrixTheoryData<string, DiskFault> Cases =>
        new(
            ["flush", "merge", "split", "snapshot", "repair"],
            [DiskFault.Crash, DiskFault.InputOutput, DiskFault.Full]
        );

    /// <summary>Five rounds over the same keys. With runs, the last round stays in the table.</summary>
    internal static DiskReplica Filled(bool hasRuns = true)
    {
        var replica = new DiskReplica(new());
        for (var round = 1UL; round <= 5; round++)
        {
            if (hasRuns)
                replica.Replica.Flush();
            if (round == 5)
                replica.Checkpoint();
            replica.Write(
                round * 10,
                [
                    .. Enumerable
                        .Range(0, 12)
                        .Select(key =>
                            key == (int)round
                                ? RangeRig.Delete($"k{key}")
                                : RangeRig.Put($"k{key}", $"{round}".PadRight(key * 22))
                        ),
                ]
            );
        }

        replica.Collect(30);
        return replica;
    }

    [Theory, OnlyInCi]
    [MemberData(nameof(Cases))]
    public void A_job_may_fail_at_any_operation(string job, DiskFault fault)
    {
        var source = Filled();
        source.Checkpoint();
        var expected = source.Content();
        for (var point = 0; ; point += Effort.Of(fault == DiskFault.Crash ? 3 : 11, 1))
        {
            var replica = job == "snapshot" ? new(new()) : Filled(hasRuns: job != "flush");
            if (job == "split")
                replica.Split(60, SplitKey);
            if (job == "repair")
            {
                replica.Disk.FlipBit(replica.RunPaths[^1], 3, 0);
                replica.Storage.Scrub(replica.Disk, replica.Directory, _ => true);
            }

            var failing = replica.Disk.Operations + point;
            replica.Disk.Faults = operation => operation.Index == failing ? fault : DiskFault.None;
            var failure = Record.Exception(() => Do(job, replica, source));
            Assert.True(failure is null or IOException or WalBrokenException or SimulatedCrashException, $"{failure}");

            var again = new DiskReplica(replica.Disk.AfterPowerLoss(CrashOutcome.Random(point)));
            Do(job, again, source);
            var disk = again.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced);
            DiskReplica[] parts = job == "split" ? [new(disk), new(disk, "/right")] : [new(disk)];
            Assert.Equal(expected, parts.SelectMany(part => part.Content()));
            Assert.All(parts, AssertNothingIsLeftOver);
            if (replica.Disk.Operations <= failing)
            {
                Assert.InRange(point, 10, 1000);
                return;
            }
        }
    }

    private static void AssertNothingIsLeftOver(DiskReplica replica)
    {
        replica.Checkpoint();
        Assert.Equal(replica.Owner.Stack!.Layers.Runs.Sum(run => run.Files.Length), replica.RunPaths.Length);
    }

    private static void Do(string job, DiskReplica replica, DiskReplica source)
    {
        if (job == "flush")
        {
            replica.Replica.Flush();
        }
        else if (job == "merge")
        {
            replica.Merge();
        }
        else if (job != "split")
        {
            source.SendTo(replica, isRepair: job == "repair");
        }
        else if (replica.Replica.UnfinishedSplit is { } split)
        {
            replica.Fill("/right");
            replica.Replica.TryFinish(split);
        }

        if (job is not ("snapshot" or "repair"))
            replica.Checkpoint();
    }
}
