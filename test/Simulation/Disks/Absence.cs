namespace GrainDb.Simulation.Disks;

/// <summary>What a process sees in the place of a directory that is away.</summary>
public enum AbsenceKind
{
    /// <summary>No path is found, and none can be made.</summary>
    NotFound,

    /// <summary>Each call fails, as on a mount whose server has died.</summary>
    Failing,

    /// <summary>An empty directory of another disk. What is written there is hidden when the volume returns.</summary>
    MountPoint,

    /// <summary>A copy of the directory from before the process started, left below the mount point.</summary>
    OldCopy,
}

/// <summary>A directory is away with all that it has, and comes back unchanged. Its open files fail.</summary>
/// <param name="directory">A whole data directory, or one within it.</param>
/// <param name="kind">What is in its place.</param>
internal sealed class Absence(string directory, AbsenceKind kind)
{
    private long _calls;

    public string Directory => directory;

    public AbsenceKind Kind { get; set; } = kind;

    /// <summary>It begins after so many calls on files, so also between two steps of one operation.</summary>
    public int AfterCalls { get; init; }

    /// <summary>It ends by itself after so many further calls.</summary>
    public int ForCalls { get; init; } = int.MaxValue;

    /// <summary>Whether the files that were open keep failing afterwards, as after a new mount.</summary>
    public bool EndsHandles { get; init; }

    public bool HasBegun => _calls > AfterCalls;

    internal bool IsOn => HasBegun && _calls - AfterCalls <= ForCalls;

    /// <summary>The disk that has the mount point. It is empty, unless it is given an old copy.</summary>
    public FaultyFileSystem Below
    {
        get => field ??= NewMountPoint();
        set;
    }

    internal void CountCall() => _calls++;

    internal bool Covers(string path) =>
        $"{path.Replace('\\', '/')}/".StartsWith($"{directory.Replace('\\', '/')}/", StringComparison.Ordinal);

    private FaultyFileSystem NewMountPoint()
    {
        var disk = new FaultyFileSystem { NotFound = "the simulated volume is away with" };
        Engine.Wal.DurableDirectory.Create(disk, directory);
        return disk;
    }
}
