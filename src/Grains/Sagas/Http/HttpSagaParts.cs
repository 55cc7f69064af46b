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
                provider.GetRequiredService<HttpCaller>().Invoker,
                provider.GetRequiredService<CallRecords>(),
                provider.GetRequiredService<HttpKeyForms>(),
                provider.GetRequiredService<TimeProvider>()
            ));
        }
    }
}
