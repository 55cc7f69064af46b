using GrainDb.Engine.Backups;
using GrainDb.Engine.Wal;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Backups;

public sealed class BackupDirectoryTests
{
    private const string Place = "/backups";
    private const int ReadOnlyFileSystem = 30;

    private readonly FaultyFileSystem _disk = new();

    [Fact]
    public void A_backup_survives_a_power_cut_although_an_earlier_one_failed_to_sync_the_new_directory()
    {
        _disk.Faults = operation => IsSyncOfRoot(operation) ? DiskFault.InputOutput : DiskFault.None;
        Assert.Throws<WalIOException>(Publish);
        Assert.Throws<WalIOException>(Publish);
        _disk.Faults = _ => DiskFault.None;

        Publish();

        Assert.True(new BackupDirectory(_disk.AfterPowerLoss(CrashOutcome.LoseUnsynced), Place).Contains("monday"));
    }

    [Fact]
    public void A_mount_point_in_a_read_only_root_takes_backups()
    {
        _disk.CreateDirectory(Place);
        _disk.Faults = operation =>
            IsSyncOfRoot(operation)
                ? throw new WalIOException("fsync", operation.Path, ReadOnlyFileSystem, "read-only file system")
                : DiskFault.None;

        Publish();

        Assert.True(new BackupDirectory(_disk, Place).Contains("monday"));
    }

    private static bool IsSyncOfRoot(DiskOperation operation) =>
        operation.Kind == DiskOperationKind.SyncDirectory && operation.Path != Place;

    private void Publish()
    {
        var (directory, id) = (new BackupDirectory(_disk, Place), Guid.NewGuid());
        directory.Begin(id).Dispose();
        directory.Publish(id, "monday");
    }
}
