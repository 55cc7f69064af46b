using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Api.Requests;
using GrainDb.Api.Sagas;
using GrainDb.Interfaces.Orders;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Api.Orders;

/// <summary>An article.</summary>
internal sealed record ArticleView(
    string Sku,
    long Available,
    [property: Description("Price of one piece, with two decimal places.")] string Price
)
{
    internal static ArticleView Of(Article article) => new(article.Sku, article.Available, article.Price.ToString());
}

/// <summary>An account.</summary>
internal sealed record AccountView(
    string Id,
    [property: Description("Its balance, with two decimal places.")] string Balance
)
{
    internal static AccountView Of(Account account) => new(account.Id, account.Balance.ToString());
}

/// <summary>A shipment.</summary>
internal sealed record ShipmentView(
    string OrderId,
    [property: Description("created or cancelled.")] [property: ClosedSet("created cancelled")] string Status
)
{
    internal static ShipmentView Of(Shipment shipment) => new(shipment.Order, shipment.Status);
}

/// <summary>An order in a list.</summary>
internal sealed record OrderItem(
    string Id,
    [property: Description(OrderStatus.Description), ClosedSet(OrderStatus.Words)] string Status,
    [property:
        Description("The current step; absent before the first and at the end."),
        JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)
    ]
        string? Step,
    [property:
        Description("Why it waits, is being undone, is stuck or was closed; absent otherwise."),
        JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)
    ]
        string? Reason,
    string StartedAt,
    string UpdatedAt
)
{
    internal static OrderItem Of(SagaSummary saga) =>
        new(
            saga.Id,
            OrderStatus.Of(saga.Status),
            saga.Step,
            saga.Reason,
            Rfc3339.Format(saga.StartedAt),
            Rfc3339.Format(saga.UpdatedAt)
        );
}

/// <summary>A page of orders.</summary>
internal sealed record OrderPage(
    IReadOnlyList<OrderItem> Items,
    [property:
        Description("Send it as ?cursor= for the next page; absent on the last page."),
        JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)
    ]
        string? Cursor
);

/// <summary>An order.</summary>
internal sealed record OrderView(
    string Id,
    [property: Description(OrderStatus.Description), ClosedSet(OrderStatus.Words)] string Status,
    [property:
        Description("Its total price, with two decimal places; absent until its articles are reserved."),
        JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)
    ]
        string? Amount,
    [property: Description("The customer."), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        string? Customer,
    [property: Description("The ordered articles."), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        IReadOnlyList<OrderLineBody>? Lines,
    [property: Description("The payment."), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        OrderPaymentBody? Payment,
    [property: Description("The order's saga, as in GET /v1/sagas/{id}.")] SagaDocument Saga
)
{
    internal static OrderView Of(SagaView saga)
    {
        var input = ReadInput(saga);
        return new OrderView(
            saga.Summary.Id,
            OrderStatus.Of(saga.Summary.Status),
            AmountOf(saga),
            input?.Customer,
            input?.Lines?.Select(line => new OrderLineBody { Sku = line.Sku, Quantity = line.Quantity }).ToList(),
            input?.Payment is { } payment ? new OrderPaymentBody { Account = payment.Account } : null,
            SagaDocument.Of(saga)
        );
    }

    /// <summary>
    /// Null for an invalid input. A client can send one by <c>POST /v1/sagas</c>; the first step then refuses it.
    /// </summary>
    private static OrderInput? ReadInput(SagaView saga)
    {
        try
        {
            return JsonSerializer.Deserialize(saga.Input.Span, OrderJson.Default.OrderInput);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static string? AmountOf(SagaView saga)
    {
        if (
            saga.Steps.FirstOrDefault(step => step.Name == OrdersApi.ReservingStep)
            is not { Output.Length: > 0 } reserving
        )
            return null;
        using var output = JsonDocument.Parse(reserving.Output);
        return
            output.RootElement.ValueKind == JsonValueKind.Object
            && output.RootElement.TryGetProperty("amount", out var amount)
            ? amount.GetString()
            : null;
    }
}

/// <summary>Converts the status of a saga to the status of its order.</summary>
internal static class OrderStatus
{
    public const string Words = "pending compensating stuck completed compensated closedManually";
    public const string Description =
        "pending: in progress; compensating: being undone; stuck: needs an operator; ended: "
        + "completed, compensated or closedManually.";

    /// <summary>The statuses of sagas by the status of their order.</summary>
    private static readonly Dictionary<string, string[]> Sagas = new(StringComparer.Ordinal)
    {
        ["pending"] = ["pending", "running", "waiting"],
        ["compensating"] = ["compensating"],
        ["stuck"] = ["stuckForward", "stuckBackward"],
        ["completed"] = ["completed"],
        ["compensated"] = ["compensated"],
        ["closedManually"] = ["closedManually"],
    };

    public static string Of(string saga) => Sagas.First(status => status.Value.Contains(saga)).Key;

    /// <summary>Returns the statuses of sagas for a status of orders; null for an unknown one.</summary>
    public static IReadOnlyList<string>? Find(string status) => Sagas.GetValueOrDefault(status);

    public static string Names => string.Join(", ", Sagas.Keys);
}
