using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Core;
using Orleans.Providers;
using Orleans.Storage;

namespace GrainDb.Providers.Calls;

/// <summary>
/// Has the grain with a stream's subscriptions read them again, before it lists or ends one.
/// A silo that was declared dead runs on until it learns of that, and its activation of the grain still stores
/// subscriptions. A subscriber that is not told of its subscription cannot resume it, and Orleans drops its events.
/// </summary>
/// <remarks>The calls that register somebody always write, so the ETag guards them.</remarks>
internal sealed class RendezvousCalls(AgentCalls agents, IServiceProvider services) : IIncomingGrainCallFilter
{
    public Task Invoke(IIncomingGrainCallContext context) =>
        context.InterfaceName == "Orleans.Streams.IPubSubRendezvousGrain"
        && context.MethodName is "GetAllSubscriptions" or "UnregisterConsumer" or "FaultSubscription"
        && context.TargetId.Key.ToString() is var key
        && agents.Providers.Any(name => key.StartsWith($"{name}/", StringComparison.Ordinal))
        && !IsInMemory(key)
            ? ReadAndInvokeAsync(context)
            : context.Invoke();

    /// <summary>Orleans' memory storage loses states with a silo, and then only the grain still has them.</summary>
    private bool IsInMemory(string key)
    {
        // Orleans chooses the grain's storage in this way.
        var storage = services.GetKeyedService<IGrainStorage>(key.Split('/', 2)[0])
            ?? services.GetRequiredKeyedService<IGrainStorage>(ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME);
        return storage.GetType().FullName == "Orleans.Storage.MemoryGrainStorage";
    }

    /// <summary>The grain is not reentrant, so no other call has a change in its state meanwhile.</summary>
    private static async Task ReadAndInvokeAsync(IIncomingGrainCallContext context)
    {
        var field = context.Grain.GetType().GetField("_storage", BindingFlags.Instance | BindingFlags.NonPublic);
        if (field?.GetValue(context.Grain) is not IStorage subscriptions)
            throw new NotSupportedException("This version of Orleans needs a newer GrainDb.Orleans.Streaming.");
        await subscriptions.ReadStateAsync();
        await context.Invoke();
    }
}
