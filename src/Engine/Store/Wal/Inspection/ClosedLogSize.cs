using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>Tells the size of a replica that is not in memory, without reading its log.</summary>
internal static class ClosedLogSize
{
    /// <summary>
    /// Estimates <see cref="WriteAheadLog.BytesToCopy"/>. A replica writes a checkpoint before it is unloaded, so
    /// mostly that is all. After a crash, the segments that begin after the checkpoint count too. The rest of the
    /// segment in which the checkpoint ends is left out: only a scan could find it.
    /// </summary>
    /// <param name="directory">The replica's own directory.</param>
    /// <exception cref="IOException">The directory or a file is gone meanwhile.</exception>
    public static long Estimate(IWalFileSystem fs, string directory)
    {
        var names = fs.ListFiles(directory).Order(StringComparer.Ordinal).ToList();
        var covered = Lsn.Zero;
        var checkpoint = names.FindLast(name => WalFileNames.TryParseCheckpoint(name, out covered));
        var later = names.Where(name => WalFileNames.TryParseSegment(name, out var first) && first > covered);
        return later
            .Concat(names.Where(name => WalFileNames.TryParseRun(name, out _)))
            .Append(checkpoint)
            .OfType<string>()
            .Sum(name =>
            {
                using var file = fs.OpenRead(Path.Combine(directory, name));
                return WalFileNames.TryParseSegment(name, out _) ? FilledBytes(file) : file.Length;
            });
    }

    /// <summary>The size of the newest checkpoint; zero without one.</summary>
    /// <exception cref="IOException">The directory or the file is gone meanwhile.</exception>
    public static long OfCheckpoint(IWalFileSystem fs, string directory)
    {
        var newest = fs.ListFiles(directory)
            .Where(name => WalFileNames.TryParseCheckpoint(name, out _))
            .Max(StringComparer.Ordinal);
        if (newest is null)
            return 0;
        using var file = fs.OpenRead(Path.Combine(directory, newest));
        return file.Length;
    }

    /// <summary>
    /// A segment is allocated before it is filled. Bisection finds where the zeros begin; long runs of zeros in values
    /// can mislead it.
    /// </summary>
    private static long FilledBytes(IWalFile segment)
    {
        Span<byte> block = stackalloc byte[512];
        var (filled, empty) = (0L, segment.Length);
        while (empty - filled > block.Length)
        {
            var middle = (filled + empty) / 2;
            (filled, empty) = block[..segment.Read(middle, block)].ContainsAnyExcept((byte)0)
                ? (middle, empty)
                : (filled, middle);
        }

        return filled;
    }
}
