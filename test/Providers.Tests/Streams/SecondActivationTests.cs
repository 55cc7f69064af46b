using Orleans.Storage;
using Xunit;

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
        await stream.Neighbour().SubscribeAsync(name: name); // this activation is not told of the subscription

        await stream.PublishAsync("after");

        await stream.AssertHeardAsync(name, "after");
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Such_a_subscription_can_be_ended_after_its_first_event(Way way)
    {
        var (stream, name) = (new TestStream(hosts[way]), NewName());
        await SubscribeElsewhereAsync(stream, name);
        await stream.PublishAsync("first");
        await stream.AssertHeardAsync(name, "first");

        await stream.Grain(name).UnsubscribeAsync();

        Assert.DoesNotContain(name, (await stream.SubscriptionsAsync()).Value.Text, StringComparison.Ordinal);
    }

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

        await stream.PublishAsync("after");
        await stream.AssertHeardAsync(name, "after");
    }

    private static async Task SubscribeElsewhereAsync(TestStream stream, string name)
    {
        var states = stream.States;
        await stream.SubscribeAsync(); // without any subscriber, the activation would end
        await stream.Grain(name).SubscribeAsync("events", stream.Key);
        var withIt = await stream.SubscriptionsAsync();
        await stream.Grain(name).UnsubscribeAsync();
        await states.CommitAsync([states.Put(withIt.Key, withIt.Value)], Token);
    }
}
