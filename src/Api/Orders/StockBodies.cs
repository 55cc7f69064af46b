using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text.Json;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Orders;

namespace GrainDb.Api.Orders;

/// <summary>The body of <c>PUT /v1/inventory/{sku}</c>.</summary>
internal sealed record ArticleBody
{
    [Description("Pieces in stock, 0 to 1000000000000.")]
    [Required]
    public long? Available { get; init; }

    [Description("Price of one piece: a decimal number with at most two decimal places, as a string or a number.")]
    [Shapes(typeof(string), typeof(double))]
    [Required]
    public JsonElement Price { get; init; }

    /// <summary>Checks the body and returns the article.</summary>
    internal Article Bind(string sku)
    {
        if (Available is not (>= 0 and <= OrderLimits.MaxAvailable))
            throw BadInput.Request(
                "The JSON body is wrong at $.available: "
                    + $"it is {Available?.ToString(System.Globalization.CultureInfo.InvariantCulture) ?? "missing"}; "
                    + $"it must be a whole number from 0 to {OrderLimits.MaxAvailable}."
            );
        return new Article(sku, Available.Value, MoneyBinder.Bind("price", Price));
    }
}

/// <summary>The body of <c>PUT /v1/payments/accounts/{id}</c>.</summary>
internal sealed record AccountBody
{
    [Description("The balance: a decimal number with at most two decimal places, as a string or a number.")]
    [Shapes(typeof(string), typeof(double))]
    [Required]
    public JsonElement Balance { get; init; }

    /// <summary>Checks the body and returns the account.</summary>
    internal Account Bind(string id) => new(id, MoneyBinder.Bind("balance", Balance));
}

/// <summary>Reads amounts of money in bodies.</summary>
internal static class MoneyBinder
{
    public static Money Bind(string member, JsonElement value)
    {
        var text = value.ValueKind switch
        {
            JsonValueKind.String => value.GetString(),
            JsonValueKind.Number => value.GetRawText(),
            _ => null,
        };
        if (Money.TryParse(text, out var money))
            return money;
        var found = text is null ? "missing, or neither a string nor a number" : $"'{QueryParameters.Shorten(text)}'";
        throw BadInput.Request($"The JSON body is wrong at $.{member}: it is {found}; it must be {Money.Syntax}.");
    }
}
