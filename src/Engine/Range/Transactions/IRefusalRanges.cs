using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>What a <see cref="FinalRefusal"/> needs of the ranges.</summary>
internal interface IRefusalRanges
{
    /// <summary>Stores a stamp without any write in the first range that has one of some keys.</summary>
    ValueTask<WriteResult> StoreAsync(
        IdempotencyStamp refusal,
        string keyspace,
        IReadOnlyList<ReadOnlyMemory<byte>> keys,
        TimeBudget budget,
        CancellationToken cancellationToken
    );

    /// <inheritdoc cref="Interfaces.Keyspaces.IKeyspaceDirectory.FindLostKeys"/>
    Failure? FindLostKeys(string name);
}
