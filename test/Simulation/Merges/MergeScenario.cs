namespace GrainDb.Simulation.Merges;

/// <summary>States that last longer than the troubles of a <see cref="WindowRun"/>.</summary>
public enum MergeScenario
{
    /// <summary>Keyspaces are deleted although all disks are full, also while a node is down.</summary>
    DeleteOnFullDisks,

    /// <summary>A range becomes empty while the catalog cannot even take writes from the reserve.</summary>
    EmptyBesideFullCatalog,

    /// <summary>A range with room is to be split while the catalog's disk is full.</summary>
    SplitBesideFullCatalog,

    /// <summary>A range becomes empty while the next one has lost its files.</summary>
    BrokenNextRange,

    /// <summary>An operator names split keys, and takes one back.</summary>
    KeptSplits,

    /// <summary>A keyspace has more unused ranges than the reserve can open.</summary>
    DeleteUnusedRanges,

    /// <summary>Split keys are named while a node is down, and then while its disk is full.</summary>
    SplitsThatWait,
}
