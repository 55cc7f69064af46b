using System.Globalization;
using System.Text.Json;
using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Requests;
using GrainDb.Api.Telemetry;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Queries;
using GrainDb.Shared.Admission;
using GrainDb.Shared.Rows;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Queries;

/// <summary>The route of queries.</summary>
internal sealed class QueryApi(IQueries queries, TimeProvider time)
{
    /// <summary>A shorter wait is no sign of a late index, and not worth a header.</summary>
    private static readonly TimeSpan NotableIndexWait = TimeSpan.FromMilliseconds(10);

    public void Map(IEndpointRouteBuilder routes, Operations operations) =>
        routes
            .MapKey("POST", operations.Endpoint("query", AnswerAsync), inPath: false, "/v1/query")
            .WithName("queryKeys")
            .WithTags("Queries")
            .WithSummary("Find keys by their values")
            .WithDescription(
                "The JSON values of a strong keyspace that meet a condition, in one snapshot. "
                    + "A page also ends after 4 MiB, 100000 keys or half of its time. A count can pass more keys."
            )
            .WithPath("keyspace", "Name of the keyspace.")
            .WithJsonBody(typeof(QueryBody), required: false)
            .WithExactValues()
            .WithReadParameters()
            .WithHeader("Accept", $"{RowFormat.MediaType}: lengths and stored bytes. A count is always JSON.")
            .WithAnswer(StatusCodes.Status200OK, "A page.", typeof(QueryPage))
            .WithRowsVariant()
            .WithResponseHeader(KeyHeaders.ReadTimestamp, "The snapshot that was read.")
            .WithResponseHeader(KeyHeaders.StalenessMs, "The most that the snapshot is behind the present.")
            .WithResponseHeader(KeyHeaders.ServedBy, "The last replica that a scan read; absent with an index.")
            .WithResponseHeader(KeyHeaders.Session, "The session's new token.")
            .WithResponseHeader(AdmissionQueue.IndexWaitHeader, "How long it waited for its index; absent below 10.")
            .WithErrors([
                .. KeyRouteDocs.ReadErrors,
                ErrorCode.RequestTooLarge,
                ErrorCode.UnsupportedMediaType,
                ErrorCode.IndexNeeded,
                ErrorCode.IndexNotReady,
            ]);

    /// <summary>Reads a page. A cursor proves that its keyspace has existed.</summary>
    public static async Task<QueryResult> ReadAsync(
        IQueries queries,
        QueryRequest query,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await queries.QueryAsync(query, timeout, cancellationToken);
        }
        catch (GrainDbException exception) when (query.From is not null)
        {
            throw new GrainDbException(GoneCursor.Of(exception.Failure, query.Keyspace, continues: true));
        }
    }

    private static void WriteTotals(Utf8JsonWriter json, QueryRequest query, QueryResult result)
    {
        json.WriteNumber("count"u8, result.Page.Figures.Matched);
        if (query is { Sum: not null, GroupBy: null })
            json.WriteNumber("sum"u8, result.Groups.Sum(group => group.Totals.Sum));
        if (query.Sum is not null)
            json.WriteNumber("skipped"u8, result.Groups.Sum(group => group.Totals.Skipped));
        if (query.GroupBy is null)
            return;
        json.WriteStartArray("groups"u8);
        foreach (var (value, totals) in result.Groups)
        {
            json.WriteStartObject();
            json.WritePropertyName("value"u8);
            json.WriteRawValue(value);
            json.WriteNumber("count"u8, totals.Count);
            if (query.Sum is not null)
                json.WriteNumber("sum"u8, totals.Sum);
            if (totals.Skipped > 0)
                json.WriteNumber("skipped"u8, totals.Skipped);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private async ValueTask<Failure?> AnswerAsync(HttpContext context)
    {
        var keyspace = KeyAddress.CheckKeyspace((string)context.Request.RouteValues["keyspace"]!);
        var parameters = QueryParameters.Read(context, ExactValues.Parameter, Consistency.Parameter);
        var request = KeyRequest.Of(context, new(keyspace, Key: null, parameters, Transaction: default), write: false);
        var (exact, caller) = (ExactValues.AreAsked(context, parameters), Caller.Of(context));
        var body = await JsonBody.ReadOptionalBytesAsync(context, QueryLimits.MaxQueryBytes);
        var query = QueryBinder.BindQuery(keyspace, body, caller, time) with { Consistency = request.Consistency };

        var result = await ReadAsync(queries, query, request.Timeout, context.RequestAborted);
        var (page, next, index) = result;

        KeyHeaders.SetRead(
            context.Response.Headers,
            page.ReadTimestamp,
            page.Staleness,
            page.ServedBy,
            request.Session
        );
        if (result.IndexWait >= NotableIndexWait)
            context.Response.Headers[AdmissionQueue.IndexWaitHeader] = result.IndexWait.TotalMilliseconds.ToString(
                "0",
                CultureInfo.InvariantCulture
            );
        if (!query.CountOnly && ScanAnswers.FormOf(context.Request) == PageForm.Rows)
        {
            await RowAnswers.WriteAsync(context, page.Items, query.KeysOnly, WriteMembers);
            return null;
        }

        context.Response.ContentType = MediaType.Json;
        await using var writer = new PacedJsonWriter(context);
        writer.Json.WriteStartObject();
        if (query.CountOnly)
            WriteTotals(writer.Json, query, result);
        else
            await ScanAnswers.WriteItemsAsync(writer, page, query.KeysOnly, exact);
        WriteMembers(writer.Json);
        writer.Json.WriteEndObject();
        await writer.FlushAsync();
        return null;

        void WriteMembers(Utf8JsonWriter json)
        {
            JsonValues.WriteTimestamp(json, "readTimestamp"u8, page.ReadTimestamp);
            if (QueryCursor.Format(next, query) is { } cursor)
                json.WriteString("cursor"u8, SealedCursor.Seal(caller, cursor));
            if (index is not null)
                json.WriteString("index"u8, index);
            json.WriteNumber("examined"u8, page.Figures.Examined);
            if (page.Figures.PassedOver > 0)
                json.WriteNumber("passedOver"u8, page.Figures.PassedOver);
        }
    }
}
