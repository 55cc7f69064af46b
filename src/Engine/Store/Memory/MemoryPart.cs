namespace GrainDb.Engine.Memory;

/// <summary>What a node's memory budget is used for.</summary>
internal enum MemoryPart
{
    /// <summary>Versions and transactions of strong ranges, and large records that wait for their commit.</summary>
    Ranges,

    /// <summary>Keys and conflicts of eventual replicas.</summary>
    Eventual,

    /// <summary>Hints for replicas on other nodes.</summary>
    Hints,

    /// <summary>Entries that indexers sort before they write them.</summary>
    Indexes,

    /// <summary>Reserved for replicas that are being loaded.</summary>
    Loading,
}
