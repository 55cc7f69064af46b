using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Storage;

public sealed class DirectoryOwnershipTests
{
    private const string Node = "/data";
    private const string Log = $"{Node}/log";

    private readonly FaultyFileSystem _disk = new();
    private readonly RemovableVolume _volume;
    private Absence? _absence;

    public DirectoryOwnershipTests() => _volume = new(_disk, () => _absence);

    [Fact]
    public void An_old_copy_is_neither_read_nor_changed_and_the_process_waits_for_its_volume()
    {
        var copy = StoppedNode().AfterPowerLoss(CrashOutcome.KeepUnsynced);
        var (ownership, files) = Start(_volume);

        _absence = new(Node, AbsenceKind.OldCopy) { Below = copy };

        Assert.All(CallsByPath(files), call => Assert.Throws<WalIOException>(call));
        Assert.Throws<WalIOException>(ownership.Acquire);
        Assert.Equal(
            new($"{Node} has other files than those with which this process started", false),
            ownership.Check()
        );
        Assert.Equal(0, copy.Operations);
        _absence = null;
        Assert.Null(ownership.Check());
        Assert.Equal([1], DurableFile.ReadAll(files, Log));
    }

    [Fact]
    public void The_first_mark_is_not_empty_and_a_deleted_one_is_named_with_both_causes()
    {
        var (ownership, _) = Start(_volume);
        NodeIdentity.LoadOrCreate(_disk, Node, "node1", Guid.NewGuid);
        var mark = Assert.Single(_disk.ListFiles(Node), name => name.StartsWith("owner-", StringComparison.Ordinal));
        Assert.True(DurableFile.ReadAll(_disk, $"{Node}/{mark}").AsSpan().StartsWith("Do not delete"u8));
        ownership.NoteJoined();

        _disk.Delete($"{Node}/{mark}");

        var lost = ownership.Check()!;
        Assert.False(lost.IsFinal);
        Assert.Matches($"lacks the file {mark}.*deleted it.*older copy", lost.Reason);
    }

    [Fact]
    public void A_process_that_has_started_on_an_old_copy_leaves_the_real_volume_alone()
    {
        var copy = StoppedNode().AfterPowerLoss(CrashOutcome.KeepUnsynced);
        DirectoryOwnership.AcquireOnce(_disk, Node).Dispose();
        _absence = new(Node, AbsenceKind.OldCopy) { Below = copy };
        var (ownership, files) = Start(_volume);
        using var open = files.Open(Log);
        var before = _disk.Operations;

        _absence = null;

        Assert.All(CallsByPath(files), call => Assert.Throws<WalIOException>(call));
        Assert.Throws<WalIOException>(open.SyncData);
        Assert.False(ownership.Check()!.IsFinal);
        Assert.Equal(before, _disk.Operations);
    }

    [Fact]
    public void A_file_that_is_opened_just_as_the_old_copy_appears_is_not_used()
    {
        var copy = StoppedNode().AfterPowerLoss(CrashOutcome.KeepUnsynced);
        var (_, files) = Start(_volume);

        _absence = new(Node, AbsenceKind.OldCopy) { Below = copy, AfterCalls = 1 };

        Assert.Throws<WalIOException>(() => files.OpenRead(Log));
        Assert.Equal(1, copy.ReadsBegun);
    }

    [Fact]
    public void A_volume_that_fails_does_not_pass_for_a_bad_sector_or_for_another_owner()
    {
        var (ownership, files) = Start(_volume);

        _absence = new(Node, AbsenceKind.Failing);

        Assert.NotEqual("pread", Assert.Throws<WalIOException>(() => files.Create(Log)).Operation);
        Assert.False(ownership.Check()!.IsFinal);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(16)]
    public void After_a_remount_a_later_process_ends_the_earlier_one_also_through_its_open_files(int laterProcesses)
    {
        var (ownership, files) = Start(StoppedNode());
        using var open = files.Open(Log);

        for (var i = 0; i < laterProcesses; i++)
            DirectoryOwnership.AcquireOnce(_disk.AfterProcessKill(), Node).Dispose(); // the same files without the lock

        Action[] changes = [() => open.Write(0, [2]), () => open.SetLength(0), () => open.Preallocate(9)];
        Assert.All([.. changes, open.Sync, open.SyncData, .. CallsByPath(files)], call =>
            Assert.Throws<WalIOException>(call)
        );
        Assert.Equal([1], _disk.ReadAll(Log));
        Assert.Equal(new($"another process has taken the data directory {Node}", IsFinal: true), ownership.Check());
        Assert.Single(_disk.ListFiles(Node), name => name.StartsWith("owner-", StringComparison.Ordinal));
    }

    [Fact]
    public void A_flush_during_which_another_process_takes_the_directory_fails()
    {
        var (_, files) = Start(StoppedNode());
        using var open = files.Open(Log);
        open.Write(0, [2]);
        _disk.Faults = _ =>
        {
            DirectoryOwnership.AcquireOnce(_disk.AfterProcessKill(), Node).Dispose();
            return DiskFault.None;
        };

        Assert.Throws<WalIOException>(open.SyncData);
    }

    [Fact]
    public void The_replay_of_a_journal_ends_a_process_that_has_lost_its_lock()
    {
        var (ownership, _) = Start(StoppedNode());

        StoppedJournal.Replay(_disk.AfterProcessKill(), Node);

        Assert.True(ownership.Check()!.IsFinal);
    }

    [Fact]
    public void A_check_takes_the_lock_again_after_a_remount()
    {
        var (ownership, _) = Start(_volume);
        Assert.Null(ownership.Check()); // the lock is taken, but by this process
        var remounted = _disk.AfterProcessKill();

        _absence = new(Node, AbsenceKind.MountPoint) { Below = remounted };
        Assert.Null(ownership.Check());

        Assert.Throws<DirectoryLockedException>(() => DirectoryOwnership.AcquireOnce(remounted, Node));
    }

    [Fact]
    public void The_lock_ends_with_the_last_holder_and_the_mark_stays_for_the_next_host()
    {
        var ownership = new DirectoryOwnership(_disk, Node, Guid.NewGuid());
        var (member, host) = (ownership.Acquire(), ownership.Acquire());

        host.Dispose();
        host.Dispose();
        Assert.Null(_disk.TryLockDirectory(Node));
        member.Dispose();
        Assert.Null(ownership.Check());
        DirectoryLock.Acquire(_disk, Node).Dispose();

        ownership.Acquire().Dispose();
        DirectoryOwnership.AcquireOnce(_disk, Node).Dispose();
        Assert.Throws<WalIOException>(ownership.Acquire);
    }

    /// <summary>Once it has joined, the files that appear may also be an earlier directory below its volume.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_node_that_began_in_an_empty_mount_point_ends_at_the_mount_unless_it_has_joined(
        bool hasJoined,
        bool hasStartedThereBefore
    )
    {
        StoppedNode();
        _absence = new(Node, AbsenceKind.MountPoint);
        if (hasStartedThereBefore)
        {
            using var earlier = DirectoryOwnership.AcquireOnce(_volume, Node);
            NodeIdentity.LoadOrCreate(_volume, Node, "node1", Guid.NewGuid);
        }

        var (ownership, _) = Start(_volume);
        if (hasJoined)
            ownership.NoteJoined();

        _absence = null;

        Assert.Equal(!hasJoined, ownership.Check()!.IsFinal);
    }

    [Fact]
    public void A_full_disk_takes_a_mark()
    {
        var (earlier, _) = Start(StoppedNode());
        var full = _disk.AfterProcessKill();
        full.CapacityBytes = full.UsedBytes;

        Assert.Null(Start(full).Ownership.Check());
        Assert.NotNull(earlier.Check());
    }

    [Fact]
    public void The_mark_outlasts_a_volume_that_loses_its_cache()
    {
        var (ownership, _) = Start(_volume);

        _absence = new(Node, AbsenceKind.MountPoint) { Below = _disk.AfterPowerLoss(CrashOutcome.LoseUnsynced) };

        Assert.Null(ownership.Check());
    }

    private static (DirectoryOwnership Ownership, IWalFileSystem Files) Start(IWalFileSystem disk)
    {
        var ownership = new DirectoryOwnership(disk, Node, Guid.NewGuid());
        _ = ownership.Acquire();
        return (ownership, new AnchoredFileSystem(disk, ownership));
    }

    private static Action[] CallsByPath(IWalFileSystem files) =>
        [
            () => files.FileExists(Log),
            () => files.DirectoryExists(Node),
            () => files.ListFiles(Node),
            () => files.ListDirectories(Node),
            () => files.OpenRead(Log),
            () => files.Open(Log),
            () => files.Create(Log),
            () => files.Rename(Log, $"{Log}2"),
            () => files.Link(Log, $"{Log}2"),
            () => files.Delete(Log),
            () => files.TryDelete(Log),
            () => files.CreateDirectory($"{Node}/ranges"),
            () => files.DeleteDirectory($"{Node}/ranges"),
            () => files.SyncDirectory(Node),
        ];

    private FaultyFileSystem StoppedNode()
    {
        using var holder = DirectoryOwnership.AcquireOnce(_disk, Node);
        NodeIdentity.LoadOrCreate(_disk, Node, "node1", Guid.NewGuid);
        DurableFile.Replace(_disk, Log, [1]);
        return _disk;
    }
}
