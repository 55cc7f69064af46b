using GrainDb.Engine.Sagas;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Sagas.Http;
using GrainDb.Grains.Sagas.Indexing;
using GrainDb.Grains.Sagas.Participants;
using GrainDb.Interfaces.Sagas;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Grains.Sagas;

/// <summary>Registers the parts of a node that run sagas.</summary>
internal static class SagaParts
{
    public static void AddSagas(this IServiceCollection services)
    {
        services.AddSingleton<SagaHomes>();
        services.AddSingleton<IGrainHomes>(provider => provider.GetRequiredService<SagaHomes>());
        services.AddSingleton<SagaRows>();
        services.AddSingleton<SagaServiceRegistry>();
        services.AddSingleton<SagaDefinitions>();
        services.AddSingleton<SagaLog>();
        services.AddSingleton<CallLimiter>();
        services.AddSingleton<SagaCalls>();
        services.AddSingleton<CallRecords>();
        services.AddSingleton<TransactionRecords>();
        services.AddSingleton<RegisteredActions>();
        services.AddSingleton<IServiceActions, ServiceActions>();
        services.AddSingleton<RemoteSteps>();
        services.AddSingleton<IRemoteSteps>(provider => provider.GetRequiredService<RemoteSteps>());
        services.AddSingleton<SagaList>();

        services.AddSingleton<SagaRoutes>();
        services.AddSingleton<SagaOutbox>();
        services.AddSingleton<ISagaStore, SagaStore>();
        services.AddPart<SagaSupervisor>();
        services.AddPart<SagaCensus>();
        services.AddJob<SagaBackfill>();
        services.AddJob<SagaSweep>();
        services.AddSingleton<MissingPaths>();
        services.AddSingleton<AppendReports>();
        services.AddPart<BuiltInSagas>();
    }
}
