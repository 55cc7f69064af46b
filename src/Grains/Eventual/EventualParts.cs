using GrainDb.Engine.Eventual;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Eventual;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace GrainDb.Grains.Eventual;

/// <summary>What a node has for eventual keyspaces.</summary>
internal static class EventualParts
{
    public static void AddEventual(this IServiceCollection services)
    {
        services.TryAddSingleton(EventualOptions.Default);
        services.AddSingleton<EventualPartitions>();
        services.AddSingleton<EventualAnswers>();
        services.AddSingleton<EventualTransport>();
        services.AddSingleton<EventualCoordinator>();
        services.AddSingleton<EventualReplacement>();
        services.AddSingleton<EventualDeparture>();
        services.AddSingleton<ConflictSearch>();
        services.AddSingleton<IEventualStore, EventualStore>();
        services.AddPart<NodeHints>();
        services.AddPart<HintDelivery>();
        services.AddPart<EventualInstruments>();
        services.AddPart<AntiEntropy>();
        services.AddPart<ExpiredValues>();
    }
}
