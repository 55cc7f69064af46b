using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// The present <see cref="Layers"/> of a replica of either family, and their changes. A change is only in memory: the
/// log has all that the newest checkpoint lacks. The replica's gate guards it, except where a member says otherwise.
/// </summary>
internal sealed class LayerStack(RunDirectory directory, RunManifest manifest) : IDisposable
{
    public const string DamagedDetail = "it has a damaged run, and waits for a sound copy";

    private readonly HashSet<SortedRun> _merging = [];
    private RunHold _hold = directory.Hold(manifest.Runs);
    private (Layers? Layers, Timestamp Threshold) _sampled;
    private int _replacements = directory.NamesMoreThan(manifest) ? 1 : 0;
    private double _liveShare = 1;
    private bool _isDisposed;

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

    public bool IsMergeDue => MergePolicy.Choose(Mergeable) is not [];

    private SortedRun[] Mergeable =>
        Array.FindAll(Layers.Runs, run => !_merging.Contains(run) && !directory.IsDamaged(run));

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
        if (old.Runs.Except(Layers.Runs).Any() || old.Frozen.Except(Layers.Frozen).Any())
            return false;
        Show(new(directory, [.. Layers.Frozen.Except(old.Frozen)], [.. Layers.Runs.Except(old.Runs), .. runs]));
        _replacements += old.Runs is [] ? 0 : 1;
        return true;
    }

    /// <summary>Versions were erased, so what requests have fetched does not hold any more.</summary>
    public void NoteErased() => Generation = new();

    /// <summary>Null if no table is frozen.</summary>
    public RunMerge? BeginFlush(Timestamp oldestInTable) =>
        Layers.Frozen is [] ? null : Begin(new(directory, Layers.Frozen, []), oldestInTable);

    /// <summary>Null if no merge is due.</summary>
    public RunMerge? BeginMerge(bool takesAll, Timestamp oldestInTable) =>
        (takesAll ? Mergeable : MergePolicy.Choose(Mergeable)) is [_, ..] runs
            ? Begin(new(directory, [], runs), oldestInTable, takesAll)
            : null;

    /// <summary>What a checkpoint stores. Takes the gate.</summary>
    public (RunManifest Manifest, int Replacements) Capture()
    {
        lock (directory.Gate)
        {
            ObjectDisposedException.ThrowIf(Layers.Frozen is not [], this); // only a dropped state is not flushed
            return (new(Threshold, Layers.Runs), _replacements);
        }
    }

    public void EndMerge(Layers inputs) => _merging.ExceptWith(inputs.Runs);

    /// <summary>
    /// Whether a merge of all runs pays, and fits. Blocks: call it without the gate, and one at a time.
    /// </summary>
    public bool HasMuchGarbage(StoreView view, Timestamp threshold)
    {
        if (_sampled == (view.Layers, threshold) || threshold < view.Layers.Summary.Oldest || IsDamaged)
            return false;
        _liveShare = VersionSamples.FindLiveShare(view, threshold) ?? 1;
        if (_liveShare < 1)
            return directory.HasRoom((long)(_liveShare * view.Layers.Runs.Sum(run => run.Bytes)));
        _sampled = (view.Layers, threshold);
        return false;
    }

    public void Dispose()
    {
        _isDisposed = true;
        _hold.Dispose();
    }

    private RunMerge Begin(Layers inputs, Timestamp oldestInTable, bool isForGarbage = false)
    {
        var oldest = new Layers(
            directory,
            [.. Layers.Frozen.Except(inputs.Frozen)],
            [.. Layers.Runs.Except(inputs.Runs)]
        )
            .Summary
            .Oldest;
        var merge = new RunMerge(this, inputs, oldest < oldestInTable ? oldest : oldestInTable)
        {
            LiveShare = isForGarbage ? _liveShare : 1,
        };
        _merging.UnionWith(inputs.Runs);
        return merge;
    }

    private void Show(Layers layers)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        var old = _hold;
        (_hold, Layers, _sampled) = (directory.Hold(layers.Runs), layers, default);
        old.Dispose();
    }
}
