using System.ComponentModel;
using System.Text.Json;
using GrainDb.Api.Errors;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Api.Keys;

// Only for the OpenAPI document. The API writes these answers member by member.

/// <summary>One page of a scan.</summary>
[OmitsNulls]
internal sealed record ScanPage(
    IReadOnlyList<ScanRow> Items,
    [property: Description("Send it as ?cursor= with the same query for the next page; absent on the last page.")]
        string? Cursor,
    [property: Description("The snapshot of all pages.")] string ReadTimestamp
);

/// <summary>
/// One row. It has the key as key or key64, or as both if it is text that a URL path cannot contain. Without keysOnly
/// it has the value as value, json or value64. It has no version if the scanning transaction wrote it itself.
/// </summary>
[OmitsNulls]
internal sealed record ScanRow(
    string? Key,
    string? Key64,
    [property: Description("The value, if it is UTF-8.")] string? Value,
    [property: Description("The value, if its content type is JSON and it is valid JSON.")] JsonElement? Json,
    [property: Description("The value as base64url, if it is not UTF-8.")] string? Value64,
    string? Version,
    [property: Description("Absent with keysOnly.")] string? ContentType
)
{
    [Description("When it expires, RFC 3339; absent for never.")]
    public string? ExpiresAt { get; init; }

    [Description("The digest of the lease with which it was put; absent for none, and with keysOnly.")]
    public string? LeaseDigest { get; init; }
}

/// <summary>The retained versions of a key, newest first.</summary>
[OmitsNulls]
internal sealed record KeyHistory(IReadOnlyList<HistoryRow> Versions, string GcThreshold)
{
    [Description("Send it as ?cursor= for older versions; absent on the last page.")]
    public string? Cursor { get; init; }
}

/// <summary>One version; without value and content type when it is a deletion.</summary>
[OmitsNulls]
internal sealed record HistoryRow(
    string Version,
    [property: Description("When it was committed, RFC 3339.")] string Time,
    bool Deleted,
    string? ContentType,
    string? Value,
    JsonElement? Json,
    string? Value64,
    [property: Description("When it expires, RFC 3339; absent for never.")] string? ExpiresAt
)
{
    [Description("The API key that wrote it; absent if the request had none.")]
    public VersionWriter? Writer { get; init; }

    [Description("The digest of the lease with which it was put; absent for none.")]
    public string? LeaseDigest { get; init; }
}

/// <summary>The API key that wrote a version.</summary>
[OmitsNulls]
internal sealed record VersionWriter(string Id)
{
    [Description("Absent if the key is revoked. A caller with scopes gets only its own name.")]
    public string? Name { get; init; }
}

/// <summary>
/// The concurrent values of a key of an eventual keyspace, and the context for the write that replaces them.
/// </summary>
internal sealed record Siblings(
    [property: System.Text.Json.Serialization.JsonPropertyName("siblings")] IReadOnlyList<SiblingRow> Values,
    string Context
);

/// <summary>One of several concurrent values.</summary>
[OmitsNulls]
internal sealed record SiblingRow(
    string? Value,
    JsonElement? Json,
    string? Value64,
    string ContentType,
    string Version,
    [property: Description("The dot of the write that stored it.")] string Dot
)
{
    [Description("When it expires, RFC 3339; absent for never.")]
    public string? ExpiresAt { get; init; }
}

/// <summary>One result per operation, in order.</summary>
internal sealed record BatchResults(IReadOnlyList<BatchResultRow> Results);

/// <summary>
/// The result of one operation: the status that a single request would have, and its version and value, or its error.
/// </summary>
[OmitsNulls(AlsoNull = nameof(CurrentVersion))]
internal sealed record BatchResultRow(
    int Status,
    string? Version,
    [property: Description(
        "true: the write had already taken effect, and this is its original result. Otherwise absent."
    )]
        bool? Replay,
    string? ContentType,
    string? Value,
    JsonElement? Json,
    string? Value64,
    [property: Description("Status 300: the concurrent values of a key of an eventual keyspace.")]
        IReadOnlyList<SiblingRow>? Siblings,
    [property: Description("In eventual keyspaces: the context for the next write of the key.")] string? Context,
    string? Code,
    [property: ClosedSet(typeof(Outcome))] string? Outcome,
    string? Detail,
    bool? Retryable,
    string? CurrentVersion,
    string? GcThreshold
)
{
    [Description("Of a delete: whether the key existed.")]
    public bool? Existed { get; init; }

    [Description("Of a refusal: true if it holds for all attempts with this Idempotency-Key. Otherwise absent.")]
    public bool? Final { get; init; }

    [Description("With outcome_unknown: true if a retry cannot find the outcome out. Otherwise absent.")]
    public bool? Undecidable { get; init; }

    [Description("With untimely_attempt: the database's time, in RFC 3339.")]
    public string? Now { get; init; }

    [Description("Of a read: when the key expires, RFC 3339; absent for never.")]
    public string? ExpiresAt { get; init; }

    [Description("Of a read: the digest of the lease with which it was put; absent for none.")]
    public string? LeaseDigest { get; init; }

    [Description("With txn_conflict: the keys of the conflict.")]
    public IReadOnlyList<ProblemKey>? Keys { get; init; }

    [Description("With outcome_unknown: the transaction, if there is one.")]
    public string? TxnId { get; init; }
}
