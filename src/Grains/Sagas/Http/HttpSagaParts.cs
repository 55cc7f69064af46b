using GrainDb.Grains.Sagas.Participants;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Grains.Sagas.Http;

/// <summary>Registers the HTTP services that the operator configured.</summary>
internal static class HttpSagaParts
{
    public static void AddHttpSagaServices(this IServiceCollection services, SagaHttpOptions http)
    {
        if (http.Services.Count == 0)
            return;
        services.AddSingleton<HttpKeyForms>();
        services.AddSingleton<HttpCaller>();
        foreach (var service in http.Services)
        {
            services.AddSingleton<ISagaService>(provider => new HttpSagaService(
                service,
                http.AllowedTargets,
                // A test cluster registers an invoker under the name of each service that its test stands in for.
                provider.GetKeyedService<HttpMessageInvoker>(service.Name)
                    ?? provider.GetRequiredService<HttpCaller>().Invoker,
                provider.GetRequiredService<CallRecords>(),
                provider.GetRequiredService<HttpKeyForms>(),
                provider.GetRequiredService<RegisteredActions>(),
                provider.GetRequiredService<TimeProvider>()
            ));
        }
    }
}
