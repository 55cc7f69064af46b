using System.Text.Json;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;

namespace GrainDb.Grains.Sagas.Orders;

/// <summary>
/// Stock and prices. <c>reserve</c> takes all lines of an order out of stock, or none, and returns what they cost now.
/// <c>release</c> puts them back.
/// </summary>
internal sealed class InventoryService(Participant participant)
    : OrderService<ReserveInput>(participant, ServiceName, Rows, Reserve, Release)
{
    public const string ServiceName = "inventory";
    public const string Reserve = "reserve";
    public const string Release = "release";

    public static KeyspaceRows Rows { get; } = new(SystemKeyspaces.Inventory);

    /// <summary>Key of the number of pieces in stock, an integer that increments change.</summary>
    public static string StockKey(string sku) => $"stock/{sku}";

    /// <summary>Key of the price of one piece, an integer in hundredths.</summary>
    public static string PriceKey(string sku) => $"price/{sku}";

    public override JsonElement InputOf(SagaState saga) => OrderInput.ToReserve(saga);

    protected override JsonElement Normalize(JsonElement input) => OrderInput.WithoutOrder(input);

    protected override IEffect EffectOf(SagaCall call, ReserveInput input) => new Reservation(input.Lines);
}
