namespace GrainDb.Providers.Calls;

/// <summary>
/// Has the grain with a stream's subscriptions read them again, before it lists or ends one.
/// A silo that was declared dead runs on until it learns of that, and its activation of the grain still stores
/// subscriptions. Deliveries find those, but their subscribers could neither resume nor end them.
/// </summary>
/// <remarks>The calls that register somebody always write, so the ETag guards them.</remarks>
internal sealed class RendezvousCalls(string provider, IServiceProvider services) : IIncomingGrainCallFilter
{
    public Task Invoke(IIncomingGrainCallContext context) =>
        context.InterfaceName == "Orleans.Streams.IPubSubRendezvousGrain"
        && context.MethodName is "GetAllSubscriptions" or "UnregisterConsumer" or "FaultSubscription"
        && context.TargetId.Key.ToString().StartsWith($"{provider}/", StringComparison.Ordinal)
        && !OrleansStreams.IsInMemory(OrleansStreams.StorageOf(provider, services))
            ? ReadAndInvokeAsync(context)
            : context.Invoke();

    /// <summary>The grain is not reentrant, so no other call has a change in its state meanwhile.</summary>
    private static async Task ReadAndInvokeAsync(IIncomingGrainCallContext context)
    {
        await OrleansStreams.StateOf(context.Grain).ReadStateAsync();
        await context.Invoke();
    }
}
