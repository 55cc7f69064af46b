using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// All versions of a strong range: the active table and, once the range is large or memory has been short, the layers
/// under it. Its content is that of one <see cref="MvccStore"/> with all versions. The replica's gate guards it, and
/// nothing here waits for the disk.
/// </summary>
internal sealed partial class VersionStore(EmptyIntervals emptyIntervals) : IDisposable
{
    /// <summary>Takes all new versions. Above layers it must not be collected, or read alone.</summary>
    public MvccStore Table { get; private set; } = new() { EmptyIntervals = emptyIntervals };

    /// <summary>Null while the table has all versions.</summary>
    public LayerStack? Stack { get; private set; }

    [MemberNotNullWhen(true, nameof(Stack))]
    public bool HasLayers => Stack is not null;

    public Timestamp GcThreshold => Table.GcThreshold;

    /// <summary>No version is older.</summary>
    public Timestamp Oldest => Stack?.Layers.Summary.Oldest is { } lower && lower < Table.Oldest ? lower : Table.Oldest;

    /// <summary>A key counts once for each layer that has it.</summary>
    public long Keys => Sum(table => table.Keys, run => run.Keys);

    public long Versions => Sum(table => table.Versions, run => run.Versions);

    public long PayloadBytes => Table.PayloadBytes + (Stack?.Layers.Summary.Payload ?? 0);

    /// <summary>The memory of the tables, and of the files that wait for a flush.</summary>
    public long AllocatedBytes => Sum(table => table.AllocatedBytes, _ => 0) + (Stack?.ImageBytes ?? 0);

    public long FlushableBytes =>
        Sum(table => table.Versions == 0 ? 0 : table.AllocatedBytes, _ => 0) + (Stack?.ImageBytes ?? 0);

    public long RunBytes => Sum(_ => 0, run => run.Bytes);

    public bool CanReadAt(Timestamp at) => Table.CanReadAt(at);

    /// <summary>
    /// Begins an empty store with runs. The manifest's threshold may be ahead of its checkpoint. So the store gets
    /// layers also if no run is left: a table that collects would refuse the versions that the replay still brings.
    /// </summary>
    public void Load(RunDirectory directory, RunManifest manifest)
    {
        Table.SetGcThreshold(manifest.GcThreshold);
        if (manifest.Runs is not [] || !manifest.GcThreshold.IsZero)
            Stack = new(directory, manifest);
    }

    /// <summary>Sets the table aside for a flush, and begins an empty one.</summary>
    /// <param name="directory">Where the runs will be.</param>
    /// <param name="mayCollect">Whether flushes and merges may use the present threshold from now on.</param>
    public void Freeze(RunDirectory directory, bool mayCollect)
    {
        Stack ??= LayerStack.Begin(directory);
        var old = Table;
        var next = old.Versions == 0 ? old : old.NewSuccessor();
        Stack.Add(next == old ? [] : [old], [], mayCollect || RunFaults.NewestThreshold ? GcThreshold : Timestamp.Zero);
        Table = next;
    }

    /// <summary>Adds a file that is in memory. Without layers, the table takes its versions one by one.</summary>
    public void Add(RunFile file)
    {
        if (!HasLayers)
        {
            RunImage.Apply(file, Table);
            return;
        }

        Stack.AddImage(file);
        Table.EmptyIntervals.Clear();
    }

    /// <summary>Writes the frozen tables to a run. Blocks: call it without the gate, and one at a time.</summary>
    /// <param name="freedBytes">The log that a checkpoint deletes afterwards; zero for another flush.</param>
    public void FlushFrozen(long freedBytes) => Stack?.Flush(() => Table.Oldest, freedBytes);

    /// <summary>Only with layers.</summary>
    public StoreView OpenView()
    {
        Debug.Assert(Stack!.Layers.Directory.Gate.IsHeldByCurrentThread);
        return new(Stack.Layers, Table, GcThreshold);
    }

    /// <summary>About how many bytes a copy of the versions from a key on has.</summary>
    public long MeasureFrom(byte[] key) =>
        Sum(
            table => table.MeasureFrom(key),
            run =>
                run.Files.Sum(file =>
                    file.EndsBefore(key) ? 0
                    : file.BeginsBefore(key) ? file.Bytes / 2
                    : file.Bytes
                )
        );

    public void Dispose() => Stack?.Dispose();

    private long Sum(Func<MvccStore, long> ofTable, Func<SortedRun, long> ofRun) =>
        ofTable(Table) + (Stack?.Layers is { } layers ? layers.Frozen.Sum(ofTable) + layers.Runs.Sum(ofRun) : 0);
}
