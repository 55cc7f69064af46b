using System.Diagnostics;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// The present <see cref="Layers"/> of a replica of either family, and their changes. A change is only in memory: the
/// log has all that the newest checkpoint lacks. The replica's gate guards it, except where a member says otherwise.
/// </summary>
internal sealed partial class LayerStack(RunDirectory directory, RunManifest manifest) : IDisposable
{
    public const string DamagedDetail = "it has a damaged run, and waits for a sound copy";

    private readonly HashSet<SortedRun> _merging = [];
    private RunHold _hold = directory.Hold(manifest.Runs);
    private int _replacements = directory.NamesMoreThan(manifest) ? 1 : 0;
    private volatile RefusedFlush? _refusedFlush;
    private volatile RefusedMerge? _refusedMerge;
    private int _loadedRounds;
    private bool _isDisposed;

    private sealed record RefusedFlush(Layers Layers, Timestamp Threshold, long NeededBytes);

    private sealed record RefusedMerge(long InputBytes, long NeededBytes);

    /// <summary>May be read without the gate, but only the gate keeps its files.</summary>
    public Layers Layers { get; private set; } = new(directory, [], manifest.Runs);

    /// <summary>
    /// Merges collect up to here. It is the threshold of the last freeze, at which a checkpoint may be written. Replay
    /// from there reads below any newer one.
    /// </summary>
    public Timestamp Threshold { get; private set; } = manifest.GcThreshold;

    /// <summary>Another object whenever the layers get or lose visible versions.</summary>
    public object Generation { get; private set; } = new();

    /// <summary>Whether the checkpoints keep files on disk that a new checkpoint and its copy would free.</summary>
    public bool HasReplacedFiles => _replacements > SavedReplacements;

    /// <summary>How many replacements both checkpoints have. Their writer sets it.</summary>
    public int SavedReplacements { get; set; }

    public bool IsDamaged => Array.Exists(Layers.Runs, directory.IsDamaged);

    public bool IsMergeDue => MergePolicy.Choose(Mergeable, long.MaxValue, _loadedRounds > 0) is not [];

    private SortedRun[] Mergeable =>
        Array.FindAll(Layers.Runs, run => !_merging.Contains(run) && !directory.IsDamaged(run) && !HasImages(run));

    /// <summary>For a replica that has had all versions in memory and in its checkpoints.</summary>
    public static LayerStack Begin(RunDirectory directory) =>
        new(directory, new(Timestamp.Zero, [])) { _replacements = 1 };

    public void Add(MvccStore[] frozen, SortedRun[] runs, Timestamp threshold)
    {
        if (frozen.Length + runs.Length > 0)
        {
            Generation = new();
            Show(new(directory, [.. Layers.Frozen, .. frozen], [.. Layers.Runs, .. runs]));
        }

        Threshold = Timestamp.Later(Threshold, threshold);
    }

    /// <returns>False if something else has replaced one of the layers first.</returns>
    public bool TryReplace(Layers old, SortedRun[] runs)
    {
        Debug.Assert(directory.Gate.IsHeldByCurrentThread);
        if (old.Runs.Except(Layers.Runs).Any() || old.Frozen.Except(Layers.Frozen).Any())
            return false;
        Show(new(directory, [.. Layers.Frozen.Except(old.Frozen)], [.. Layers.Runs.Except(old.Runs), .. runs]));
        _replacements += old.Runs is [] ? 0 : 1;
        return true;
    }

    /// <summary>Versions were erased, so what requests have fetched does not hold any more.</summary>
    public void NoteErased()
    {
        Debug.Assert(directory.Gate.IsHeldByCurrentThread);
        Generation = new();
    }

    /// <summary>
    /// Writes the images to files, and the frozen tables to a run. Blocks: call it without the gate, and one at a time.
    /// </summary>
    /// <param name="oldestInTable">Tells under the gate from when the active table has versions.</param>
    /// <param name="freedBytes">The log that a checkpoint deletes afterwards; zero for another flush.</param>
    /// <exception cref="DiskFullException">The run does not fit.</exception>
    public void Flush(Func<Timestamp> oldestInTable, long freedBytes)
    {
        Debug.Assert(!directory.Gate.IsHeldByCurrentThread);
        FlushImages(freedBytes);
        if (Layers.Frozen is [])
            return;
        var room = directory.Room.ForFlush(freedBytes);
        RunMerge? flush = null;
        lock (directory.Gate)
        {
            var (layers, threshold) = (Layers, Threshold);
            if (layers.Frozen.Sum(table => table.PayloadBytes) >= directory.Storage.Sizes.LargeFlushBytes)
                _loadedRounds = MergePolicy.LoadedRounds;
            if (
                _refusedFlush is not { } last
                || (last.Layers, last.Threshold) != (layers, threshold)
                || room >= last.NeededBytes
            )
                flush = Begin(
                    new(directory, layers.Frozen, []),
                    file: null,
                    oldestInTable(),
                    new(room, UsesReserve: true, needed => _refusedFlush = new(layers, threshold, needed))
                );
        }

        using (flush)
        {
            if (flush is not null && flush.Run(progress: null))
                _refusedFlush = null;
        }

        directory.Room.NoteFlush(lackingBytes: _refusedFlush?.NeededBytes ?? 0);
        if (_refusedFlush is { } refused)
            throw new DiskFullException(
                directory.Path,
                $"there is no free space for a run of {refused.NeededBytes} bytes"
            );
    }

    /// <summary>The node has begun another round of merges. Takes the gate.</summary>
    public void NoteRound()
    {
        lock (directory.Gate)
            _loadedRounds = Math.Max(0, _loadedRounds - 1);
    }

    /// <summary>Returns the merge that is due and may fit; null if there is none.</summary>
    /// <param name="garbage">
    /// What <see cref="GarbageFinder.FindNext"/> has returned. It comes first, unless runs pile up.
    /// </param>
    /// <param name="room">The disk's room.</param>
    /// <param name="oldestInTable">The active table has no older version.</param>
    public RunMerge? BeginMerge(RunFile? garbage, FreeRoom room, Timestamp oldestInTable) =>
        Layers.Runs.Length > MergePolicy.CrowdedRuns
            ? BeginMergeOfRuns(room, usesReserve: true, oldestInTable) ?? BeginRewrite(garbage, room, oldestInTable)
            : BeginRewrite(garbage, room, oldestInTable) ?? BeginMergeOfRuns(room, usesReserve: false, oldestInTable);

    /// <summary>The runs on disk, for a checkpoint whose log has the tables and images. Takes the gate.</summary>
    public (RunManifest Manifest, int Replacements) CaptureRuns()
    {
        lock (directory.Gate)
            return (new(Threshold, WithoutImages(Layers.Runs)), _replacements);
    }

    /// <summary>What a checkpoint stores. Takes the gate.</summary>
    public (RunManifest Manifest, int Replacements) Capture()
    {
        lock (directory.Gate)
        {
            ObjectDisposedException.ThrowIf(Layers.Frozen is not [], this); // only a dropped state is not flushed
            return CaptureRuns();
        }
    }

    public void EndMerge(Layers inputs)
    {
        Debug.Assert(directory.Gate.IsHeldByCurrentThread);
        _merging.ExceptWith(inputs.Runs);
    }

    public void Dispose()
    {
        _isDisposed = true;
        _hold.Dispose();
    }

    private RunMerge? BeginRewrite(RunFile? file, FreeRoom room, Timestamp oldestInTable)
    {
        if (
            file is null
            || Array.Find(Layers.Runs, run => run.Files.Contains(file)) is not { } run
            || _merging.Contains(run)
        )
            return null;
        var threshold = Threshold;
        return Begin(
            new(directory, [], [run]),
            file,
            oldestInTable,
            new(room.ForRewrite, UsesReserve: true, needed => directory.Garbage.NoteRefused(file, threshold, needed))
        );
    }

    private RunMerge? BeginMergeOfRuns(FreeRoom room, bool usesReserve, Timestamp oldestInTable)
    {
        // The result is about as large as the inputs, unless the last attempt has shown more.
        var free = usesReserve ? room.WithReserve : room.Spare - (2 * RunMerge.StepOf(directory.Storage.Sizes));
        var maxBytes = free;
        if (_refusedMerge is { } refused && maxBytes < refused.NeededBytes)
            maxBytes = Math.Min(maxBytes, refused.InputBytes - 1);
        return MergePolicy.Choose(Mergeable, maxBytes, _loadedRounds > 0) is [_, ..] runs
            ? Begin(
                new(directory, [], runs),
                file: null,
                oldestInTable,
                new(free, usesReserve, needed => _refusedMerge = new(runs.Sum(run => run.Bytes), needed))
            )
            : null;
    }

    private RunMerge Begin(Layers replaced, RunFile? file, Timestamp oldestInTable, MergeRoom room)
    {
        Debug.Assert(directory.Gate.IsHeldByCurrentThread);
        var rest = file is null ? [] : SortedRun.Of(Array.FindAll(replaced.Runs[0].Files, other => other != file));
        var others = new Layers(
            directory,
            [.. Layers.Frozen.Except(replaced.Frozen)],
            [.. Layers.Runs.Except(replaced.Runs), .. rest]
        );
        var merge = new RunMerge(this, replaced, file, new(others, oldestInTable, Threshold), room);
        _merging.UnionWith(replaced.Runs);
        return merge;
    }

    private void Show(Layers layers)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        var old = _hold;
        (_hold, Layers) = (directory.Hold(layers.Runs), layers);
        old.Dispose();
        ImageBytes = layers.Runs.Sum(run => run.Files.Sum(file => file.Image?.Length ?? 0));
    }
}
