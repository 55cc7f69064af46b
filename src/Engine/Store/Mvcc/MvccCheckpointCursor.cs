using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>
/// The position of a fuzzy checkpoint. The store may change between slices. Changes before the cursor are in the log
/// after the LSN at which the checkpoint began, and replay restores them.
/// <para>
/// While a checkpoint is being written, the collector does not move on to a newer threshold. So the blocks contain
/// everything above <see cref="GcThreshold"/> that the store had at the beginning, in whatever order versions arrived,
/// and replay can repeat every decision. This lasts from <see cref="MvccStore.BeginCheckpoint"/> to the last slice or
/// <see cref="MvccStore.EndCheckpoint"/>. Only one checkpoint is written at a time: beginning another one ends this
/// one.
/// </para>
/// </summary>
internal sealed class MvccCheckpointCursor
{
    internal MvccCheckpointCursor(Timestamp decided, Timestamp gcThreshold, Separator? after = null)
    {
        Last = after;
        Decided = decided;
        GcThreshold = gcThreshold;
    }

    /// <summary>
    /// The store's threshold when the checkpoint began. Every block contains it, and <see cref="MvccStore.LoadBlock"/>
    /// restores it.
    /// </summary>
    public Timestamp GcThreshold { get; }

    /// <summary>The number of written blocks.</summary>
    public long Blocks { get; private set; }

    /// <summary>The number of written versions.</summary>
    public long Versions { get; private set; }

    /// <summary>Whether the last block was written.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>When the checkpoint began, versions up to this timestamp may already have been removed.</summary>
    internal Timestamp Decided { get; }

    /// <summary>The last written version; null before the first one.</summary>
    internal Separator? Last { get; private set; }

    internal void Advance(Separator? last, int versions, bool complete)
    {
        Last = last ?? Last;
        Blocks++;
        Versions += versions;
        IsComplete = complete;
    }
}
