using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;
using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Api.Queries;

/// <summary>Makes requests of the JSON of queries and indexes, for HTTP and for the C# in a silo.</summary>
internal static class QueryBinder
{
    public static QueryRequest BindQuery(string keyspace, byte[] json, Caller? caller, TimeProvider time)
    {
        var body = Parse(json, QueryJson.Default.QueryBody, QueryLimits.MaxQueryBytes);
        if (body.Limit is < 1 or > KeyLimits.MaxScanLimit)
            throw BadInput.Request($"$.limit is {body.Limit}; it must be 1 to {KeyLimits.MaxScanLimit}.");
        var request = new QueryRequest(keyspace)
        {
            Prefix = ReadKeyPart("prefix", body.Prefix, body.Prefix64),
            Suffix = ReadKeyPart("suffix", body.Suffix, base64: null),
            Where = ReadCondition(body),
            OrderBy = BytesOf(body.OrderBy),
            GroupBy = BytesOf(body.GroupBy),
            Sum = BytesOf(body.Sum),
            Limit = body.Limit ?? KeyLimits.DefaultScanLimit,
            KeysOnly = body.KeysOnly == true,
            CountOnly = body.Count == true || (body.GroupBy ?? body.Sum) is not null,
            IsTyped = body.Typed == true,
            AsOf = AsOf.Parse(body.AsOf, time),
            MayUse = index => IsWithinScopes(caller, keyspace, index),
        };
        caller?.Require(keyspace, request.Prefix, write: false);
        if (body.Snapshot == false && !request.AsOf.IsZero)
            throw BadInput.Request("$.snapshot is false, which reads the present, so it cannot be combined with asOf.");
        if (string.IsNullOrEmpty(body.Cursor))
            return request;
        var position = QueryCursor.Parse(SealedCursor.Open(caller, body.Cursor), request);
        return request with
        {
            From = body.Snapshot == false ? position with { ReadTimestamp = Timestamp.Zero } : position,
        };
    }

    public static IndexDefinition BindIndex(string name, byte[] json)
    {
        if (!KeyspaceName.IsValid(name))
            throw BadInput.Request(
                $"The index's name is '{QueryParameters.Shorten(name)}'; it must be {KeyspaceName.Rule}."
            );
        var body = Parse(json, QueryJson.Default.IndexBody, QueryLimits.MaxDefinitionBytes);
        return new(
            name,
            ReadKeyPart("prefix", body.Prefix, body.Prefix64),
            ReadKeyPart("suffix", body.Suffix, base64: null),
            body.Fields?.GetRawText() ?? "[]"
        );
    }

    /// <summary>The pages of a wider index would tell of other keys.</summary>
    public static bool IsWithinScopes(Caller? caller, string keyspace, IndexDefinition index) =>
        caller?.Covers(keyspace, index.Prefix) != false;

    private static T Parse<T>(byte[] json, JsonTypeInfo<T> type, int limit)
        where T : class
    {
        if (json.Length > limit)
            throw BadInput.Of(ErrorCode.RequestTooLarge, $"The body has {json.Length} bytes; the limit is {limit}.");
        return Utf8.IsValid(json)
            ? JsonBody.Parse(json is [] ? "{}"u8 : json, type)
            : throw BadInput.Request("The body is not UTF-8.");
    }

    private static byte[]? ReadCondition(QueryBody body)
    {
        if (body.Filter is null)
            return BytesOf(body.Where);
        if (body.Where is not null)
            throw BadInput.Request("$.filter cannot be combined with where.");
        try
        {
            return Encoding.UTF8.GetBytes(FilterParser.ToJson(body.Filter));
        }
        catch (FormatException wrong)
        {
            throw BadInput.Request(wrong.Message);
        }
    }

    private static byte[]? BytesOf(JsonElement? member) =>
        member is { } json ? JsonMarshal.GetRawUtf8Value(json).ToArray() : null;

    private static byte[] ReadKeyPart(string name, string? text, string? base64)
    {
        if (text is not null && base64 is not null)
            throw BadInput.Request($"$.{name} cannot be combined with {name}64.");
        var bytes = (text ?? base64) is null or "" ? [] : JsonOperands.Bytes(text, base64, $"$.{name}64");
        return bytes.Length <= KeyLimits.MaxKeyBytes
            ? bytes
            : throw BadInput.Request($"$.{name} has {bytes.Length} bytes; the limit is {KeyLimits.MaxKeyBytes}.");
    }
}
