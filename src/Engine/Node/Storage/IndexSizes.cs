using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Storage;

/// <summary>The portions in which an indexer works.</summary>
internal sealed record IndexSizes
{
    /// <summary>Up to so many entries are committed together with the row of progress.</summary>
    public int Transaction { get; init; } = 2_000;

    /// <summary>The entries of one packed batch.</summary>
    public int Batch { get; init; } = TransactionLimits.MaxWrites;

    /// <summary>The entries of one answer of a range. A range sorts so many within its processor's cache.</summary>
    public int PageBytes { get; init; } = 1 << 20;

    /// <summary>
    /// The entries of a build that become one file of a run. A smaller chunk is written in batches. A merge keeps a
    /// file of this size, and two of them fit into the write queue of a range.
    /// </summary>
    public int FileBytes { get; init; } = 3 << 20;

    /// <summary>The memory of the entries that are sorted together, if the node's budget allows it.</summary>
    public int ChunkBytes { get; init; } = 64 << 20;
}
