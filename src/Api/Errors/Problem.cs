using System.ComponentModel;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Api.Errors;

/// <summary>
/// The body of every error, RFC 9457 <c>application/problem+json</c>. Only for the OpenAPI document;
/// <see cref="ProblemMapper"/> writes the bodies.
/// </summary>
[OmitsNulls(AlsoNull = nameof(CurrentVersion))]
internal sealed record Problem
{
    [Description("/problems/{code}. A GET there explains the code.")]
    public required string Type { get; init; }

    public required string Title { get; init; }

    public required int Status { get; init; }

    [Description("What was wrong, with the value and the bound.")]
    public required string Detail { get; init; }

    public required string Code { get; init; }

    [Description(
        "notApplied: the request did not take effect and never will. unknown: "
            + "it may have taken effect, or still can. applied: it took effect."
    )]
    [ClosedSet(typeof(Outcome))]
    public required string Outcome { get; init; }

    [Description("Whether the same request can succeed later.")]
    public required bool Retryable { get; init; }

    public required string TraceId { get; init; }

    [Description(
        "true: no attempt with this Idempotency-Key takes effect, also no earlier one. "
            + "In an interactive transaction: the refusal has aborted it. Otherwise absent."
    )]
    public bool? Final { get; init; }

    [Description("With outcome_unknown: true if a retry cannot find the outcome out. Otherwise absent.")]
    public bool? Undecidable { get; init; }

    [Description("With version_mismatch: the key's version; null when the key does not exist.")]
    public string? CurrentVersion { get; init; }

    [Description("With snapshot_too_old: the oldest readable timestamp; absent when the keyspace was deleted.")]
    public string? GcThreshold { get; init; }

    [Description("With untimely_attempt: the database's time, in RFC 3339.")]
    public string? Now { get; init; }

    [Description(
        "With txn_conflict: the keys of the conflict, at most 100. With not_an_integer: "
            + "the keys whose values are not integers."
    )]
    public IReadOnlyList<ProblemKey>? Keys { get; init; }

    [Description(
        "With outcome_unknown: the transaction, whose outcome GET /v1/txn/{id} returns; absent when there is none."
    )]
    public string? TxnId { get; init; }
}

/// <summary>A key in a problem document.</summary>
[OmitsNulls]
internal sealed record ProblemKey
{
    public required string Keyspace { get; init; }

    [Description("The key, if it is UTF-8.")]
    public string? Key { get; init; }

    [Description("The key as base64url, if it is not UTF-8.")]
    public string? Key64 { get; init; }
}
