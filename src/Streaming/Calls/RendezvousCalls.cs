using System.Reflection;
using Orleans.Core;

namespace GrainDb.Providers.Calls;

/// <summary>
/// Has the grain with a stream's subscriptions read them again, before each call that could answer from memory alone.
/// A silo that was declared dead runs on until it learns of that, and its activation of the grain still stores
/// subscriptions. A subscriber that is not told of its subscription cannot resume it, and Orleans drops its events.
/// </summary>
/// <remarks>The calls that register somebody always write, so the ETag guards them.</remarks>
internal sealed class RendezvousCalls(AgentCalls agents) : IIncomingGrainCallFilter
{
    public Task Invoke(IIncomingGrainCallContext context) =>
        context.InterfaceName == "Orleans.Streams.IPubSubRendezvousGrain"
        && context.MethodName is "GetAllSubscriptions" or "UnregisterConsumer" or "FaultSubscription"
        && agents.HasProvider(ProviderOf(context.TargetId))
            ? ReadAndInvokeAsync(context)
            : context.Invoke();

    /// <summary>Orleans reads the key in the same way, when it chooses the grain's storage.</summary>
    private static string ProviderOf(GrainId rendezvous) => rendezvous.Key.ToString().Split('/', 2)[0];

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
