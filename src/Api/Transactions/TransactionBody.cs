using System.ComponentModel;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Api.Transactions;

/// <summary>The body of <c>POST /v1/txn</c>.</summary>
public sealed record TransactionBody
{
    [Description(
        "snapshot or serializable; by default the strictest defaultIsolation of the transaction's keyspaces, "
            + "determined at its commit."
    )]
    [ClosedSet(typeof(IsolationLevel))]
    public string? Isolation { get; init; }

    [Description("Whether the transaction only reads. It then never conflicts. false by default.")]
    public bool ReadOnly { get; init; }

    [Description("With readOnly: the snapshot to read, a timestamp or an RFC 3339 time. By default now.")]
    public string? AsOf { get; init; }

    [Description(
        "Time limit of the transaction: 1s to 60s, 30s by default. "
            + "The node rolls it back earlier if it gets no request for 15s."
    )]
    public string? Timeout { get; init; }
}

/// <summary>The body of routes that need none: an empty object, or nothing.</summary>
public sealed record EmptyBody;
