using GrainDb.Api.OpenApi;
using GrainDb.Api.Requests;
using GrainDb.Shared.Rows;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Keys;

/// <summary>Mapping and documentation that the routes of keys inside and outside transactions share.</summary>
internal static class KeyRouteDocs
{
    public const string TimeToLiveText =
        "Time to live, 1s to 3650d: the key expires this long after its commit. In a strong keyspace also keep: "
        + "it expires when the value that it replaces does. Absent for never.";
    public const string ExpiresAtText = "When the key expires, RFC 3339; absent for never.";

    private const string KeyText =
        "The key in percent-encoded UTF-8: everything after the keyspace, including slashes and dots. 1 to 4096 bytes.";

    /// <summary>Any JSON, or any bytes.</summary>
    public static readonly ContentDoc[] StoredValue = [ContentDoc.Json(typeof(object)), new("*/*")];

    public static readonly ErrorCode[] ReadErrors =
    [
        ErrorCode.InvalidKey,
        ErrorCode.UnsupportedForFamily,
        ErrorCode.KeyspaceNotFound,
        ErrorCode.SnapshotTooOld,
        ErrorCode.KeyTooLarge,
        ErrorCode.Overloaded,
        ErrorCode.Unavailable,
        ErrorCode.OutcomeUnknown,
        ErrorCode.Corruption,
    ];

    public static readonly ErrorCode[] WriteErrors =
    [
        ErrorCode.InvalidKey,
        ErrorCode.UnsupportedForFamily,
        ErrorCode.Forbidden,
        ErrorCode.KeyspaceNotFound,
        ErrorCode.VersionMismatch,
        ErrorCode.KeyTooLarge,
        ErrorCode.ValueTooLarge,
        ErrorCode.TooManySiblings,
        ErrorCode.Overloaded,
        ErrorCode.MemoryFull,
        ErrorCode.Unavailable,
        ErrorCode.OutcomeUnknown,
        ErrorCode.Corruption,
    ];

    public static readonly ErrorCode[] EventualReadErrors =
    [
        ErrorCode.InvalidKey,
        ErrorCode.UnsupportedForFamily,
        ErrorCode.KeyspaceNotFound,
        ErrorCode.KeyTooLarge,
        ErrorCode.Overloaded,
        ErrorCode.Unavailable,
        ErrorCode.Corruption,
    ];

    public static readonly ErrorCode[] EventualWriteErrors =
    [
        ErrorCode.InvalidKey,
        ErrorCode.UnsupportedForFamily,
        ErrorCode.Forbidden,
        ErrorCode.KeyspaceNotFound,
        ErrorCode.KeyTooLarge,
        ErrorCode.ValueTooLarge,
        ErrorCode.TooManySiblings,
        ErrorCode.Overloaded,
        ErrorCode.MemoryFull,
        ErrorCode.Unavailable,
        ErrorCode.OutcomeUnknown,
        ErrorCode.Corruption,
    ];

    /// <summary>Combines two handlers, because a read with <c>?key64=</c> and a scan have the same path.</summary>
    public static RequestDelegate ReadOrScan(RequestDelegate get, RequestDelegate scan) =>
        context => NamesKey(context) ? get(context) : scan(context);

    public static IEndpointConventionBuilder MapKey(
        this IEndpointRouteBuilder routes,
        string method,
        RequestDelegate handler,
        bool inPath,
        string root
    ) =>
        routes
            .MapMethods(inPath ? $"{root}/{{keyspace}}/{{**key}}" : $"{root}/{{keyspace}}", [method], handler)
            .WithMetadata(handler.Method);

    public static IEndpointConventionBuilder Addressed(
        this IEndpointConventionBuilder builder,
        bool inPath,
        string name
    )
    {
        builder.WithName(inPath ? name : $"{name}64").WithPath("keyspace", "Name of the keyspace.");
        return inPath
            ? builder.WithPath("key", KeyText)
            : builder.WithQuery(
                KeyRequest.Key64Parameter,
                "The key as base64url, for arbitrary bytes. Padding is optional.",
                required: true
            );
    }

    /// <summary>Marks the summary of a route with <c>key64</c>, because summaries must differ.</summary>
    public static string Summary(string what, bool inPath) => inPath ? what : $"{what} (key64)";

    /// <summary>Offers no range of media types, because a generated client would send it as its Content-Type.</summary>
    public static IEndpointConventionBuilder WithValueBody(this IEndpointConventionBuilder builder) =>
        builder
            .WithHeader(
                "Content-Type",
                "Stored and returned with the value; at most 255 bytes. A range such as */* counts as none."
            )
            .WithBody(
                "The value: any bytes, with one of these media types or any other.",
                ContentDoc.Json(typeof(object)),
                new ContentDoc("text/plain", typeof(string)),
                new ContentDoc(MediaType.Default)
            );

    public static IEndpointConventionBuilder WithBounds(this IEndpointConventionBuilder builder) =>
        builder
            .WithQuery("prefix", "Only keys that begin with this string.")
            .WithQuery("prefix64", "The prefix as base64url.")
            .WithQuery("start", "First key of the interval.")
            .WithQuery("start64", "The first key as base64url.")
            .WithQuery("end", "First key after the interval.")
            .WithQuery("end64", "The first key after the interval as base64url.");

    public static IEndpointConventionBuilder WithExactValues(this IEndpointConventionBuilder builder) =>
        builder
            .WithQuery(
                ExactValues.Parameter,
                "Give JSON values as value instead of json, with all their white space.",
                ParameterType.Boolean
            )
            .WithHeader(ExactValues.Header, "The same as exact.");

    public static IEndpointConventionBuilder WithScan(this IEndpointConventionBuilder builder) =>
        builder
            .WithPath("keyspace", "Name of the keyspace.")
            .WithBounds()
            .WithQuery(
                "limit",
                "Most rows of a page, 1 to 10000; 100 by default. A page with large values can have fewer.",
                ParameterType.Integer
            )
            .WithQuery("reverse", "Descending order.", ParameterType.Boolean)
            .WithQuery("keysOnly", "Leave the values out.", ParameterType.Boolean)
            .WithExactValues()
            .WithQuery(
                ScanQueries.CursorParameter,
                "The cursor of the previous page. The rest of the query must be the same, except for limit."
            )
            .WithHeader(
                "Accept",
                "application/x-ndjson: one item per line, the cursor in GrainDb-Cursor. "
                    + $"{RowFormat.MediaType}: lengths and stored bytes."
            )
            .WithAnswer(StatusCodes.Status200OK, "A page.", typeof(ScanPage))
            .WithVariant(
                $"Accept: {ScanAnswers.NdJson}",
                "One row per line.",
                new ContentDoc(ScanAnswers.NdJson, typeof(ScanRow))
            )
            .WithRowsVariant()
            .WithVariant(KeyRequest.Key64Parameter, "The value of that key.", StoredValue)
            .WithResponseHeader(KeyHeaders.Cursor, "With ndjson: the cursor for the next page.");

    public static IEndpointConventionBuilder WithRowsVariant(this IEndpointConventionBuilder builder) =>
        builder.WithVariant(
            $"Accept: {RowFormat.MediaType}",
            "The page as a binary frame, which docs/formats/rows.md describes.",
            new ContentDoc(RowFormat.MediaType)
        );

    public static IEndpointConventionBuilder WithReadConditions(this IEndpointConventionBuilder builder) =>
        builder
            .WithHeader("If-None-Match", "Versions in quotes, or *. Returns 304 if one of them is the key's version.")
            .WithHeader("If-Match", "Versions in quotes, or *. Returns 412 if none of them is the key's version.")
            .WithAnswer(StatusCodes.Status304NotModified, "If-None-Match has the key's version.")
            .WithResponseHeader(KeyHeaders.ExpiresAt, ExpiresAtText)
            .WithResponseHeader(KeyHeaders.LeaseDigest, "The digest of the key's lease; absent for none.")
            .WithResponseHeader("ETag", "The version in quotes.");

    public static IEndpointConventionBuilder WithWriteConditions(this IEndpointConventionBuilder builder) =>
        builder
            .WithHeader("If-Match", "A version in quotes: the key must have this version. *: the key must exist.")
            .WithHeader("If-None-Match", "*: the key must not exist.");

    public static bool NamesKey(HttpContext context)
    {
        var raw = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        if (KeyTarget.TryParse(raw, out var target) && target.HasKey)
            return true;
        var query = RawTarget.Parse(raw).Query;
        return query.StartsWith("key64", StringComparison.Ordinal)
            || query.Contains("&key64", StringComparison.Ordinal);
    }
}
