using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Files that came whole in a record (<see cref="RunImage"/>). They are part of a run at once, but like a frozen table
/// they are only in memory until the next flush. No manifest names them meanwhile, and no merge takes their run.
/// </summary>
internal sealed partial class LayerStack
{
    /// <summary>The memory of the files that wait for a flush.</summary>
    public long ImageBytes { get; private set; }

    /// <summary>Whether runs pile up that cannot be merged before a flush. Writes would soon wait for that.</summary>
    public bool IsFlushDue => ImageBytes > 0 && Layers.Runs.Length > MergePolicy.CrowdedRuns;

    /// <summary>
    /// Adds a file whose versions have one timestamp. It joins a run of that timestamp if it fits between its files.
    /// So a chunk of a build is one run, in whatever order its files arrive.
    /// </summary>
    public void AddImage(RunFile file)
    {
        file = file with { Id = directory.NextImageId() };
        var joined = Array.Find(Layers.Runs, run =>
            (run.Summary.Oldest, run.Summary.Newest) == (file.Summary.Oldest, file.Summary.Newest)
            && !_merging.Contains(run)
            && Array.TrueForAll(run.Files, other => other.EndsBefore(file.FirstKey) || file.EndsBefore(other.FirstKey))
        );
        var files = joined?.Files ?? [];
        var index = joined?.LowerBound(file.FirstKey, file.LastTimestamp) ?? 0;
        Generation = new();
        Show(
            new(
                directory,
                Layers.Frozen,
                [.. Layers.Runs.Where(run => run != joined), new([.. files[..index], file, .. files[index..]])]
            )
        );
    }

    private static bool HasImages(SortedRun run) => Array.Exists(run.Files, file => file.Image is not null);

    private static SortedRun[] WithoutImages(SortedRun[] runs) =>
        [.. runs.SelectMany(run => SortedRun.Of(Array.FindAll(run.Files, file => file.Image is null)))];

    /// <summary>Copies the images to the disk, and puts those files in their place. Blocks.</summary>
    /// <exception cref="DiskFullException">They do not fit.</exception>
    private void FlushImages(long freedBytes)
    {
        List<RunFile> images;
        lock (directory.Gate)
            images = [.. Layers.Runs.SelectMany(run => run.Files).Where(file => file.Image is not null)];
        if (images is [])
            return;
        var bytes = images.Sum(file => file.Bytes);
        var fits = bytes <= directory.Room.ForFlush(freedBytes);
        directory.Room.NoteFlush(lackingBytes: fits ? 0 : bytes);
        if (!fits)
            throw new DiskFullException(directory.Path, $"there is no free space for a run of {bytes} bytes");

        using var writer = new RunWriter(directory);
        images.ForEach(writer.Copy);
        var copies = images.Select(file => file.Id).Zip(writer.EndRun()).ToDictionary();
        lock (directory.Gate)
            Show(new(directory, Layers.Frozen, Array.ConvertAll(Layers.Runs, WithCopies)));

        // A merge recognizes its runs by their identity, so those without images stay the same objects.
        SortedRun WithCopies(SortedRun run) =>
            HasImages(run) ? new(Array.ConvertAll(run.Files, file => copies.GetValueOrDefault(file.Id, file))) : run;
    }
}
