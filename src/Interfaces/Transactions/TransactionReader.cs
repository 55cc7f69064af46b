using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Transactions;

/// <summary>
/// The transaction that reads a snapshot, and its uncertainty interval. A node whose clock runs ahead may have
/// acknowledged a version above the snapshot before the transaction began. A read that finds such a version returns its
/// timestamp instead of a value.
/// </summary>
/// <param name="Transaction">The transaction.</param>
/// <param name="UncertainUntil">
/// The read timestamp plus the largest clock offset. Zero if the client named the snapshot, since nothing is uncertain
/// then.
/// </param>
/// <param name="Observed">
/// The clock of each node at the transaction's first contact with it. Versions with a higher timestamp from that node
/// were written after the transaction began, so they are not uncertain.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.transaction-reader")]
public sealed record TransactionReader(
    [property: Id(0)] TransactionId Transaction,
    [property: Id(1)] Timestamp UncertainUntil,
    [property: Id(2)] ObservedClock[] Observed
);

/// <summary>A reading of one node's clock.</summary>
/// <param name="Node">The node's stable name.</param>
/// <param name="Clock">Its clock.</param>
[GenerateSerializer, Immutable, Alias("graindb.observed-clock")]
public readonly record struct ObservedClock([property: Id(0)] string Node, [property: Id(1)] Timestamp Clock);
