using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Interfaces.Transactions;

/// <summary>The methods of <see cref="ITransactionGrain"/>. Each has that method's answer.</summary>
internal enum CoordinatorVerb : byte
{
    Find,
    Read,
    Scan,
    Write,
    Delete,
    KeepAlive,
    Commit,
    Rollback,
}

/// <summary>A call to the coordinator of an interactive transaction. Its verb says which members it has.</summary>
[GenerateSerializer, Immutable, Alias("graindb.coordinator-call")]
internal sealed record CoordinatorCall(
    [property: Id(0)] TransactionId Transaction,
    [property: Id(1)] CoordinatorVerb Verb
)
{
    [Id(2)]
    public string Keyspace { get; init; } = "";

    [Id(3)]
    public ReadOnlyMemory<byte> Key { get; init; }

    [Id(4)]
    public ScanQuery? Query { get; init; }

    [Id(5)]
    public KeyWrite? Write { get; init; }

    /// <summary>The writes that come with a commit.</summary>
    [Id(6)]
    public TransactWrite[] Writes { get; init; } = [];

    [Id(7)]
    public IdempotencyStamp? Idempotency { get; init; }

    /// <summary>Of a commit: the written keys must have no version above it. Zero for the snapshot.</summary>
    [Id(8)]
    public Timestamp UnchangedSince { get; init; }

    /// <summary>The changes of sagas that come with a commit; null for none, as from a node of 0.7.0.</summary>
    [Id(9)]
    public SagaChange[]? Sagas { get; init; }

    /// <summary>Returns the answer of a node that does not have the transaction.</summary>
    public object? NotFound() =>
        Refuse(Failure.NotApplied(Errors.ErrorCode.TransactionNotFound, $"there is no transaction {Transaction} here"));

    /// <summary>Returns a failure as the answer of this verb.</summary>
    public object? Refuse(Failure why) =>
        Verb switch
        {
            CoordinatorVerb.Find => null,
            CoordinatorVerb.Read => ReadResult.Failed(why),
            CoordinatorVerb.Scan => ScanResult.Failed(why),
            CoordinatorVerb.Delete => WriteResult.Failed(why),
            CoordinatorVerb.KeepAlive => TransactionBegun.Failed(why),
            CoordinatorVerb.Commit => CommitResult.Failed(why),
            _ => why,
        };
}
