using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Values;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Sagas;

internal sealed class SagasApi(ISagaStore sagas, ApiOptions options, NodeStop stop, TimeProvider time)
{
    private const int DefaultLimit = 100;

    /// <summary>Longer than the database keeps any saga.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromDays(3650);

    private static readonly JsonElement NoInput = JsonElement.Parse("null"u8);

    public async ValueTask<Failure?> StartAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        var headers = context.Request.Headers;
        var key = IdempotencyKey.Read(context)?.Text;
        var body = JsonBody.Parse(
            await SagaRequest.ReadBodyAsync(context, options.MaxRequestBytes, isRequired: true),
            SagaBodyJson.Default.SagaStartBody
        );
        if (body.Definition is null)
            throw BadInput.Request("\"definition\" is missing. Give the name of a stored definition.");
        if (body.Version is < 1)
            throw BadInput.Request($"\"version\" is {body.Version}; it must be a whole number from 1.");
        var timeout = KeyRequest.ReadTimeout(headers);
        var region = KeyedSagas.RegionOf(sagas, body.Region, body.Id, key);
        var (id, unknown) =
            body.Id is not null || key is null
                ? (body.Id ?? SagaId.In(region, Guid.CreateVersion7(time.GetUtcNow()).ToString("N")), null)
                : await KeyedSagas.FindIdAsync(
                    sagas,
                    key,
                    form => SagaId.In(region, IdOf(form)),
                    timeout,
                    context.RequestAborted
                );
        if (unknown is not null)
            return unknown;
        var input = Encoding.UTF8.GetBytes((body.Input ?? NoInput).GetRawText());
        var answer = await sagas.StartAsync(
            new SagaStart(id, body.Definition, body.Version, input),
            timeout,
            context.RequestAborted
        );
        if (answer.Failure is { Code: ErrorCode.IdempotencyMismatch } taken && body.Id is null)
            return taken with
            {
                Detail =
                    $"The {IdempotencyKey.Header} has already started a saga with another definition or input. "
                    + "Use a new key for a new saga.",
            };
        if (answer.Failure is not null)
            return answer.Failure;
        context.Response.StatusCode = StatusCodes.Status202Accepted;
        context.Response.Headers.Location = $"/v1/sagas/{id}";
        IdempotencyKey.SetReplay(context.Response.Headers, answer.IsRepeated);
        await context.Response.WriteAsJsonAsync(SagaDocument.Of(answer.Saga!), context.RequestAborted);
        return null;
    }

    public async ValueTask<Failure?> GetAsync(HttpContext context)
    {
        var wait = SagaRequest.ReadWait(QueryParameters.Read(context, SagaRequest.WaitParameter));
        var (id, timeout) = (
            SagaRequest.Route(context, SagaRequest.IdParameter),
            KeyRequest.ReadTimeout(context.Request.Headers)
        );
        var answer = await stop.WaitAsync(
            wait,
            (most, ending) => sagas.FindAsync(id, most, timeout, ending),
            context.RequestAborted
        );
        if (answer.Failure is not null)
            return answer.Failure;
        context.Response.Headers.CacheControl = "no-store";
        await context.Response.WriteAsJsonAsync(SagaDocument.Of(answer.Saga!), context.RequestAborted);
        return null;
    }

    public async ValueTask<Failure?> ListAsync(HttpContext context)
    {
        var query = QueryParameters.Read(
            context,
            "status",
            "definition",
            SagaRequest.StepParameter,
            SagaRequest.VersionParameter,
            "prefix",
            "since",
            "olderThan",
            "region",
            SagaRequest.CursorParameter,
            SagaRequest.LimitParameter
        );
        var page = await sagas.ListAsync(
            new SagaQuery
            {
                Statuses = SagaQuery.ParseStatuses(query.Text("status")),
                Definition = query.Text("definition"),
                Version = query.Has(SagaRequest.VersionParameter)
                    ? query.Integer(SagaRequest.VersionParameter, 1, 1, int.MaxValue)
                    : null,
                Prefix = query.Text("prefix"),
                StartedSince = query.Text("since") is { } since ? ParseSince(since) : null,
                Region = query.Text("region"),
                Step = query.Text(SagaRequest.StepParameter),
                StartedBefore = query.Text("olderThan") is { } age ? time.GetUtcNow() - ParseAge(age) : null,
                Cursor = query.Cursor(),
                Limit = query.Integer(SagaRequest.LimitParameter, DefaultLimit, 1, SagaQuery.MaxLimit),
            },
            KeyRequest.ReadTimeout(context.Request.Headers),
            context.RequestAborted
        );
        if (page.Failure is not null)
            return page.Failure;
        context.Response.Headers.CacheControl = "no-store";
        await context.Response.WriteAsJsonAsync(
            new SagaPageDocument([.. page.Items.Select(SagaRowDocument.Of)], page.Cursor),
            context.RequestAborted
        );
        return null;
    }

    public async ValueTask<Failure?> HistoryAsync(HttpContext context)
    {
        var query = QueryParameters.Read(
            context,
            SagaRequest.FromParameter,
            SagaRequest.LimitParameter,
            SagaRequest.WaitParameter
        );
        var (id, timeout) = (
            SagaRequest.Route(context, SagaRequest.IdParameter),
            KeyRequest.ReadTimeout(context.Request.Headers)
        );
        var from = query.Integer(SagaRequest.FromParameter, 0, 0, int.MaxValue);
        var limit = query.Integer(SagaRequest.LimitParameter, SagaQuery.MaxLimit, 1, SagaQuery.MaxLimit);
        var history = await stop.WaitAsync(
            SagaRequest.ReadWait(query),
            (most, ending) => sagas.HistoryAsync(id, from, limit, most, timeout, ending),
            context.RequestAborted
        );
        if (history.Failure is not null)
            return history.Failure;
        context.Response.ContentType = "application/json";
        context.Response.Headers.CacheControl = "no-store";
        await using var writer = new PacedJsonWriter(context);
        writer.Json.WriteStartObject();
        writer.Json.WriteStartArray("events"u8);
        foreach (var row in history.Rows)
        {
            SagaJsonWriter.WriteRow(writer.Json, row);
            await writer.PaceAsync();
        }

        writer.Json.WriteEndArray();
        writer.Json.WriteNumber("next"u8, history.Next);
        writer.Json.WriteBoolean("complete"u8, history.IsComplete);
        writer.Json.WriteEndObject();
        await writer.FlushAsync();
        return null;
    }

    /// <summary>Derives the id of a saga from its idempotency key, so that a repetition has the same id.</summary>
    private static string IdOf(string key) =>
        $"key-{Convert.ToHexStringLower(SHA256.HashData(Encoding.ASCII.GetBytes(key)).AsSpan(0, 16))}";

    private static DateTimeOffset ParseSince(string text) =>
        Rfc3339.TryParse(text, out var time)
            ? DateTimeOffset.FromUnixTimeMilliseconds(time.Milliseconds)
            : throw BadInput.Request(
                $"The query parameter 'since' is '{QueryParameters.Shorten(text)}'; it must be an RFC 3339 time "
                    + "with its offset, like 2027-01-31T08:00:00Z. In a URL, write + as %2B."
            );

    public static TimeSpan ParseAge(string text) => DurationText.Read("olderThan", text, TimeSpan.Zero, MaxAge);
}
