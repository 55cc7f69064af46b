using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Telemetry;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Orders;

internal static class OrderRoutes
{
    private const string NameRule = "1 to 128 of A-Z a-z 0-9 . _ -";

    private static readonly ErrorCode[] Calls = [ErrorCode.Overloaded, ErrorCode.Unavailable, ErrorCode.OutcomeUnknown];
    private static readonly ErrorCode[] Bodies = [ErrorCode.RequestTooLarge, ErrorCode.UnsupportedMediaType];

    public static void MapOrders(
        this IEndpointRouteBuilder routes,
        Operations operations,
        OrdersApi orders,
        StockApi stock
    )
    {
        routes
            .Map("POST", "/v1/orders", operations.Endpoint("order_post", orders.PostAsync))
            .Described()
            .WithName("placeOrder")
            .WithSummary("Place an order")
            .WithDescription(
                "The order's saga reserves the articles, takes the payment and creates the shipment, "
                    + "or undoes all of that."
            )
            .WithJsonBody(typeof(OrderBody), required: true)
            .WithIdempotencyBesideId()
            .WithAnswer(
                StatusCodes.Status202Accepted,
                "The order is durable. From now on its saga runs to its end, also when nodes fail.",
                typeof(OrderView)
            )
            .WithResponseHeader("Location", "The order.")
            .WithErrors([.. Calls, .. Bodies, ErrorCode.MemoryFull, ErrorCode.RegionNotFound]);
        routes
            .Map("GET", "/v1/orders/{id}", operations.EndpointWithOwnRoom("order_get", orders.GetAsync))
            .Described()
            .WithName("getOrder")
            .WithSummary("Get an order")
            .WithDescription("The order with its saga.")
            .WithPath(OrdersApi.IdParameter, "The order.")
            .WithQuery(OrdersApi.WaitParameter, "Wait for the end of the order, at most this long: 0s to 60s.")
            .WithAnswer(StatusCodes.Status200OK, "The order.", typeof(OrderView))
            .WithErrors([.. Calls, ErrorCode.OrderNotFound]);
        routes
            .Map("GET", "/v1/orders", operations.Endpoint("order_list", orders.ListAsync))
            .Described()
            .WithName("listOrders")
            .WithSummary("List orders")
            .WithDescription("Running and ended orders, newest first.")
            .WithQuery(
                OrdersApi.StatusParameter,
                "Only orders with this status: pending, compensating, stuck, completed, compensated or closedManually."
            )
            .WithQuery("region", "Only the orders of this region. Such a list needs no other region.")
            .WithQuery(
                OrdersApi.LimitParameter,
                "Most orders of a page, 1 to 1000; 100 by default.",
                ParameterType.Integer
            )
            .WithQuery(OrdersApi.CursorParameter, "The previous page's cursor.")
            .WithAnswer(
                StatusCodes.Status200OK,
                "A page. It can have fewer orders than the limit and still not be the last.",
                typeof(OrderPage)
            )
            .WithErrors([.. Calls, ErrorCode.RegionNotFound]);

        routes.MapItem(
            operations,
            "/v1/inventory/{name}",
            "Article",
            "inventory",
            "an article",
            ErrorCode.ArticleNotFound,
            stock.PutArticleAsync,
            stock.GetArticleAsync,
            typeof(ArticleBody),
            typeof(ArticleView)
        );
        routes.MapItem(
            operations,
            "/v1/payments/accounts/{name}",
            "Account",
            "account",
            "an account",
            ErrorCode.AccountNotFound,
            stock.PutAccountAsync,
            stock.GetAccountAsync,
            typeof(AccountBody),
            typeof(AccountView)
        );
        routes
            .Map("GET", "/v1/shipments/{name}", operations.Endpoint("shipment_get", stock.GetShipmentAsync))
            .Described()
            .WithName("getShipment")
            .WithSummary("Get an order's shipment")
            .WithPath(StockApi.NameParameter, "The order.")
            .WithAnswer(StatusCodes.Status200OK, "The shipment.", typeof(ShipmentView))
            .WithErrors([.. Calls, ErrorCode.ShipmentNotFound]);
    }

    private static void MapItem(
        this IEndpointRouteBuilder routes,
        Operations operations,
        string path,
        string id,
        string metric,
        string what,
        ErrorCode absent,
        Operation put,
        Operation get,
        Type body,
        Type view
    )
    {
        routes
            .Map("PUT", path, operations.Endpoint($"{metric}_put", put))
            .Described()
            .WithName($"put{id}")
            .WithSummary($"Set {what}")
            .WithDescription($"Creates {what}, or replaces it.")
            .WithPath(StockApi.NameParameter, $"Its name: {NameRule}.")
            .WithJsonBody(body, required: true)
            .WithIdempotency()
            .WithErrors(ErrorCode.IdempotencyAnswerDropped)
            .WithResponseHeader("Location", "With 201: what was created.")
            .WithAnswer(StatusCodes.Status201Created, "Created.", view)
            .WithAnswer(StatusCodes.Status200OK, "Replaced.", view)
            .WithErrors([.. Calls, .. Bodies]);
        routes
            .Map("GET", path, operations.Endpoint($"{metric}_get", get))
            .Described()
            .WithName($"get{id}")
            .WithSummary($"Get {what}")
            .WithDescription("Linearizable.")
            .WithPath(StockApi.NameParameter, "Its name.")
            .WithAnswer(StatusCodes.Status200OK, "The current state.", view)
            .WithErrors([.. Calls, absent]);
    }

    private static IEndpointConventionBuilder Map(
        this IEndpointRouteBuilder routes,
        string method,
        string path,
        RequestDelegate handle
    ) => routes.MapMethods(path, [method], handle).WithMetadata(handle.Method);

    private static IEndpointConventionBuilder Described(this IEndpointConventionBuilder route) =>
        route.WithTags("Orders").WithHeader(KeyRequest.TimeoutHeader, "Timeout: 10s by default, at most 60s.");
}
