using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// A transaction record that a leader has proposed, with what is needed to apply it and to find it until then.
/// </summary>
/// <param name="Type">The record type: prepare, resolve or commit.</param>
/// <param name="Payload">The record's payload.</param>
/// <param name="Transaction">The transaction of a prepare or commit record; otherwise none.</param>
internal sealed record TransactionalRecord(byte Type, ReadOnlyMemory<byte> Payload, TransactionId Transaction)
{
    /// <summary>For a commit: the idempotency key of its result.</summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>For a commit: whether it also decides for other ranges.</summary>
    public bool IsForOthers { get; init; }

    /// <summary>For a resolve record: the decisions.</summary>
    public Resolution[] Resolutions { get; init; } = [];
}
