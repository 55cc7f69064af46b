using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Regions;

/// <summary>Asks a node how far its readers of some ranges have come.</summary>
/// <param name="Ranges">The ranges.</param>
/// <param name="Freezes">
/// Whether these readers take no records for a while, because successors are about to begin from them.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.reader-survey")]
public sealed record ReaderSurvey([property: Id(0)] RangeId[] Ranges, [property: Id(1)] bool Freezes)
{
    /// <summary>Ranges that were split off those. The node also surveys its earlier copies of them.</summary>
    [Id(2)]
    public RangeDescriptor[]? Parts { get; init; }
}

/// <summary>The snapshots from which a reader can begin a successor.</summary>
/// <param name="Range">Its range.</param>
/// <param name="Reader">The replica.</param>
/// <param name="Applied">The last record in its state.</param>
/// <param name="Oldest">The oldest snapshot: its GC threshold.</param>
/// <param name="Newest">The newest complete snapshot.</param>
/// <param name="Known">At or above every timestamp that it has heard of, in its log or closed.</param>
[GenerateSerializer, Immutable, Alias("graindb.reader-snapshots")]
public sealed record ReaderSnapshots(
    [property: Id(0)] RangeId Range,
    [property: Id(1)] ReplicaDescriptor Reader,
    [property: Id(2)] Lsn Applied,
    [property: Id(3)] Timestamp Oldest,
    [property: Id(4)] Timestamp Newest,
    [property: Id(5)] Timestamp Known
)
{
    /// <summary>Whether it has a damaged run. Its successor then waits until that is mended or given up.</summary>
    [Id(6)]
    public bool IsDamaged { get; init; }
}

/// <summary>Asks a node what it knows of the writes that a forced failover would lose.</summary>
/// <param name="Replaced">All ranges that would get successors.</param>
/// <param name="Readers">Those whose successors would begin from this node's readers.</param>
/// <param name="After">The failover keeps what is committed up to this timestamp.</param>
/// <param name="UpTo">Ranges that stay name their transactions up to this timestamp.</param>
[GenerateSerializer, Immutable, Alias("graindb.loss-survey")]
public sealed record LossSurvey(
    [property: Id(0)] RangeId[] Replaced,
    [property: Id(1)] RangeDescriptor[] Readers,
    [property: Id(2)] Timestamp After,
    [property: Id(3)] Timestamp UpTo
)
{
    /// <summary>For each of <see cref="Readers"/>, the range whose reader has its keys; null for their own.</summary>
    [Id(4)]
    public RangeId[]? Holders { get; init; }
}

/// <summary>Answer to <see cref="LossSurvey"/>.</summary>
/// <param name="Counts">The lost writes in each of <see cref="LossSurvey.Readers"/>.</param>
/// <param name="First">The first of them.</param>
/// <param name="Parts">
/// Parts of transactions after the timestamp, in those readers and in the ranges that the node leads.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.known-loss")]
public sealed record KnownLoss(
    [property: Id(0)] long[] Counts,
    [property: Id(1)] LostKey[] First,
    [property: Id(2)] TransactionPart[] Parts
)
{
    /// <summary>Why the node's disk cannot take the successors that would begin there; null if it can.</summary>
    [Id(3)]
    public string? NoRoom { get; init; }
}

/// <summary>A write that a forced failover would lose.</summary>
/// <param name="Keyspace">Its keyspace.</param>
/// <param name="Key">The user's key.</param>
/// <param name="Version">Its commit timestamp, or that of its intent.</param>
[GenerateSerializer, Immutable, Alias("graindb.lost-key")]
public sealed record LostKey(
    [property: Id(0)] string Keyspace,
    [property: Id(1)] byte[] Key,
    [property: Id(2)] Timestamp Version
);

/// <summary>What one range has of a transaction.</summary>
/// <param name="Transaction">The transaction.</param>
/// <param name="Keyspace">The range's keyspace.</param>
/// <param name="IsLost">Whether the range gets a successor. Otherwise the part is committed and stays.</param>
/// <param name="IsAnchor">Whether the range decided the transaction.</param>
[GenerateSerializer, Immutable, Alias("graindb.transaction-part")]
public sealed record TransactionPart(
    [property: Id(0)] TransactionId Transaction,
    [property: Id(1)] string Keyspace,
    [property: Id(2)] bool IsLost,
    [property: Id(3)] bool IsAnchor
);
