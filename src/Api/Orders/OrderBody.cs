using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Orders;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Api.Orders;

/// <summary>The body of <c>POST /v1/orders</c>.</summary>
internal sealed record OrderBody
{
    [Description(
        "Its id, 1 to 128 of A-Z a-z 0-9 . _ -; random by default. us:NAME is at home in region us. "
            + "A retry with the same id and content places no second order."
    )]
    public string? Id { get; init; }

    [Description(
        "The region that runs it, if there is no id. By default the region that was asked; "
            + "with an Idempotency-Key, the first region."
    )]
    public string? Region { get; init; }

    [Description("The customer, 1 to 256 characters.")]
    [Required]
    public string? Customer { get; init; }

    [Description("1 to 100 lines.")]
    [Required]
    public List<OrderLineBody?>? Lines { get; init; }

    [Required]
    public OrderPaymentBody? Payment { get; init; }
}

/// <summary>One line of an order.</summary>
internal sealed record OrderLineBody
{
    [Description("The article, as in /v1/inventory/{sku}.")]
    [Required]
    public string? Sku { get; init; }

    [Description("Number of pieces, 1 to 1000000.")]
    [Required]
    public long? Quantity { get; init; }
}

/// <summary>How an order is paid.</summary>
internal sealed record OrderPaymentBody
{
    [Description("The account, as in /v1/payments/accounts/{id}.")]
    [Required]
    public string? Account { get; init; }
}

/// <summary>Converts bodies of orders to saga inputs. Every error names the place in the body.</summary>
internal static class OrderBinder
{
    private const string NameRule = "1 to 128 of A-Z a-z 0-9 . _ -";

    public static bool IsName(string? name) =>
        name is { Length: > 0 and <= OrderLimits.MaxNameLength }
        && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');

    /// <summary>
    /// Converts an order to the input of its saga. Equal orders get equal bytes, whatever the order of members and
    /// white space in their bodies.
    /// </summary>
    public static OrderInput Bind(OrderBody body)
    {
        if (body.Customer is not { Length: > 0 and <= OrderLimits.MaxCustomerLength })
            throw Wrong("customer", body.Customer, $"it must have 1 to {OrderLimits.MaxCustomerLength} characters");
        if (body.Lines is not { Count: > 0 and <= OrderLimits.MaxLines } lines)
            throw BadInput.Request(
                $"The JSON body is wrong at $.lines: it has {body.Lines?.Count ?? 0} entries; "
                    + $"it must have 1 to {OrderLimits.MaxLines}."
            );
        for (var i = 0; i < lines.Count; i++)
        {
            if (!IsName(lines[i]?.Sku))
                throw Wrong($"lines[{i}].sku", lines[i]?.Sku, $"it must be {NameRule}");
            if (lines[i]!.Quantity is not (>= 1 and <= OrderLimits.MaxQuantity))
            {
                var quantity = lines[i]!.Quantity?.ToString(System.Globalization.CultureInfo.InvariantCulture);
                throw BadInput.Request(
                    $"The JSON body is wrong at $.lines[{i}].quantity: it is {quantity ?? "missing"}; "
                        + $"it must be a whole number from 1 to {OrderLimits.MaxQuantity}."
                );
            }
        }

        return IsName(body.Payment?.Account)
            ? new OrderInput(
                body.Customer,
                [.. lines.Select(line => new OrderInputLine(line!.Sku!, line.Quantity!.Value))],
                new OrderInputPayment(body.Payment!.Account!)
            )
            : throw Wrong("payment.account", body.Payment?.Account, $"it must be {NameRule}");
    }

    /// <summary>Checks an id that a client chose.</summary>
    public static string CheckId(string id) =>
        SagaId.IsValid(id) ? id : throw Wrong("id", id, $"it must be {SagaId.Rule}");

    private static Interfaces.Errors.GrainDbException Wrong(string member, string? value, string rule) =>
        BadInput.Request(
            $"The JSON body is wrong at $.{member}: "
                + $"it is {(value is null ? "missing" : $"'{QueryParameters.Shorten(value)}'")}; {rule}."
        );
}

/// <summary>The input of an order's saga. Never rename its members: stored orders contain their names.</summary>
internal sealed record OrderInput(string Customer, IReadOnlyList<OrderInputLine> Lines, OrderInputPayment Payment);

internal sealed record OrderInputLine(string Sku, long Quantity);

internal sealed record OrderInputPayment(string Account);
