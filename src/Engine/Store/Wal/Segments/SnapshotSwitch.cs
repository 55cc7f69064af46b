using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>
/// Atomically replaces a log and its checkpoints with a snapshot. The steps: (1) Write the snapshot's checkpoint under
/// a temporary name. (2) Write the empty segment that follows it as <c>install.log</c>. Both are durable. (3) Rename
/// the checkpoint to <c>install.ckpt</c>; once this is durable, the switch is decided. (4) Lower the slot, and
/// delete all segments and checkpoints, and a pending truncation. (5) Rename <c>install.log</c> to its segment name.
/// (6) Rename <c>install.ckpt</c> to its checkpoint name. Each step is durable before the next one.
/// </summary>
/// <remarks>
/// After a crash before step 3 the old log is still valid, and recovery deletes the new files. After step 3, recovery
/// repeats steps 4 to 6, which are idempotent: the old files are ignored while <c>install.log</c> exists, and have been
/// deleted once it is renamed. All disk space is allocated before the decision, so a full disk cannot interrupt the
/// switch.
/// </remarks>
internal static class SnapshotSwitch
{
    /// <summary>Does step 2.</summary>
    /// <exception cref="DiskFullException">The disk is full, and nothing has happened.</exception>
    public static Segment CreateSegment(
        SegmentFiles files,
        CheckpointHeader checkpoint,
        Timestamp timestamp,
        long wantedBytes
    ) =>
        files.CreateForInstall(
            new(checkpoint.Range, checkpoint.Incarnation, checkpoint.Lsn.Next, checkpoint.Epoch, timestamp),
            wantedBytes
        );

    /// <summary>Does step 3.</summary>
    public static void Decide(SegmentFiles files)
    {
        var path = CheckpointIn(files.Directory);
        // The decision must not become durable before the segment's name.
        files.FileSystem.SyncDirectory(files.Directory);
        files.FileSystem.Rename(path + WalFileNames.TemporarySuffix, path);
        files.FileSystem.SyncDirectory(files.Directory);
    }

    /// <summary>Does steps 4 to 6.</summary>
    public static void Complete(SegmentFiles files, LogEnd end, Lsn lsn)
    {
        var (fileSystem, directory) = (files.FileSystem, files.Directory);
        if (!fileSystem.IsMissing(SegmentIn(directory)))
        {
            end.Reset(lsn);
            foreach (var name in fileSystem.ListFiles(directory).Where(IsReplaced))
                fileSystem.Delete(Path.Combine(directory, name));
            fileSystem.SyncDirectory(directory);
            fileSystem.Rename(SegmentIn(directory), Path.Combine(directory, WalFileNames.Segment(lsn.Next)));
            fileSystem.SyncDirectory(directory);
        }

        var checkpoint = Path.Combine(directory, WalFileNames.Checkpoint(lsn));
        files.Leftovers.ReclaimSegments();
        files.Leftovers.Reclaim(checkpoint);
        fileSystem.Rename(CheckpointIn(directory), checkpoint);
        fileSystem.SyncDirectory(directory);
    }

    /// <summary>
    /// Completes a decided switch after a crash, and removes an undecided one. The caller must have synced the
    /// directory.
    /// </summary>
    public static void CompletePending(SegmentFiles files, LogEnd end, RangeId range, Guid incarnation)
    {
        var (fileSystem, directory) = (files.FileSystem, files.Directory);
        if (fileSystem.IsMissing(CheckpointIn(directory)))
        {
            if (!fileSystem.IsMissing(SegmentIn(directory)))
                files.Leftovers.Delete(SegmentIn(directory));
            return;
        }

        Lsn lsn;
        using (var checkpoint = OpenDecided(files, range, incarnation))
            lsn = checkpoint.Lsn;
        Complete(files, end, lsn);
    }

    /// <summary>
    /// Opens the checkpoint of a decided installation, and checks its segment. A crash cannot damage them, but later
    /// damage must be found before the old files are deleted.
    /// </summary>
    /// <exception cref="WalCorruptionException">One of them is damaged.</exception>
    public static CheckpointReader OpenDecided(SegmentFiles files, RangeId range, Guid incarnation)
    {
        var path = CheckpointIn(files.Directory);
        var checkpoint = CheckpointReader.TryOpen(
            files.FileSystem,
            path,
            range,
            incarnation,
            [],
            verifyBlocks: true,
            out var problem
        ) ?? throw new WalCorruptionException(path, 0, problem);
        try
        {
            CheckSegment(files, new(range, incarnation, checkpoint.Lsn.Next, checkpoint.Epoch, checkpoint.Timestamp));
            return checkpoint;
        }
        catch
        {
            checkpoint.Dispose();
            throw;
        }
    }

    public static void RemoveUndecided(SegmentFiles files)
    {
        files.Leftovers.Delete(CheckpointIn(files.Directory) + WalFileNames.TemporarySuffix);
        files.Leftovers.Delete(SegmentIn(files.Directory));
    }

    /// <summary>The checkpoint of an installation. Once it has this name, the installation is decided.</summary>
    public static string CheckpointIn(string directory) => Path.Combine(directory, WalFileNames.InstallCheckpoint);

    /// <summary>The segment that follows the checkpoint.</summary>
    public static string SegmentIn(string directory) => Path.Combine(directory, WalFileNames.InstallSegment);

    private static bool IsReplaced(string name) =>
        WalFileNames.TryParseSegment(name, out _)
        || WalFileNames.TryParseCheckpoint(name, out _)
        || name == WalFileNames.SuffixTruncation;

    private static void CheckSegment(SegmentFiles files, SegmentHeader expected)
    {
        var path = SegmentIn(files.Directory);
        if (files.FileSystem.IsMissing(path))
            path = Path.Combine(files.Directory, WalFileNames.Segment(expected.FirstLsn));
        if (files.FileSystem.IsMissing(path))
            throw new WalCorruptionException(path, 0, "the segment of an installed snapshot is missing");
        using var file = files.FileSystem.OpenRead(path);
        var bytes = new byte[SegmentHeader.Bytes];
        if (!SegmentHeader.TryDecode(bytes.AsSpan(0, file.Read(0, bytes)), out var header, out var problem))
            throw new WalCorruptionException(path, 0, problem);
        if (header != expected)
            throw new WalCorruptionException(
                path,
                0,
                "the segment does not belong to the snapshot that is being installed"
            );
    }
}
