using System.Text.Json;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Orders;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Grains.Sagas.Orders;

/// <summary>
/// Creates or cancels the shipment of an order. An order has at most one shipment; a cancelled one stays visible as a
/// row.
/// </summary>
internal sealed class OrderShipment : IEffect
{
    private readonly string _order;
    private readonly string _shipment;
    private readonly string? _customer;
    private readonly long _pieces;
    private readonly string? _problem;

    public OrderShipment(ShipInput input)
    {
        _order = input.Order ?? "";
        _shipment = ShippingService.ShipmentKey(_order);
        _customer = input.Customer;
        _pieces = input.Lines?.Sum(line => Math.Clamp(line?.Quantity ?? 0, 0, OrderLimits.MaxQuantity)) ?? 0;
        _problem = !SagaId.IsValid(input.Order)
            ? $"'{input.Order}' is not an order name; use 1 to {OrderLimits.MaxNameLength} of A-Z a-z 0-9 . _ -"
            : OrderLine.FindProblem(input.Lines)
                ?? (
                    _pieces > OrderLimits.MaxPiecesPerShipment
                        ? $"the order has {_pieces} pieces; "
                            + $"the carrier takes at most {OrderLimits.MaxPiecesPerShipment} in one shipment"
                        : null
                );
        Rows = _problem is null ? [_shipment] : [];
    }

    public IReadOnlyList<string> Needed => [];

    public IReadOnlyList<string> Rows { get; }

    public EffectPlan Do(KnownRows rows)
    {
        if (_problem is not null)
            return new EffectPlan.Reject([], _problem);
        if (rows.Find(_shipment) is not null)
            return new EffectPlan.Reject(
                [ShippingService.Rows.Exists(_shipment)],
                $"order '{_order}' already has a shipment"
            );
        return new EffectPlan.Carry(
            [ShippingService.Rows.Absent(_shipment)],
            [ShippingService.Rows.Put(_shipment, Shipment(ShipmentRow.Created))],
            JsonSerializer.SerializeToElement(Shipment(ShipmentRow.Created), SagaJson.Options)
        );
    }

    public EffectPlan Undo(KnownRows rows, JsonElement output) =>
        new EffectPlan.Carry(
            [],
            [ShippingService.Rows.Put(_shipment, Shipment(ShipmentRow.Cancelled))],
            JsonSerializer.SerializeToElement(Shipment(ShipmentRow.Cancelled), SagaJson.Options)
        );

    private ShipmentRow Shipment(string status) => new(_order, status, _customer, _pieces);
}

/// <summary>The row of a shipment. The names of its members are stored.</summary>
internal sealed record ShipmentRow(string Order, string Status, string? Customer, long Pieces)
{
    public const string Created = "created";
    public const string Cancelled = "cancelled";
}
