using System.Buffers.Text;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Queries;

namespace GrainDb.Client.Wire;

/// <summary>An error of the server.</summary>
internal sealed record ProblemDocument(
    string? Code,
    string? Outcome,
    string? Detail,
    bool Retryable,
    List<RowDocument>? Keys,
    bool Final,
    bool Undecidable,
    DateTimeOffset? Now
);

/// <summary>All keyspaces.</summary>
internal sealed record KeyspaceList(List<KeyspaceDocument> Keyspaces);

/// <summary>A page of a scan. It has no items if it is part of a <see cref="RowFrame"/>.</summary>
internal sealed record ScanPage(List<RowDocument> Items, string? Cursor, string ReadTimestamp);

/// <summary>A page of a query.</summary>
internal sealed record QueryPage(
    List<RowDocument>? Items,
    long Count,
    string? Cursor,
    string ReadTimestamp,
    string? Index,
    long Examined,
    long PassedOver,
    decimal? Sum,
    long Skipped,
    List<GroupDocument>? Groups
)
{
    /// <summary>The same page with its items in another form.</summary>
    public FoundPage<TItem> With<TItem>(List<TItem> items) =>
        new(items, Count, Cursor, ReadTimestamp)
        {
            Index = Index,
            Examined = Examined,
            PassedOver = PassedOver,
            Groups = Sum is { } sum
                ? [new("null", Count, sum, Skipped)]
                : Groups?.ConvertAll(each => new FoundGroup(
                    each.Value.GetRawText(),
                    each.Count,
                    each.Sum,
                    each.Skipped
                ))
                    ?? [],
        };
}

internal sealed record GroupDocument(JsonElement Value, long Count, decimal Sum, long Skipped);

/// <summary>An index.</summary>
internal sealed record IndexDocument(string State, long PassedKeys = 0);

/// <summary>The keys that one request counted.</summary>
internal sealed record CountPage(long Count, string ReadTimestamp, string? Cursor);

/// <summary>The keys that one request deleted.</summary>
internal sealed record DeletedPage(long Deleted, string? Cursor);

/// <summary>A page of a history.</summary>
internal sealed record HistoryPage(List<RowDocument> Versions, string? Cursor);

/// <summary>The concurrent values of a key.</summary>
internal sealed record SiblingsDocument(List<RowDocument> Siblings);

/// <summary>A page of a listing. Its type is null if the keys have plain values.</summary>
internal sealed record ListPage(string? Type, List<RowDocument> Items, string? Cursor);

/// <summary>The indexes of the rows that a load has left out, because their keys exist.</summary>
internal sealed record LoadedRows(int[] Existing);

/// <summary>A counter, set, map or register.</summary>
internal sealed record DataTypeDocument(string Type, JsonElement Value, string Context);

/// <summary>An open interactive transaction.</summary>
internal sealed record OpenTransaction(
    string Id,
    string ReadTimestamp,
    List<ClaimedValue>? Claimed = null,
    bool TakesRead = false,
    FirstValue? Read = null
);

/// <summary>The key that a begin has read. One that is not found has no other members.</summary>
internal sealed record FirstValue(
    bool Found,
    string Version,
    string ContentType,
    string Value64,
    DateTimeOffset? ExpiresAt,
    string? LeaseDigest
);

/// <summary>The value of a claimed key, by its place in the claim.</summary>
internal sealed record ClaimedValue(int Index, string Version, string ContentType, string Value64);

/// <summary>The answer to a transaction in one request.</summary>
internal sealed record TransactDocument(
    bool Committed,
    string? CommitTimestamp,
    List<FailedCheck>? FailedChecks,
    List<RowDocument> Results,
    bool Final
);

/// <summary>A check that did not hold.</summary>
internal sealed record FailedCheck(int Index);

/// <summary>
/// A row of a scan, a listing or a history, a change, a result of a transaction, or a key of an error. All of them
/// write keys and values in the same way.
/// </summary>
internal sealed record RowDocument
{
    public string? Keyspace { get; init; }

    public string? Key { get; init; }

    public string? Key64 { get; init; }

    /// <summary>Text. For an increment the number.</summary>
    public JsonElement Value { get; init; }

    public JsonElement Json { get; init; }

    public string? Value64 { get; init; }

    public string? ContentType { get; init; }

    public string? Version { get; init; }

    public string? Prev { get; init; }

    public DateTimeOffset? ExpiresAt { get; init; }

    public string? LeaseDigest { get; init; }

    public DateTimeOffset Time { get; init; }

    public bool Deleted { get; init; }

    public bool Expired { get; init; }

    public bool Found { get; init; }

    /// <summary>Of a delete; null for other writes, and if the answer does not say.</summary>
    public bool? Existed { get; init; }

    /// <summary>In a listing: the concurrent values; null if the row itself has the only one.</summary>
    public List<RowDocument>? Siblings { get; init; }

    /// <summary>In a listing: the context for the next write.</summary>
    public string? Context { get; init; }

    /// <summary>The key. A row with both forms has text that no path can contain.</summary>
    public Key ReadKey() => Key64 is null ? new Key(Key ?? "") : new Key(Base64Url.DecodeFromChars(Key64));

    public StoredRow ToRow(Key key) => new(key, ReadValue(), Version ?? "", ExpiresAt, LeaseDigest);

    /// <summary>The value is empty for a deletion, and on a page of keys.</summary>
    public Blob ReadValue() => new(ReadBytes(), ContentType ?? "application/octet-stream");

    private ReadOnlyMemory<byte> ReadBytes()
    {
        if (Value64 is not null)
            return Base64Url.DecodeFromChars(Value64);
        if (Json.ValueKind != JsonValueKind.Undefined)
            return JsonMarshal.GetRawUtf8Value(Json).ToArray();
        return Value.ValueKind == JsonValueKind.Undefined ? [] : Encoding.UTF8.GetBytes(Value.GetString()!);
    }
}

internal sealed record LayoutDocument(
    string Node,
    string Region,
    bool Hashed,
    List<RangeStart>? Ranges,
    bool? OneRegion
);

internal readonly record struct RangeStart(long Id, string Start64, bool Leads);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(LayoutDocument))]
[JsonSerializable(typeof(ProblemDocument))]
[JsonSerializable(typeof(KeyspaceList))]
[JsonSerializable(typeof(ScanPage))]
[JsonSerializable(typeof(QueryPage))]
[JsonSerializable(typeof(IndexDocument))]
[JsonSerializable(typeof(Core.Backend.RuleStatus))]
[JsonSerializable(typeof(CountPage))]
[JsonSerializable(typeof(DeletedPage))]
[JsonSerializable(typeof(HistoryPage))]
[JsonSerializable(typeof(OpenTransaction))]
[JsonSerializable(typeof(TransactDocument))]
[JsonSerializable(typeof(RowDocument))]
[JsonSerializable(typeof(SiblingsDocument))]
[JsonSerializable(typeof(ListPage))]
[JsonSerializable(typeof(LoadedRows))]
[JsonSerializable(typeof(Saga))]
[JsonSerializable(typeof(SagaPage))]
[JsonSerializable(typeof(SagaHistoryPage))]
[JsonSerializable(typeof(DataTypeDocument))]
[JsonSerializable(typeof(HashSet<string>))]
internal sealed partial class WireJson : JsonSerializerContext;
