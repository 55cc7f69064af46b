using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Storage;

/// <summary>The manifest after its format is raised, when its changes go to a log.</summary>
public sealed class ManifestFilesTests
{
    private const string Node = "/node";
    private const string Log = $"{Node}/manifest-0.jsonl";

    private static readonly Guid Replica = new(1, 0, 0, new byte[8]);
    private static readonly RangeConfiguration Voters = new([new("node1", Replica)], []);

    /// <summary>It begins new logs under both names.</summary>
    private static readonly Action<ReplicaManifest>[] Life =
    [
        manifest => manifest.Add([Plan(1), Plan(2)]),
        manifest => manifest.Raise(),
        manifest => manifest.MarkOpened(new(1), Replica),
        manifest => manifest.SetJournal(exists: true),
        manifest => manifest.Retire(new(2), Replica),
        manifest => manifest.Unlist(new(2), Replica),
        manifest => manifest.Forget(new(2)),
        manifest => manifest.Add([Plan(3)]),
        manifest => manifest.Change([new(1), new(3)], entry => entry with { HasForgotten = true }),
        manifest => manifest.MarkOpened(new(3), Replica),
        manifest => manifest.Forget(new(1)),
        manifest => manifest.Retire(new(3), Replica),
    ];

    [Fact]
    public void Ten_times_the_keyspaces_write_at_most_twelve_times_the_bytes() =>
        Assert.All(BytesOf(keyspaces: 3).Zip(BytesOf(keyspaces: 30)), each =>
            Assert.InRange(each.Second, each.First, 12 * each.First)
        );

    [Fact]
    public void The_files_follow_the_ranges_that_exist()
    {
        var disk = NewDisk();
        var manifest = Raised(disk);
        manifest.Add([Plan(1)]);

        for (var range = 2; range < 200; range++)
        {
            manifest.Add([Plan(range)]);
            manifest.Forget(new(range));
        }

        Assert.Equal(2, disk.ListFiles(Node).Count);
        Assert.InRange(disk.UsedBytes, 1, 2048);
        Assert.Equal([new RangeId(1)], ReplicaManifest.Load(disk, Node).KnownRanges());
    }

    [Fact]
    public void A_power_loss_at_any_point_leaves_the_manifest_before_or_after_the_change()
    {
        var (states, operations) = RunLife();
        for (var point = 0; point < operations; point++)
        {
            var disk = NewDisk();
            var crash = disk.Operations + point;
            disk.Faults = operation => operation.Index == crash ? DiskFault.Crash : DiskFault.None;
            var manifest = ReplicaManifest.Load(disk, Node);
            var done = Life.TakeWhile(change => Record.Exception(() => change(manifest)) is null).Count();

            AssertSurvives(disk, states.Skip(done).Take(2));
        }
    }

    /// <summary>The disk may have the failed change. The next one must not overwrite what that has committed.</summary>
    [Fact]
    public void A_power_loss_during_the_change_after_a_failed_one_leaves_a_whole_manifest()
    {
        for (var failure = 0; failure < 12; failure++)
        {
            for (var crash = failure + 1; crash < failure + 24; crash++)
            {
                var disk = NewDisk();
                var manifest = Raised(disk);
                manifest.Add([Plan(1)]);
                var (failsAt, crashesAt) = (disk.Operations + failure, disk.Operations + crash);
                disk.Faults = operation =>
                    operation.Index == failsAt ? DiskFault.InputOutput
                    : operation.Index == crashesAt ? DiskFault.Crash
                    : DiskFault.None;

                _ = Record.Exception(() => manifest.MarkOpened(new(1), Replica));
                var isAdded = Record.Exception(() => manifest.Add([Plan(2)])) is null;

                var found = ReplicaManifest.Load(disk.AfterPowerLoss(CrashOutcome.KeepUnsynced), Node);
                Assert.NotNull(found.Find(new(1)));
                if (isAdded)
                    AssertSurvives(disk, [Describe(manifest)]);
            }
        }
    }

    [Fact]
    public void A_log_that_has_a_wrong_bit_or_lacks_its_end_is_refused()
    {
        var disk = NewDisk();
        var manifest = Raised(disk);
        manifest.Add([Plan(1)]);
        var listed = disk.ReadAll(Log).Length;
        manifest.MarkOpened(new(1), Replica);

        for (var offset = 0; offset < disk.ReadAll(Log).Length; offset++)
        {
            disk.FlipBit(Log, offset, offset % 8);
            Assert.Throws<WalCorruptionException>(() => ReplicaManifest.Load(disk, Node));
            disk.FlipBit(Log, offset, offset % 8);
        }

        Assert.True(ReplicaManifest.Load(disk, Node).Find(new(1))!.IsOpened);
        using (var file = disk.Open(Log))
            file.SetLength(listed);
        Assert.Throws<WalCorruptionException>(() => ReplicaManifest.Load(disk, Node));
        disk.Delete(Log);
        Assert.Throws<WalCorruptionException>(() => ReplicaManifest.Load(disk, Node));
    }

    [Fact]
    public void A_manifest_that_no_longer_names_its_log_does_not_pass_for_an_empty_one()
    {
        const string Head = $"{Node}/manifest.json";
        var disk = NewDisk();
        Raised(disk).Add([Plan(1)]);

        disk.FlipBit(Head, disk.ReadAll(Head).AsSpan().IndexOf("log"u8), 0);

        Assert.Throws<WalCorruptionException>(() => ReplicaManifest.Load(disk, Node));
    }

    [Fact]
    public void There_is_no_log_while_the_last_release_may_take_the_directory()
    {
        var disk = NewDisk();
        var manifest = ReplicaManifest.Load(disk, Node);

        manifest.Add([Plan(1)]);
        manifest.MarkOpened(new(1), Replica);

        Assert.Equal(["manifest.json"], disk.ListFiles(Node));
    }

    private static PlannedReplica Plan(int range) => new(new(range), Replica, Voters);

    private static FaultyFileSystem NewDisk()
    {
        var disk = new FaultyFileSystem();
        disk.CreateDirectory(Node);
        disk.SyncDirectory("/");
        return disk;
    }

    private static ReplicaManifest Raised(FaultyFileSystem disk)
    {
        var manifest = ReplicaManifest.Load(disk, Node);
        manifest.Raise();
        return manifest;
    }

    /// <returns>The bytes that were written to create, open and delete keyspaces of eight ranges.</returns>
    private static long[] BytesOf(int keyspaces)
    {
        var disk = NewDisk();
        var manifest = Raised(disk);
        int[] ranges = [.. Enumerable.Range(1000, 8 * keyspaces)];
        return
        [
            Measure(ranges.Chunk(8), keyspace => manifest.Add([.. keyspace.Select(Plan)])),
            Measure(ranges, range => manifest.MarkOpened(new(range), Replica)),
            Measure(ranges, range =>
            {
                manifest.Retire(new(range), Replica);
                manifest.Forget(new(range));
            }),
        ];

        long Measure<T>(IEnumerable<T> items, Action<T> change)
        {
            var before = disk.BytesWritten;
            foreach (var item in items)
                change(item);
            return disk.BytesWritten - before;
        }
    }

    /// <returns>The manifest before each change and at the end, and the number of file operations.</returns>
    private static (List<string> States, int Operations) RunLife()
    {
        var disk = NewDisk();
        var first = disk.Operations;
        var manifest = ReplicaManifest.Load(disk, Node);
        List<string> states = [Describe(manifest)];
        foreach (var change in Life)
        {
            change(manifest);
            states.Add(Describe(manifest));
        }

        return (states, disk.Operations - first);
    }

    private static void AssertSurvives(FaultyFileSystem disk, IEnumerable<string> allowed)
    {
        CrashOutcome[] outcomes =
        [
            CrashOutcome.LoseUnsynced,
            CrashOutcome.KeepUnsynced,
            .. Enumerable.Range(0, 4).Select(CrashOutcome.Random),
        ];
        foreach (var outcome in outcomes)
        {
            var found = Describe(ReplicaManifest.Load(disk.AfterPowerLoss(outcome), Node));
            Assert.Contains(found, allowed, StringComparer.Ordinal);
        }
    }

    private static string Describe(ReplicaManifest manifest) =>
        $"{manifest.IsRaised} {manifest.HasJournal} "
        + string.Join(
            ", ",
            manifest
                .KnownRanges()
                .Select(range =>
                    (
                        range,
                        manifest.Find(range)?.IsOpened,
                        manifest.Find(range)?.HasForgotten,
                        manifest.IsRemoved(range, Replica)
                    )
                )
        );
}
