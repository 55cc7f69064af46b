using System.Text.Json;
using GrainDb.Engine.Sagas;

namespace GrainDb.Grains.Sagas.Orders;

/// <summary>
/// The built-in saga definition <c>process_order</c>. The saga's id is the order's. To change the definition, add a
/// version; the API then starts orders with it.
/// </summary>
internal static class ProcessOrder
{
    public const string DefinitionName = "process_order";
    public const string ReserveInventory = "reserve_inventory";
    public const string ChargePayment = "charge_payment";
    public const string CreateShipment = "create_shipment";

    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Releases up to 0.7.0 store this version too, so it must never change.</summary>
    public static SagaDefinition First { get; } =
        new(
            DefinitionName,
            Version: 1,
            [
                Step(
                    ReserveInventory,
                    InventoryService.ServiceName,
                    InventoryService.Reserve,
                    InventoryService.Release,
                    SagaStepKind.Compensatable,
                    """{"lines":"$.input.lines"}"""
                ),
                Step(
                    ChargePayment,
                    PaymentService.ServiceName,
                    PaymentService.Charge,
                    PaymentService.Refund,
                    SagaStepKind.Compensatable,
                    """{"account":"$.input.payment.account","amount":"$.steps.reserve_inventory.amount"}"""
                ),
                Step(
                    CreateShipment,
                    ShippingService.ServiceName,
                    ShippingService.Create,
                    ShippingService.Cancel,
                    SagaStepKind.Pivot,
                    """{"order":"$.id","customer":"$.input.customer","lines":"$.input.lines"}"""
                ),
            ],
            Deadline: null
        );

    /// <summary>
    /// The version of new orders. It outlasts an outage. It has the first format, so it can be stored and run during
    /// an upgrade; its services refuse a missing value themselves.
    /// </summary>
    public static SagaDefinition Definition { get; } =
        First with
        {
            Version = 2,
            Steps = [.. First.Steps.Select(step => step with { Retry = SagaRetry.Default })],
        };

    private static SagaStep Step(
        string name,
        string service,
        string action,
        string compensation,
        SagaStepKind kind,
        string input
    ) =>
        new(
            name,
            service,
            action,
            compensation,
            kind,
            Group: null,
            StepTimeout,
            SagaRetry.FirstDefault,
            WaitFor: null,
            JsonSerializer.Deserialize<JsonElement>(input)
        );
}
