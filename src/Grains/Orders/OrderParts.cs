using GrainDb.Grains.Sagas;
using GrainDb.Grains.Sagas.Http;
using GrainDb.Grains.Sagas.Participants;
using GrainDb.Interfaces.Orders;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Grains.Orders;

/// <summary>
/// Registers the parts of a node that process orders, and the HTTP services that the operator configured.
/// </summary>
internal static class OrderParts
{
    public static void AddOrders(this IServiceCollection services, SagaHttpOptions http)
    {
        services.AddSingleton<Participant>();
        services.AddSingleton<ISagaService, InventoryService>();
        services.AddSingleton<ISagaService, PaymentService>();
        services.AddSingleton<ISagaService, ShippingService>();
        services.AddSingleton(ProcessOrder.Definition);
        services.AddSingleton<IOrderStore, OrderStore>();
        if (http.Services.Count == 0)
            return;
        services.AddSingleton<HttpCallRecords>();
        services.AddSingleton<HttpKeyForms>();
        services.AddSingleton<HttpCaller>();
        foreach (var service in http.Services)
        {
            services.AddSingleton<ISagaService>(provider => new HttpSagaService(
                service,
                http.AllowedTargets,
                provider.GetRequiredService<HttpCaller>().Invoker,
                provider.GetRequiredService<HttpCallRecords>(),
                provider.GetRequiredService<HttpKeyForms>(),
                provider.GetRequiredService<TimeProvider>()
            ));
        }
    }
}
