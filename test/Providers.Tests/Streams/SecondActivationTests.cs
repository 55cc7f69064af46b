using Orleans.Storage;
using Orleans.Streams;

namespace GrainDb.Providers.Tests.Streams;

/// <summary>
/// A subscription is stored, but the running grain with the stream's subscriptions has not written it. A second
/// activation of that grain leaves this behind, on a silo that was declared dead.
/// </summary>
public sealed class SecondActivationTests(Hosts hosts)
{
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_grain_resumes_a_subscription_that_another_activation_has_stored(Way way)
    {
        var (stream, name) = (new TestStream(hosts[way]), NewName());
        await SubscribeElsewhereAsync(stream, name);
        await stream.Grain(name).DeactivateAsync();
        await stream.Neighbour().SubscribeAsync(name: name); // activates it

        await stream.PublishAsync("after");

        await stream.AssertHeardAsync(name, "after");
    }

    [Theory, InlineData(Way.Network, false), InlineData(Way.OwnNode, true)]
    public async Task Such_a_subscription_can_be_ended(Way way, bool isFaulted)
    {
        var stream = new TestStream(hosts[way]);
        var subscription = GuidId.GetGuidId(await SubscribeElsewhereAsync(stream, NewName()));
        var stored = await stream.SubscriptionsAsync();
        var id = new QualifiedStreamId("events", stream.Events.StreamId);
        var pubSub = PubSub(way);

        await (
            isFaulted
                ? pubSub.FaultSubscription(id, subscription, Token)
                : pubSub.UnregisterConsumer(subscription, id, Token)
        );

        Assert.NotEqual(stored.Version, (await stream.SubscriptionsAsync()).Version);
        Assert.NotEqual(
            subscription.Guid,
            Assert.Single(await pubSub.GetAllSubscriptions(id, default, Token)).SubscriptionId
        );
    }

    [Fact]
    public Task Unchanged_subscriptions_are_not_decoded_again() =>
        (Task)
            new Func<Task>(WriteAndReadAsync<object>)
                .Method.GetGenericMethodDefinition()
                .MakeGenericMethod(OrleansType("PubSubGrainState"))
                .Invoke(this, null)!;

    [Fact]
    public async Task Subscriptions_outlive_their_loss_in_a_memory_storage()
    {
        var stream = new TestStream(hosts[Way.Network], "forgetful");
        var name = await stream.SubscribeAsync();
        var storage = hosts[Way.Network].GetRequiredKeyedService<IGrainStorage>("forgetful");
        var (grain, state) = (
            GrainId.Create("pubsubrendezvous", $"forgetful/notes/{stream.Key}"),
            new GrainState<object>()
        );
        await storage.ReadStateAsync("PubSubRendezvousGrain", grain, state, Token);
        Assert.True(state.RecordExists);

        await storage.ClearStateAsync("PubSubRendezvousGrain", grain, state, Token);

        var listed = await PubSub(Way.Network)
            .GetAllSubscriptions(new("forgetful", stream.Events.StreamId), default, Token);
        Assert.Equal(stream.Grain(name).GetGrainId(), Assert.Single(listed).GrainId);
        await stream.PublishAsync("after");
        await stream.AssertHeardAsync(name, "after");
    }

    private IStreamPubSub PubSub(Way way) =>
        (IStreamPubSub)ActivatorUtilities.CreateInstance(hosts[way], OrleansType("GrainBasedPubSubRuntime"));

    private static Type OrleansType(string name) =>
        typeof(IStreamPubSub).Assembly.GetType($"Orleans.Streams.{name}", throwOnError: true)!;

    private async Task WriteAndReadAsync<T>()
        where T : class, new()
    {
        var storage = hosts[Way.Network].GetRequiredKeyedService<IGrainStorage>("PubSubStore");
        var (grain, written) = (GrainId.Create("test", NewName()), new T());
        var state = new GrainState<T>(written);
        await storage.WriteStateAsync("subscriptions", grain, state, Token);

        await storage.ReadStateAsync("subscriptions", grain, state, Token);

        Assert.Same(written, state.State);
    }

    private static async Task<Guid> SubscribeElsewhereAsync(TestStream stream, string name)
    {
        var states = stream.States;
        await stream.SubscribeAsync(); // without any subscriber, the activation would end
        var subscription = await stream.Grain(name).SubscribeAsync("events", stream.Key);
        var withIt = await stream.SubscriptionsAsync();
        await stream.Grain(name).UnsubscribeAsync();
        await states.CommitAsync([states.Put(withIt.Key, withIt.Value)], Token);
        return subscription;
    }
}
