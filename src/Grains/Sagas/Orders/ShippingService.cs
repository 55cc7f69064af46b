using System.Text.Json;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;

namespace GrainDb.Grains.Sagas.Orders;

/// <summary>
/// Shipments. <c>create</c> creates the shipment of an order, if the carrier takes it; <c>cancel</c> cancels it.
/// </summary>
internal sealed class ShippingService(Participant participant)
    : OrderService<ShipInput>(participant, ServiceName, Rows, Create, Cancel)
{
    public const string ServiceName = "shipping";
    public const string Create = "create";
    public const string Cancel = "cancel";

    public static KeyspaceRows Rows { get; } = new(SystemKeyspaces.Shipments);

    public static string ShipmentKey(string order) => $"shipment/{order}";

    public override JsonElement InputOf(SagaState saga) => OrderInput.ToShip(saga);

    protected override IEffect EffectOf(SagaCall call, ShipInput input) => new OrderShipment(input);
}
