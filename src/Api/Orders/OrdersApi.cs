using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Api.Sagas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Values;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Orders;

/// <summary>Places and shows orders. An order is a saga of a built-in definition, with the same id.</summary>
internal sealed class OrdersApi(ISagaStore sagas, ApiOptions options, NodeStop stop)
{
    public const string Definition = "process_order";

    /// <summary>The version that every node has. A node prefers the later one that comes with it.</summary>
    public const int Version = 1;

    /// <summary>The step whose output has the order's total price.</summary>
    public const string ReservingStep = "reserve_inventory";

    public const string IdParameter = "id";
    public const string WaitParameter = "wait";
    public const string StatusParameter = "status";
    public const string LimitParameter = "limit";
    public const string CursorParameter = "cursor";

    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(60);

    /// <summary>
    /// A repetition with the same id places no second order. If the client sends an <c>Idempotency-Key</c> but no id,
    /// the id is derived from the key. With an id, the key has no effect.
    /// </summary>
    public async ValueTask<Failure?> PostAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        var timeout = KeyRequest.ReadTimeout(context.Request.Headers);
        var key = IdempotencyKey.Read(context)?.Text;
        var body = await JsonBody.ReadAsync(context, OrderBodyJson.Default.OrderBody, options.MaxRequestBytes);
        var input = OrderBinder.Bind(body);
        var region = KeyedSagas.RegionOf(sagas, body.Region, body.Id, key);
        var (id, unknown) =
            body.Id is { } chosen ? (OrderBinder.CheckId(chosen), null)
            : key is null
                ? (SagaId.In(region, $"order-{Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(16))}"), null)
            : await KeyedSagas.FindIdAsync(
                sagas,
                key,
                form => SagaId.In(region, IdOf(form)),
                timeout,
                context.RequestAborted
            );
        if (unknown is not null)
            return unknown;
        var start = new SagaStart(
            id,
            Definition,
            Version,
            JsonSerializer.SerializeToUtf8Bytes(input, OrderJson.Default.OrderInput)
        )
        {
            PrefersLaterBuiltIn = true,
        };
        var answer = await sagas.StartAsync(start, timeout, context.RequestAborted);
        if (answer.Failure is { Code: ErrorCode.IdempotencyMismatch } taken)
        {
            return taken with
            {
                Detail = body.Id is null
                    ? $"The {IdempotencyKey.Header} has already placed an order with other content. "
                        + "Use a new key for a new order."
                    : $"The id '{id}' belongs to an order with other content, or to another saga. Choose another id.",
            };
        }

        if (answer.Failure is not null)
            return answer.Failure;
        IdempotencyKey.SetReplay(context.Response.Headers, answer.IsRepeated);
        context.Response.StatusCode = StatusCodes.Status202Accepted;
        context.Response.Headers.Location = $"/v1/orders/{id}";
        await context.Response.WriteAsJsonAsync(OrderView.Of(answer.Saga!), context.RequestAborted);
        return null;
    }

    public async ValueTask<Failure?> GetAsync(HttpContext context)
    {
        var query = QueryParameters.Read(context, WaitParameter);
        var id = (string?)context.Request.RouteValues[IdParameter] ?? "";
        var wait = ReadWait(query);
        var timeout = KeyRequest.ReadTimeout(context.Request.Headers);
        IdempotencyKey.Refuse(context.Request.Headers, "reads change nothing.");
        if (!SagaId.IsValid(id))
            return NotFound(id);
        var answer = await stop.WaitAsync(
            wait,
            (most, ending) => sagas.FindAsync(id, most, timeout, ending),
            context.RequestAborted
        );
        if (answer is { Failure.Code: ErrorCode.SagaNotFound } or { Saga.Summary.Definition: not Definition })
            return NotFound(id);
        if (answer.Failure is not null)
            return answer.Failure;
        context.Response.Headers.CacheControl = "no-store";
        await context.Response.WriteAsJsonAsync(OrderView.Of(answer.Saga!), context.RequestAborted);
        return null;
    }

    public async ValueTask<Failure?> ListAsync(HttpContext context)
    {
        var query = QueryParameters.Read(context, StatusParameter, "region", LimitParameter, CursorParameter);
        IReadOnlyList<string> statuses = [];
        if (query.Text(StatusParameter) is { } status)
            statuses = OrderStatus.Find(status)
                ?? throw BadInput.Request(
                    $"The query parameter '{StatusParameter}' is '{QueryParameters.Shorten(status)}'; "
                        + $"it must be one of {OrderStatus.Names}."
                );
        var page = await sagas.ListAsync(
            new SagaQuery
            {
                Definition = Definition,
                Statuses = statuses,
                Region = query.Text("region"),
                Limit = query.Integer(LimitParameter, KeyLimits.DefaultScanLimit, 1, SagaQuery.MaxLimit),
                Cursor = query.Cursor(),
            },
            KeyRequest.ReadTimeout(context.Request.Headers),
            context.RequestAborted
        );
        if (page.Failure is not null)
            return page.Failure;
        await context.Response.WriteAsJsonAsync(
            new OrderPage([.. page.Items.Select(OrderItem.Of)], page.Cursor),
            context.RequestAborted
        );
        return null;
    }

    private static TimeSpan ReadWait(QueryParameters query) =>
        query.Text(WaitParameter) is { } text
            ? DurationText.Read(WaitParameter, text, TimeSpan.Zero, MaxWait)
            : TimeSpan.Zero;

    private static string IdOf(string idempotencyKey)
    {
        var hash = SHA256.HashData(Encoding.ASCII.GetBytes($"POST /v1/orders {idempotencyKey}"));
        return $"order-{Convert.ToHexStringLower(hash.AsSpan(0, 16))}";
    }

    private static Failure NotFound(string id) =>
        Failure.NotApplied(ErrorCode.OrderNotFound, $"There is no order '{QueryParameters.Shorten(id)}'.");
}
