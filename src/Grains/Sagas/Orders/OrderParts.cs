using GrainDb.Interfaces.Orders;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Grains.Sagas.Orders;

/// <summary>Registers the parts of a node that process orders.</summary>
internal static class OrderParts
{
    public static void AddOrders(this IServiceCollection services)
    {
        services.AddSingleton<ISagaService, InventoryService>();
        services.AddSingleton<ISagaService, PaymentService>();
        services.AddSingleton<ISagaService, ShippingService>();

        // The newest first, so that a start on a new database never finds only the earlier version.
        services.AddSingleton(ProcessOrder.Definition);
        services.AddSingleton(ProcessOrder.First);
        services.AddSingleton<IOrderStore, OrderStore>();
    }
}
