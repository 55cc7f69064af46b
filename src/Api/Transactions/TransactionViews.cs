using System.ComponentModel;
using System.Text.Json.Serialization;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Api.Transactions;

/// <summary>An open transaction.</summary>
/// <param name="Id">Its id, 32 hex digits.</param>
/// <param name="ReadTimestamp">Its snapshot.</param>
/// <param name="ExpiresAt">When the node rolls it back if it has not ended, RFC 3339.</param>
internal sealed record OpenTransaction(
    string Id,
    [property: Description("Its snapshot, which can still move up until the first read returns.")] string ReadTimestamp,
    [property: Description("When the node rolls it back if it has not ended, RFC 3339.")] string ExpiresAt
)
{
    [Description("Of a begin: true if all nodes take claims, writes with a commit, and transactions in bundles.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? TakesWrites { get; init; }

    [Description("Of a begin: true if all nodes also take shared, lastDuration and useClaims.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? TakesClaimOptions { get; init; }

    [Description("Of a begin: true if all nodes also take read with a begin, and unchangedSince with a commit.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? TakesRead { get; init; }

    [Description(
        "Of a begin with read: what it has found. Absent if the value has more than 16 KiB, or if the read has "
            + "failed. A get of the key then tells the value or the error."
    )]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public FirstValue? Read { get; init; }

    [Description("Of a begin: the claimed keys that have a small value without an expiry. They count as read.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<ClaimedValue>? Claimed { get; init; }

    internal static OpenTransaction Of(TransactionBegun begun) =>
        new(begun.Id.ToString(), begun.ReadTimestamp.ToString(), Requests.Rfc3339.Format(begun.ExpiresAt))
        {
            TakesWrites = begun.TakesWrites ? true : null,
            TakesClaimOptions = begun.TakesClaimOptions ? true : null,
            TakesRead = begun.TakesRead ? true : null,
        };
}

/// <summary>The key that a begin has read, in the transaction's snapshot.</summary>
internal sealed record FirstValue(
    [property: Description("false: the key does not exist, and has no other member.")] bool Found
)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Version { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ContentType { get; init; }

    [Description("The value as base64url.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Value64 { get; init; }

    [Description("When the key expires, RFC 3339; absent for never.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ExpiresAt { get; init; }

    [Description("The digest of the key's lease; absent for none.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? LeaseDigest { get; init; }
}

/// <summary>The value of a claimed key in the transaction's snapshot.</summary>
internal sealed record ClaimedValue(
    [property: Description("The key's place in claim, from 0.")] int Index,
    string Version,
    string ContentType,
    [property: Description("The value as base64url.")] string Value64
);

/// <summary>The status of a transaction.</summary>
/// <param name="Reason">Why it is aborted or unknown.</param>
internal sealed record TransactionState(
    string Id,
    [property: Description("active, preparing, committed, aborted or unknown. After unknown, ask again later.")]
    [property: ClosedSet(typeof(TransactionStatus))]
        string Status,
    [property:
        Description("If committed: the version of every key written; otherwise absent."),
        JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)
    ]
        string? CommitTimestamp,
    [property:
        Description("Why the transaction is aborted or unknown, for a person; otherwise absent."),
        JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)
    ]
        string? Reason
)
{
    internal static TransactionState Of(TransactionView view) =>
        new(
            view.Id.ToString(),
            NameOf(view.Status),
            view.Status == TransactionStatus.Committed ? view.CommitTimestamp.ToString() : null,
            view.Reason
        );

    private static string NameOf(TransactionStatus status) =>
        status switch
        {
            TransactionStatus.Active => "active",
            TransactionStatus.Preparing => "preparing",
            TransactionStatus.Committed => "committed",
            TransactionStatus.Aborted => "aborted",
            TransactionStatus.Unknown => "unknown",
            _ => throw new ArgumentOutOfRangeException(nameof(status), status, "Unknown status."),
        };
}

/// <summary>A committed transaction.</summary>
/// <param name="CommitTimestamp">The version of every key written; without writes, the transaction's snapshot.</param>
internal sealed record CommittedTransaction(
    [property: Description("The version of every key written; without writes, the transaction's snapshot.")]
        string CommitTimestamp
);
