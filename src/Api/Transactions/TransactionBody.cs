using System.ComponentModel;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Api.Transactions;

/// <summary>The body of <c>POST /v1/txn</c>.</summary>
internal sealed record TransactionBody
{
    [Description(
        "serializable (default) or snapshot. With snapshot, the commit does not notice a change of a key that the "
            + "transaction has only read."
    )]
    [ClosedSet(typeof(IsolationLevel))]
    public string? Isolation { get; init; }

    [Description("Whether the transaction only reads. It then never conflicts. false by default.")]
    public bool ReadOnly { get; init; }

    [Description("With readOnly: the snapshot to read, a timestamp or an RFC 3339 time. By default now.")]
    public string? AsOf { get; init; }

    [Description(
        "Timeout of the transaction: 1s to 60s, 30s by default. "
            + "The node rolls it back earlier if it gets no request for 15s."
    )]
    public string? Timeout { get; init; }

    [Description(
        "The key of its first get, whose value then comes with the response. That saves a request, most of all at the "
            + "key's leader. Needs takesRead."
    )]
    public TransactionRead? Read { get; init; }

    [Description(
        "Busy keys for which it queues, for at most 2s, before it takes its snapshot. Only the first 16 count. "
            + "Empty: it gets a conflict if it writes a key for which others queue, and will claim that next time."
    )]
    public List<TransactionClaim?>? Claim { get; init; }

    [Description(
        "With claim: how long the last attempt took from its begin to its conflict, such as 12ms. Quick transactions "
            + "then get more turns than slow ones, and one of 1s or more does not queue. Needs takesClaimOptions."
    )]
    public string? LastDuration { get; init; }

    [Description(
        "false: it never queues, not even after it has lost several times. It then takes no claim. "
            + "Needs takesClaimOptions."
    )]
    public bool? UseClaims { get; init; }
}

/// <summary>A key that a begin reads.</summary>
internal sealed record TransactionRead : KeyOperand;

/// <summary>A key to queue for. One that the caller cannot write is ignored.</summary>
internal sealed record TransactionClaim : KeyOperand
{
    [Description(
        "Whether the transaction only reads the key, so that it need not wait for other readers. "
            + "Needs takesClaimOptions."
    )]
    public bool Shared { get; init; }
}

/// <summary>The body of <c>POST /v1/txn/{id}/commit</c>.</summary>
internal sealed record CommitBody
{
    [Description(
        "Last puts and deletes of distinct keys, without leases, if the begin has returned takesWrites. "
            + "One that is refused aborts the transaction. A retried commit must have the same ones."
    )]
    public List<TransactWriteBody?>? Writes { get; set; }

    [Description(
        "Up to 1000 starts, signals and cancellations of sagas, which take effect in this order, together with the "
            + "writes. One that is refused aborts the transaction. They need the rights of POST /v1/sagas, and "
            + "takesRead. A retried commit must have the same ones."
    )]
    public List<CommitSagaBody?>? Sagas { get; set; }

    [Description(
        "A timestamp before the snapshot. A later change of a key that the transaction writes is a conflict too. Send "
            + "it if the writes depend on a read from before the begin. Needs takesRead."
    )]
    public string? UnchangedSince { get; init; }
}

/// <summary>The body of routes that need none: an empty object, or nothing.</summary>
internal sealed record EmptyBody;
