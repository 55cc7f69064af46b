using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Wal;

/// <summary>An outage at any call may fail an opening, but never changes what it or the next one finds.</summary>
public sealed class OutageTests
{
    [Fact]
    public void A_promise_stays() => Check(Filled(), disk => HardStateOf(disk).Read()?.PromisedNode);

    [Fact]
    public void A_node_keeps_its_identity()
    {
        var disk = Filled();
        NodeIdentity.LoadOrCreate(disk, "/data/node1", "node1", Guid.NewGuid);

        Check(disk, files => NodeIdentity.LoadOrCreate(files, "/data/node1", "node1", Guid.NewGuid));
    }

    [Fact]
    public void Checkpoints_stay_valid() => Check(Filled(), ReadLog);

    [Fact, OnlyInCi]
    public void An_interrupted_snapshot_is_completed() =>
        CheckAfterEachCrash(disk => TestLog.Open(disk).InstallSnapshot(50, 2, 50 << 16, "snapshot"));

    [Fact, OnlyInCi]
    public void An_interrupted_truncation_is_completed() =>
        CheckAfterEachCrash(disk => TestLog.Open(disk).TruncateSuffix(new(4)));

    [Fact]
    public void An_interrupted_discard_is_completed() =>
        CheckAfterEachCrash(disk =>
            WriteAheadLog.DiscardDamaged(disk, TestLog.Directory, TestLog.Range, TestLog.Incarnation)
        );

    [Fact]
    public void No_empty_log_takes_the_place_of_one_that_is_away()
    {
        var (disk, options) = (new FaultyFileSystem(), TestLog.Small with { NeedsDirectory = true });

        Assert.ThrowsAny<IOException>(() =>
            WriteAheadLog.Open(options, disk, "/away", TestLog.Range, TestLog.Incarnation)
        );

        Assert.Empty(disk.ListDirectories("/"));
    }

    private static FaultyFileSystem Filled()
    {
        var disk = new FaultyFileSystem();
        using var log = TestLog.Open(disk);
        log.Append(5);
        log.WriteCheckpoint(2, "state");
        HardStateOf(disk).Write(new(new(1), "node1", Guid.Empty, 1, default));
        HardStateOf(disk).Write(new(new(2), "node2", Guid.Empty, 1, default));
        return disk;
    }

    private static HardStateFile HardStateOf(IWalFileSystem disk) =>
        HardStateFile.Open(disk, TestLog.Directory, TestLog.Range, TestLog.Incarnation);

    private static string ReadLog(IWalFileSystem disk)
    {
        using var log = TestLog.Open(disk);
        using var checkpoint = log.OpenNewestCheckpoint();
        return $"{checkpoint?.Lsn} {log.LastLsn} {string.Join(' ', disk.ListFiles(TestLog.Directory))}";
    }

    private static void CheckAfterEachCrash(Action<IWalFileSystem> change)
    {
        for (var (step, hasCrashed) = (0, true); hasCrashed; step++)
        {
            var disk = Filled();
            var crashAt = disk.Operations + step;
            disk.Faults = operation => operation.Index == crashAt ? DiskFault.Crash : DiskFault.None;
            hasCrashed = Record.Exception(() => change(disk)) is not null;
            Assert.Equal(hasCrashed, disk.Crashed);
            Check(disk, ReadLog);
        }
    }

    private static void Check<T>(FaultyFileSystem stored, Func<IWalFileSystem, T> open)
    {
        var undisturbed = new OutageDisk(stored.AfterPowerLoss(CrashOutcome.KeepUnsynced));
        var expected = open(undisturbed);
        for (var first = 0; first < undisturbed.Calls; first++)
        {
            for (var length = 1; length <= 2; length++)
            {
                var disk = stored.AfterPowerLoss(CrashOutcome.KeepUnsynced);
                var volume = new OutageDisk(disk) { IsAwayAt = call => call >= first && call < first + length };
                var failure = Record.Exception(() => Assert.Equal(expected, open(volume)));
                Assert.True(failure is null || WalIOException.IsCause(failure), $"call {first}: {failure}");
                Assert.Equal(expected, open(disk));
            }
        }
    }
}
