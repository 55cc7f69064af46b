using GrainDb.Support.Processes;

namespace GrainDb.Faults.Clusters;

/// <summary>
/// An ext4 file system in an image file, which a power cut robs of all that was not synced. Needs Linux and root.
/// </summary>
internal sealed class VolatileDisk : IDisposable
{
    private readonly string _directory;
    private readonly string _image;

    public VolatileDisk(string directory)
    {
        (_directory, _image) = (directory, $"{directory}.img");
        Directory.CreateDirectory(directory);
        Command.Run("mkfs.ext4", "-q", _image, "512M");
        Mount();
    }

    /// <summary>
    /// Nothing reaches the image any more, not even the file system's own journal (<c>xfs_io(8)</c>).
    /// </summary>
    public void CutPower() => Command.Run("xfs_io", "-x", "-c", "shutdown", _directory);

    /// <summary>Drops the system's cache. No process may have a file open.</summary>
    public void Restore()
    {
        Command.Run("umount", _directory);
        Mount();
    }

    public void Dispose() => Command.Try("umount", "--lazy", _directory);

    private void Mount() => Command.Run("mount", "-o", "loop", _image, _directory);
}
