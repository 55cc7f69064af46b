using System.Text.Json;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Orders;

namespace GrainDb.Grains.Sagas.Orders;

internal sealed record OrderLine(string? Sku, long Quantity)
{
    /// <summary>Returns what is wrong with the lines, or null.</summary>
    public static string? FindProblem(IReadOnlyList<OrderLine?>? lines)
    {
        if (lines is null || lines.Count is 0 or > OrderLimits.MaxLines)
            return $"an order has 1 to {OrderLimits.MaxLines} lines";
        return lines.FirstOrDefault(line =>
                line is null
                || !SagaDefinition.IsName(line.Sku, OrderLimits.MaxNameLength)
                || line.Quantity is < 1 or > OrderLimits.MaxQuantity
            )
                is { } wrong
                ? $"a line has an article, 1 to {OrderLimits.MaxNameLength} of A-Z a-z 0-9 . "
                    + $"_ -, and a quantity, 1 to {OrderLimits.MaxQuantity}; one has '{wrong.Sku}' and {wrong.Quantity}"
            : lines.Any(line => line is null) ? "a line is null"
            : null;
    }
}

/// <summary>Input of <c>inventory.reserve</c>.</summary>
internal sealed record ReserveInput(IReadOnlyList<OrderLine?>? Lines);

/// <summary>Input of <c>payment.charge</c>.</summary>
internal sealed record ChargeInput(string? Account, string? Amount);

/// <summary>Input of <c>shipping.create</c>.</summary>
internal sealed record ShipInput(string? Order, string? Customer, IReadOnlyList<OrderLine?>? Lines);

/// <summary>
/// The default inputs of steps, for sagas that were started with an order:
/// <c>{"customer", "lines", "payment": {"account"}}</c>. If the saga's input already has the form that the service
/// takes, the service gets it unchanged.
/// </summary>
internal static class OrderInput
{
    public static JsonElement ToReserve(SagaState saga) =>
        Is(saga.Input, "lines", "lines") ? saga.Input : ToJson(new { lines = Member(saga.Input, "lines") });

    /// <summary>
    /// The amount comes from the reservation. If there are several reservations, there is no amount and the service
    /// refuses the charge: the definition must then set the input.
    /// </summary>
    public static JsonElement ToCharge(SagaState saga) =>
        Is(saga.Input, "amount", "amount", "account")
            ? saga.Input
            : ToJson(
                new
                {
                    account = Member(Member(saga.Input, "payment"), "account"),
                    amount = saga.Steps.Where(IsReserved).ToList() is [var reservation]
                        ? Member(reservation.Output, "amount")
                        : null,
                }
            );

    public static JsonElement ToShip(SagaState saga) =>
        Is(saga.Input, "order", "order", "customer", "lines")
            ? saga.Input
            : ToJson(
                new
                {
                    order = saga.Id,
                    customer = Member(saga.Input, "customer"),
                    lines = Member(saga.Input, "lines"),
                }
            );

    /// <summary>
    /// Releases up to 0.1.0 scheduled a reservation without an input with the whole order. Such sagas may still be
    /// waiting.
    /// </summary>
    public static JsonElement WithoutOrder(JsonElement input) =>
        Is(input, "lines", "lines", "customer", "payment") ? ToJson(new { lines = Member(input, "lines") }) : input;

    /// <summary>Reads the input of a step.</summary>
    /// <returns>Null if the input is invalid; <paramref name="problem"/> then says why.</returns>
    public static T? Read<T>(JsonElement input, out string problem)
        where T : class
    {
        problem = "";
        try
        {
            if (input.ValueKind == JsonValueKind.Object && input.Deserialize<T>(SagaJson.Options) is { } read)
                return read;
            problem = $"the input is {SagaJson.NameOf(input.ValueKind)}; it must be an object";
        }
        catch (JsonException exception)
        {
            problem =
                $"the input is wrong at {exception.Path ?? "$"}: "
                + $"{JsonProblem.Describe(exception, SagaJson.Options.GetTypeInfo<T>())}";
        }

        return null;
    }

    private static bool IsReserved(SagaStepState step) =>
        step.Step is { Service: InventoryService.ServiceName, Action: InventoryService.Reserve }
        && step.Output.ValueKind != JsonValueKind.Undefined;

    /// <summary>Whether an object has a certain member and no other members than the allowed ones.</summary>
    private static bool Is(JsonElement input, string needed, params ReadOnlySpan<string> allowed)
    {
        if (input.ValueKind != JsonValueKind.Object || !input.TryGetProperty(needed, out _))
            return false;
        foreach (var member in input.EnumerateObject())
        {
            if (!allowed.Contains(member.Name))
                return false;
        }

        return true;
    }

    private static JsonElement? Member(JsonElement? of, string name) =>
        of is { ValueKind: JsonValueKind.Object } parent && parent.TryGetProperty(name, out var value) ? value : null;

    private static JsonElement ToJson<T>(T input) => JsonSerializer.SerializeToElement(input, SagaJson.Options);
}
