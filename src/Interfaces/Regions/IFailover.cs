using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Regions;

/// <summary>Gives the ranges of one region another home. Failures are <see cref="Errors.GrainDbException"/>.</summary>
public interface IFailover
{
    /// <summary>Moves the home while both regions answer. No write is lost.</summary>
    Task<OperationView> BeginPlannedAsync(FailoverRequest request, CancellationToken cancellationToken);

    /// <summary>Tells what a forced failover would lose. Changes nothing.</summary>
    Task<FailoverPreview> PreviewAsync(FailoverRequest request, CancellationToken cancellationToken);

    /// <summary>
    /// Replaces each range by a successor, which begins with a reader's state at a timestamp. Later writes are lost.
    /// </summary>
    /// <exception cref="Errors.GrainDbException">
    /// <c>PlanOutdated</c>: a range that should have a reader cannot serve the timestamp, and the request does not
    /// leave it out.
    /// </exception>
    Task<OperationView> ForceAsync(
        FailoverRequest request,
        Timestamp acceptLossAfter,
        CancellationToken cancellationToken
    );

    /// <summary>Lists the writes that forced failovers took from a keyspace, newest first.</summary>
    /// <param name="keyspace">Its name.</param>
    /// <param name="after">The <see cref="LostWritePage.Next"/> of the previous page; empty for the first page.</param>
    /// <param name="limit">The most writes; at least 1.</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    Task<LostWritePage> ListLostAsync(
        string keyspace,
        ReadOnlyMemory<byte> after,
        int limit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );
}

/// <summary>Which ranges change their home.</summary>
/// <param name="Region">The old home.</param>
/// <param name="To">The new home.</param>
/// <param name="Keyspace">Only the ranges of this keyspace; null for all.</param>
public sealed record FailoverRequest(string Region, string To, string? Keyspace)
{
    /// <summary>
    /// Ids of ranges that a forced failover leaves out, whether or not their readers answer; null for none.
    /// </summary>
    public IReadOnlyList<long>? LeaveOut { get; init; }
}

/// <summary>What a forced failover would do now.</summary>
/// <param name="AcceptLossAfter">The newest timestamp up to which the readers have everything.</param>
/// <param name="MayStillServe">Whether the old home may take writes that the failover loses too.</param>
/// <param name="Keyspaces">The keyspaces whose ranges get successors.</param>
/// <param name="Lost">The first of the later writes that the readers have.</param>
/// <param name="TornTransactions">Transactions that would stay in other ranges and be lost in these.</param>
/// <param name="WithoutReader">Ranges that get no successor.</param>
/// <param name="Warnings">What else the operator must know.</param>
public sealed record FailoverPreview(
    Timestamp AcceptLossAfter,
    bool MayStillServe,
    IReadOnlyList<FailoverKeyspace> Keyspaces,
    IReadOnlyList<LostKey> Lost,
    IReadOnlyList<TornTransaction> TornTransactions,
    IReadOnlyList<RangeDescriptor> WithoutReader,
    IReadOnlyList<string> Warnings
);

/// <summary>A keyspace in a forced failover.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Ranges">How many of its ranges get successors.</param>
/// <param name="KnownLostWrites">Writes after the timestamp that its readers have. The old home may have more.</param>
public sealed record FailoverKeyspace(string Name, int Ranges, long KnownLostWrites);

/// <summary>A transaction that a forced failover leaves half done.</summary>
/// <param name="Id">The transaction.</param>
/// <param name="Keyspaces">Its keyspaces, as far as they are known.</param>
public sealed record TornTransaction(TransactionId Id, IReadOnlyList<string> Keyspaces);

/// <summary>A write that a forced failover took away.</summary>
/// <param name="Key">The user's key.</param>
/// <param name="Version">Its commit timestamp; of an undecided write, the timestamp of its intent.</param>
/// <param name="Deleted">Whether it deleted the key.</param>
/// <param name="ContentType">Its media type; empty for none.</param>
/// <param name="Value">Its bytes; empty for a deletion.</param>
public sealed record LostWrite(
    ReadOnlyMemory<byte> Key,
    Timestamp Version,
    bool Deleted,
    string ContentType,
    ReadOnlyMemory<byte> Value
)
{
    /// <summary>The transaction that wrote it; none for a write outside a transaction.</summary>
    public TransactionId Transaction { get; init; }

    /// <summary>Whether it was only prepared. Its transaction may have committed or aborted.</summary>
    public bool IsUndecided { get; init; }

    /// <summary>The digest of the lease with which it was put; null for none.</summary>
    public string? LeaseDigest { get; init; }

    /// <summary>The id of the failover's operation.</summary>
    public string Failover { get; init; } = "";
}

/// <summary>A page of lost writes.</summary>
/// <param name="Writes">The writes, newest first.</param>
/// <param name="Next">Where the next page begins, in <see cref="PositionBytes"/> bytes; null on the last page.</param>
/// <param name="Missing">Nodes that have not listed their lost writes yet.</param>
public sealed record LostWritePage(IReadOnlyList<LostWrite> Writes, byte[]? Next, IReadOnlyList<string> Missing)
{
    /// <summary>The length of a position.</summary>
    public const int PositionBytes = 24;
}
