using System.ComponentModel;
using System.Text.Json;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;

namespace GrainDb.Api.Transactions;

// Only for the OpenAPI document. TransactAnswers writes this answer member by member.

/// <summary>The answer of a one-request transaction.</summary>
[OmitsNulls]
internal sealed record TransactResults(
    bool Committed,
    [property: Description(
        "If committed: the version of every key written; without writes, the snapshot that was read. Otherwise absent."
    )]
        string? CommitTimestamp,
    [property: Description("If not committed: the checks that did not hold. Otherwise absent.")]
        IReadOnlyList<FailedCheck>? FailedChecks,
    [property: Description(
        "One result per read in order, then, if committed, one per write in order. Empty for a frame of writes."
    )]
        IReadOnlyList<TransactResultRow> Results
)
{
    [Description("true: no attempt with this Idempotency-Key commits, also no earlier one. Otherwise absent.")]
    public bool? Final { get; init; }
}

/// <summary>A check that did not hold.</summary>
[OmitsNulls]
internal sealed record FailedCheck(
    [property: Description("Its place among the checks, or among the rows of a frame, from 0.")] int Index,
    string Keyspace,
    string? Key,
    string? Key64,
    string? Version,
    bool? Exists,
    string? Value,
    JsonElement? Json,
    string? Value64
)
{
    [Description("The lower bound of the check.")]
    public long? AtLeast { get; init; }

    [Description("The upper bound of the check.")]
    public long? AtMost { get; init; }
}

/// <summary>
/// The result of one read or write. A read of a key has found, and for an existing key also version, contentType and
/// its value. A read of a prefix has items. A write has version, and an increment also its new value.
/// </summary>
[OmitsNulls]
internal sealed record TransactResultRow(
    bool? Found,
    string? Version,
    string? ContentType,
    [property: Description("Of a read: the value, if it is UTF-8. Of an increment: the new value, a number.")]
    [property: Shapes(typeof(string), typeof(long))]
        JsonElement? Value,
    JsonElement? Json,
    string? Value64,
    IReadOnlyList<ScanRow>? Items
)
{
    [Description("Of a delete: whether the key existed.")]
    public bool? Existed { get; init; }

    [Description("Of a read: when the key expires, RFC 3339; absent for never.")]
    public string? ExpiresAt { get; init; }

    [Description("Of a read: the digest of the lease with which it was put; absent for none.")]
    public string? LeaseDigest { get; init; }
}
