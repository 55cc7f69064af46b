using System.Collections.Concurrent;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Chooses the next file of a replica that is written anew without its garbage. A file is due by samples, or in a
/// purge, which takes all files of an interval of keys: for an erasure, or because garbage slows scans. Older files
/// come first, so that a tombstone hides nothing any more when its turn comes. One caller at a time chooses.
/// </summary>
/// <remarks>
/// An erasure comes weekly and not daily, because it writes nearly all files of a range whose keys are overwritten at
/// random.
/// </remarks>
internal sealed class GarbageFinder
{
    /// <summary>One search samples no more files, unless the disk is full.</summary>
    private const int MaxSampledFiles = 32;

    private readonly ConcurrentDictionary<long, Finding> _findings = new();
    private Purge? _erasure;
    private Purge? _forScans;
    private int _purges;
    private ulong _erasedUpTo;

    /// <param name="Keys">The keys whose garbage goes.</param>
    /// <param name="UpTo">The threshold when it began.</param>
    /// <param name="Number">Its place among the purges.</param>
    private sealed record Purge(KeyInterval Keys, Timestamp UpTo, int Number);

    /// <param name="At">The threshold for which the share and the needed bytes hold.</param>
    /// <param name="GarbageShare">Of the file's bytes.</param>
    /// <param name="NeededBytes">The room that a rewrite did not find; otherwise zero.</param>
    /// <param name="CleanedIn">The number of the last purge that had begun when the file was found clean.</param>
    private readonly record struct Finding(Timestamp At, double GarbageShare, long NeededBytes, int CleanedIn);

    public SlowScans Scans { get; } = new();

    /// <summary>The sound files have no value that is garbage at this threshold.</summary>
    public Timestamp ErasedUpTo => new(Volatile.Read(ref _erasedUpTo));

    /// <summary>Begins the purges that are due.</summary>
    /// <param name="layers">The replica's layers.</param>
    /// <param name="threshold">Its GC threshold.</param>
    /// <param name="erasesUpTo">All that is garbage at this threshold must go.</param>
    /// <returns>Whether one has begun. The tables should be flushed then.</returns>
    public bool BeginPurges(Layers layers, Timestamp threshold, Timestamp erasesUpTo)
    {
        var before = _purges;
        if (erasesUpTo > (_erasure?.UpTo ?? ErasedUpTo))
            _erasure = new(KeyInterval.All, threshold, ++_purges);
        if (_forScans is null && Scans.TakeDue(layers) is { } keys)
            _forScans = new(keys, threshold, ++_purges);
        return _purges > before;
    }

    /// <summary>Returns the file to rewrite; null if there is none. Blocks.</summary>
    /// <param name="view">The replica's versions.</param>
    /// <param name="room">The disk's room. On a full disk any garbage is worth a rewrite.</param>
    public RunFile? FindNext(StoreView view, FreeRoom room)
    {
        var (directory, threshold) = (view.Layers.Directory, view.Threshold);

        // The versions of a key may go on in the next file.
        var files = view
            .Layers.Runs.OrderBy(run => run.Summary.Oldest.Value)
            .SelectMany(run => Enumerable.Reverse(run.Files))
            .Where(file => file.Summary.Oldest <= threshold && !directory.IsDamaged(new([file])))
            .ToList();
        foreach (var gone in _findings.Keys.Except(files.Select(file => file.Id)))
            _findings.TryRemove(gone, out _);
        EndPurges(files);
        var sampled = files
            .Where(file => Of(file).At < threshold)
            .OrderBy(file => Of(file).At.Value)
            .Take(room.IsFull ? int.MaxValue : MaxSampledFiles)
            .Select(file => file.Id)
            .ToHashSet();
        return files.Find(file =>
        {
            if (Of(file).At >= threshold && Of(file).NeededBytes > Math.Max(0, room.ForRewrite))
                return false;
            if (IsIn(_erasure, file) || IsIn(_forScans, file))
                return true;
            if (sampled.Contains(file.Id))
                _findings[file.Id] = new(threshold, VersionSamples.FindGarbageShare(view, file), 0, Of(file).CleanedIn);
            return Of(file) is var finding
                && finding.At >= threshold
                && finding.GarbageShare > (room.IsFull ? 0 : 1.0 / VersionSamples.WorthwhilePart);
        });
    }

    /// <summary>A rewrite has found or left no garbage in some files.</summary>
    public void NoteClean(RunFile[] files, Timestamp threshold)
    {
        var purges = (Purge?[])[_erasure, _forScans];
        var cleanedIn = Array.Exists(purges, purge => purge?.UpTo > threshold) ? 0 : _purges;
        foreach (var file in files)
            _findings[file.Id] = new(threshold, GarbageShare: 0, NeededBytes: 0, cleanedIn);
    }

    /// <summary>The file waits until there is so much room, or the threshold rises.</summary>
    public void NoteRefused(RunFile file, Timestamp threshold, long neededBytes) =>
        _findings[file.Id] = new(threshold, Of(file).GarbageShare, neededBytes, Of(file).CleanedIn);

    private Finding Of(RunFile file) => _findings.GetValueOrDefault(file.Id);

    private bool IsIn(Purge? purge, RunFile file) =>
        purge is not null
        && Of(file).CleanedIn < purge.Number
        && file.Summary.Oldest <= purge.UpTo
        && purge.Keys.Touches(file);

    private void EndPurges(List<RunFile> files)
    {
        if (_erasure is { } erasure && !files.Exists(file => IsIn(erasure, file)))
        {
            Volatile.Write(ref _erasedUpTo, erasure.UpTo.Value);
            _erasure = null;
        }

        if (!files.Exists(file => IsIn(_forScans, file)))
            _forScans = null;
    }
}
