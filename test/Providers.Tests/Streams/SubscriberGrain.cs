using System.Collections.Concurrent;
using Orleans.Concurrency;
using Orleans.Streams;

namespace GrainDb.Providers.Tests.Streams;

/// <summary>What the subscribers of a silo do, by the keys of their grains.</summary>
public sealed class Handlers : IStreamFailureHandler
{
    /// <summary>Runs for each event, before it counts as heard.</summary>
    public ConcurrentDictionary<string, Func<object, Task>> OnEvent { get; } = new();

    /// <summary>Runs in the call that has subscribed.</summary>
    public ConcurrentDictionary<string, Func<Task>> OnSubscribed { get; } = new();

    public ConcurrentDictionary<string, bool> FailsToActivate { get; } = new();

    /// <summary>Replaces the next call of a method of Orleans' streams that is about a grain.</summary>
    public ConcurrentDictionary<(string Method, string Grain), Func<IOutgoingGrainCallContext, Task>> Calls { get; } =
        new();

    /// <summary>The subscriptions for which Orleans has given up a delivery.</summary>
    public ConcurrentBag<Guid> GivenUp { get; } = [];

    public bool ShouldFaultSubsriptionOnError => false;

    public Task OnDeliveryFailure(
        GuidId subscriptionId,
        string streamProviderName,
        StreamId streamIdentity,
        StreamSequenceToken? sequenceToken
    )
    {
        GivenUp.Add(subscriptionId.Guid);
        return Task.CompletedTask;
    }

    public Task OnSubscriptionFailure(
        GuidId subscriptionId,
        string streamProviderName,
        StreamId streamIdentity,
        StreamSequenceToken? sequenceToken
    ) => Task.CompletedTask;
}

public interface ISubscriberGrain : IGrainWithStringKey
{
    Task<Guid> SubscribeAsync(string provider, string stream, bool takesBatches = false);
    Task UnsubscribeAsync();
    Task DeactivateAsync();
}

public interface IPlainSubscriber : ISubscriberGrain;

public interface IReentrantSubscriber : ISubscriberGrain;

[GenerateSerializer]
public sealed record Subscribed([property: Id(0)] string Provider, [property: Id(1)] string Stream);

public abstract class SubscriberGrain(IPersistentState<List<Subscribed>> subscribed) : Grain, ISubscriberGrain
{
    private string Key => this.GetPrimaryKeyString();

    private Handlers Handlers => ServiceProvider.GetRequiredService<Handlers>();

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        if (Handlers.FailsToActivate.ContainsKey(Key))
            throw new InvalidOperationException("no activation");
        foreach (var handle in await HandlesAsync())
            await handle.ResumeAsync((each, _) => HandleAsync(each));
    }

    public async Task<Guid> SubscribeAsync(string provider, string stream, bool takesBatches = false)
    {
        subscribed.State.Add(new(provider, stream));
        await subscribed.WriteStateAsync();
        var events = TestStreams.Of(ServiceProvider, provider, stream);
        var handle = await (
            takesBatches
                ? events.SubscribeAsync(
                    (IList<SequentialItem<object>> all) => HandleAsync(string.Join('+', all.Select(each => each.Item)))
                )
                : events.SubscribeAsync((each, _) => HandleAsync(each))
        );
        await (Handlers.OnSubscribed.GetValueOrDefault(Key)?.Invoke() ?? Task.CompletedTask);
        return handle.HandleId;
    }

    public async Task UnsubscribeAsync()
    {
        foreach (var handle in await HandlesAsync())
            await handle.UnsubscribeAsync();
    }

    public Task DeactivateAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    private async Task<List<StreamSubscriptionHandle<object>>> HandlesAsync()
    {
        var handles = new List<StreamSubscriptionHandle<object>>();
        foreach (var (provider, stream) in subscribed.State)
            handles.AddRange(await TestStreams.Of(ServiceProvider, provider, stream).GetAllSubscriptionHandles());
        return handles;
    }

    private async Task HandleAsync(object item)
    {
        await (Handlers.OnEvent.GetValueOrDefault(Key)?.Invoke(item) ?? Task.CompletedTask);
        await ServiceProvider.GetRequiredService<Heard>()[Key].Writer.WriteAsync($"{item}");
    }
}

public sealed class PlainSubscriber([PersistentState("subscribed")] IPersistentState<List<Subscribed>> subscribed)
    : SubscriberGrain(subscribed),
        IPlainSubscriber;

[Reentrant]
public sealed class ReentrantSubscriber([PersistentState("subscribed")] IPersistentState<List<Subscribed>> subscribed)
    : SubscriberGrain(subscribed),
        IReentrantSubscriber;
