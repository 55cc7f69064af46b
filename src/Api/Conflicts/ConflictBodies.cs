using System.ComponentModel;
using System.Text.Json;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;

namespace GrainDb.Api.Conflicts;

/// <summary>The body of <c>POST /v1/conflicts/{id}/resolve</c>: exactly one decision.</summary>
internal sealed record ResolveBody
{
    [Description("true: the current value is right. Nothing is written, and the conflict is removed from the list.")]
    public bool? Accept { get; init; }

    [Description("The dot of a loser: its value replaces the current one. The dot of the winner: the same as accept.")]
    public string? Keep { get; init; }

    [Description("true: delete the key.")]
    public bool? Delete { get; init; }

    [Description("The new value, as a string.")]
    public string? Value { get; init; }

    [Description("The new value, as any JSON.")]
    public JsonElement Json { get; init; }

    [Description("The new value, as base64 or base64url.")]
    public string? Value64 { get; init; }

    [Description("Media type of value, json or value64; by default as in a batch.")]
    public string? ContentType { get; init; }

    internal bool HasValue => JsonOperands.CountValues(Value, Json, Value64) > 0;

    /// <summary>Refuses a body without exactly one decision.</summary>
    internal void CheckShape()
    {
        var given =
            (Accept is null ? 0 : 1)
            + (Keep is null ? 0 : 1)
            + (Delete is null ? 0 : 1)
            + JsonOperands.CountValues(Value, Json, Value64);
        if (given != 1 || Accept is false || Delete is false)
            throw BadInput.Request(
                "The JSON body is wrong at $: it must have exactly one of accept (true), keep, "
                    + "delete (true), value, json and value64."
            );
        if (ContentType is not null && !HasValue)
            throw BadInput.Request(
                "The JSON body is wrong at $.contentType: it is only valid with value, json or value64."
            );
    }
}

/// <summary>The write that resolved a conflict.</summary>
/// <param name="Version">Its timestamp.</param>
/// <param name="Context">The context for your next write of the key.</param>
internal sealed record ResolvedWrite(string Version, string Dot, string Context);

/// <summary>The result of resolving a conflict.</summary>
internal sealed record ResolvedConflict
{
    [Description("The new value's write; null if you accepted the current value.")]
    public required ResolvedWrite? Written { get; init; }

    [Description("Whether the conflict was found and removed from the list.")]
    public required bool Dismissed { get; init; }

    [Description(
        "Nodes that did not respond. If they have recorded the conflict, it is listed again once they respond. "
            + "Then resolve it again."
    )]
    public required IReadOnlyList<string> Missing { get; init; }

    [Description("Why the conflict is still listed although the value was written; null without a problem.")]
    public required string? Detail { get; init; }
}

/// <summary>A page of resolved conflicts, newest first.</summary>
[OmitsNulls]
internal sealed record ConflictList(
    IReadOnlyList<ConflictRow> Conflicts,
    [property: Description("Send it as ?cursor= for the next page; absent on the last page.")] string? Cursor,
    [property: Description(
        "Nodes that did not respond, or have not listed their lost writes yet. "
            + "The page lacks conflicts that only they know."
    )]
        IReadOnlyList<string> Missing
);

/// <summary>A resolved conflict between concurrent writes of one key.</summary>
[OmitsNulls]
internal sealed record ConflictRow(
    [property: Description("For POST /v1/conflicts/{id}/resolve; absent in a strong keyspace.")] string? Id,
    string Keyspace,
    string? Key,
    string? Key64,
    [property: Description(
        "timestamp: the latest write won. writer: a later write whose context had seen the losers won. "
            + "failover: a forced failover lost the write."
    )]
    [property: ClosedSet("timestamp writer failover")]
        string ResolvedBy,
    [property: Description("The dot of the write that won; absent in a strong keyspace.")] string? Winner,
    [property: Description("When it was resolved, or when the lost write was made; RFC 3339.")] string At,
    IReadOnlyList<LoserRow> Losers
)
{
    [Description("The id of the forced failover that lost the write; absent in an eventual keyspace.")]
    public string? Failover { get; init; }
}

/// <summary>A value that lost the conflict.</summary>
[OmitsNulls]
internal sealed record LoserRow(
    [property: Description("Absent in a strong keyspace.")] string? Dot,
    string Version,
    [property: Description("Whether it was a deletion; then there is no value.")] bool Deleted,
    [property: Description("The field of a map; absent otherwise.")] string? Field,
    string? ContentType,
    string? Value,
    JsonElement? Json,
    string? Value64
)
{
    [Description("The transaction of a write that a failover lost; absent for other writes.")]
    public string? Transaction { get; init; }

    [Description("true: that transaction was prepared here, and its outcome is not known. Absent otherwise.")]
    public bool? Undecided { get; init; }

    [Description("The digest of the lease of a put that a failover lost. Do not retry such a put without a lease.")]
    public string? LeaseDigest { get; init; }
}
