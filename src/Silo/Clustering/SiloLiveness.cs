using GrainDb.Engine.Wal;

namespace GrainDb.Silo.Clustering;

/// <summary>
/// Knows which silos of a membership directory have a process. Each silo locks its own file,
/// <c>silos/ADDRESS.alive</c>, before it writes its row, and keeps the lock until its process ends. Then the operating
/// system releases it. So a free lock proves that the silo has ended. A taken lock only proves that the process exists.
/// It may be stopped or cut off, which Orleans' probes find out. The address contains a generation, so each file has
/// only one owner.
/// </summary>
/// <remarks>
/// Short heartbeats would cause false deaths on a starved machine. Process ids are used again, and differ between
/// containers.
/// </remarks>
internal sealed class SiloLiveness(string directory)
{
    private const string Suffix = ".alive";

    private readonly string _directory = System.IO.Path.Combine(directory, "silos");

    /// <summary>
    /// Takes the silo's lock until the result is disposed. The caller has the table's lock, which protects the files in
    /// this directory.
    /// </summary>
    /// <exception cref="IOException">
    /// The silo is already running, or file locks have no effect in this directory.
    /// </exception>
    public FileLock Hold(SiloAddress silo)
    {
        Directory.CreateDirectory(_directory);
        var path = PathOf(silo);
        var held = FileLock.TryTake(path) ?? throw new IOException($"{path} is locked: silo {silo} is already running");
        if (!FileLock.IsHeld(path))
        {
            held.Dispose();
            throw new IOException(
                $"file locks have no effect in {_directory}: "
                    + "use a local file system, and leave DOTNET_SYSTEM_IO_DISABLEFILELOCKING unset"
            );
        }

        return held;
    }

    public bool IsRunning(SiloAddress silo) => FileLock.IsHeld(PathOf(silo));

    public bool IsAnyRunning() =>
        PathStatus.IsDirectory(_directory) && Directory.EnumerateFiles(_directory, "*" + Suffix).Any(FileLock.IsHeld);

    /// <summary>Deletes the files of silos that have ended. The caller has the table's lock.</summary>
    public void Sweep()
    {
        if (!PathStatus.IsDirectory(_directory))
            return;
        foreach (
            var path in Directory
                .EnumerateFiles(_directory, "*" + Suffix)
                .Where(path => !FileLock.IsHeld(path))
                .ToList()
        )
            FilesInUse.Try(() => File.Delete(path));
    }

    private string PathOf(SiloAddress silo) =>
        System.IO.Path.Combine(_directory, Uri.EscapeDataString(silo.ToParsableString()) + Suffix);
}
