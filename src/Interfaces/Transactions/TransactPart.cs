namespace GrainDb.Interfaces.Transactions;

/// <summary>One range's part of a one-request transaction, which the range evaluates itself.</summary>
/// <param name="Request">Its checks, reads and writes, with routing keys.</param>
/// <param name="ReadPlaces">The index of each read in the whole request.</param>
/// <param name="WritePlaces">The same for the writes.</param>
/// <param name="MaxReadBytes">Its share of what the transaction may read.</param>
[GenerateSerializer, Immutable, Alias("graindb.transact-part")]
internal sealed record TransactPart(
    [property: Id(0)] TransactRequest Request,
    [property: Id(1)] int[] ReadPlaces,
    [property: Id(2)] int[] WritePlaces,
    [property: Id(3)] long MaxReadBytes
);
