using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>Versions in order, in one or more files. Immutable.</summary>
internal sealed class SortedRun(RunFile[] files)
{
    public RunFile[] Files { get; } = files;

    public VersionSummary Summary { get; } = VersionSummary.Of(files.Select(file => file.Summary));

    public long Bytes { get; } = files.Sum(file => file.Bytes);

    public long Keys { get; } = files.Sum(file => (long)file.Keys);

    public long Versions { get; } = files.Sum(file => (long)file.Versions);

    /// <summary>One run, or none without files.</summary>
    public static SortedRun[] Of(RunFile[] files) => files is [] ? [] : [new(files)];

    /// <summary>The first file that does not end before a place; the number of files if all do.</summary>
    public int LowerBound(ReadOnlySpan<byte> key, Timestamp at)
    {
        var (low, high) = (0, Files.Length);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (BlockEntry.Compare(Files[middle].LastKey, Files[middle].LastTimestamp, key, at) < 0)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }
}
