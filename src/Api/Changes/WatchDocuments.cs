using System.ComponentModel;
using System.Text.Json;
using GrainDb.Api.Requests;

namespace GrainDb.Api.Changes;

// Only for the OpenAPI document. WatchApi writes these answers member by member.

/// <summary>Answer to a long poll: the next changes in order; none if there were none in time.</summary>
internal sealed record WatchPage(
    IReadOnlyList<WatchRow> Events,
    [property: Description("The position after the last event. Send it as ?from= for the changes that follow.")]
        string Cursor,
    [property: Description("The feed is complete up to this timestamp: no version at or below it can still appear.")]
        string ResolvedTimestamp
);

/// <summary>
/// One change. It has the key as key or key64, or as both if it is text that no path can contain. Unless it is a
/// deletion, it has the value as value, json or value64.
/// </summary>
[OmitsNulls]
internal sealed record WatchRow(
    [property: Description("put or delete.")] [property: ClosedSet("put delete")] string Event,
    [property: Description("The position after this event. An event always has the same cursor.")] string Cursor,
    string Keyspace,
    string? Key,
    string? Key64,
    string Version,
    [property: Description("The live version that it replaced; absent when the key did not exist.")] string? Prev,
    [property: Description("The transaction that wrote it; absent for a write outside a transaction.")] string? TxnId,
    [property: Description("When it expires, RFC 3339.")] string? ExpiresAt,
    string? ContentType,
    string? Value,
    JsonElement? Json,
    string? Value64
)
{
    [Description("true: a delete because the version prev expired. Its own version is that time. Otherwise absent.")]
    public bool? Expired { get; init; }

    [Description("The digest of the lease with which it was put; absent for none.")]
    public string? LeaseDigest { get; init; }
}

/// <summary>The data of a server-sent event put or delete: a WatchRow without event and cursor.</summary>
[OmitsNulls]
internal sealed record WatchChange(
    string Keyspace,
    string? Key,
    string? Key64,
    string Version,
    string? Prev,
    string? TxnId,
    bool? Expired,
    string? ExpiresAt,
    string? LeaseDigest,
    string? ContentType,
    string? Value,
    JsonElement? Json,
    string? Value64
);

/// <summary>The data of a server-sent event progress.</summary>
internal sealed record WatchProgress(string ResolvedTimestamp);
