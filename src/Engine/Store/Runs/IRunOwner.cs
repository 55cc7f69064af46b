namespace GrainDb.Engine.Runs;

/// <summary>An open replica whose versions may go to runs. Call its members without its gate.</summary>
internal interface IRunOwner
{
    RunDirectory? RunFiles { get; }

    /// <summary>Null while it has all in memory.</summary>
    LayerStack? Stack { get; }

    /// <summary>The memory that a flush would free.</summary>
    long TableBytes { get; }

    /// <summary>
    /// Sets the active table aside for its flush. Waits for a flush or a checkpoint that is under way.
    /// </summary>
    void Freeze();

    /// <summary>Writes the frozen tables to a run, and frees them. Blocks.</summary>
    void FlushFrozen();

    /// <summary>Returns the merge that is due; null if none is. Blocks.</summary>
    /// <param name="looksForGarbage">Whether it may be the rewrite of a file.</param>
    RunMerge? BeginMerge(bool looksForGarbage);
}
