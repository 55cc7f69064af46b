using GrainDb.Providers.Calls;

namespace GrainDb.Providers.Tests.Streams;

/// <summary>Events, and states that Orleans writes by itself, at the limit of a value.</summary>
public sealed class SizeTests(Hosts hosts)
{
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode), OnlyInCi]
    public async Task A_full_stream_refuses_a_subscriber_and_serves_those_that_it_has(Way way)
    {
        var (stream, accepted) = (new TestStream(hosts[way]), new List<string>());
        var other = stream.Neighbour();
        var neighbour = await other.SubscribeAsync();

        // The third subscriber's key fills the state, so that Orleans' producer does not fit.
        accepted.Add(await stream.SubscribeAsync());
        var withOne = await SizeAsync();
        accepted.Add(await stream.SubscribeAsync());
        var withTwo = await SizeAsync();
        var room = (1 << 20) - withTwo - (withTwo - withOne);
        accepted.Add(await stream.SubscribeAsync(name: NewName() + new string('x', room - 20)));
        var refusal = await Assert.ThrowsAsync<GrainDbStorageException>(() => stream.SubscribeAsync());
        Assert.Contains("has 3 subscribers", refusal.Message, StringComparison.Ordinal);

        // So does an agent of 0.4.0, or of another provider.
        var (pubSub, id) = (
            hosts[way].GetRequiredService<OrleansStreams>().Explicit,
            new QualifiedStreamId("events", stream.Events.StreamId)
        );
        await pubSub.RegisterProducer(id, GrainId.Create("sys.client", NewName()), Token);
        Assert.Equal("application/gzip", (await stream.SubscriptionsAsync()).Value.MediaType);

        await stream.PublishAsync("first");
        await other.PublishAsync("beside");

        await other.AssertHeardAsync(neighbour, "beside");
        foreach (var subscriber in accepted)
            await stream.AssertHeardAsync(subscriber, "first");
        await Assert.ThrowsAsync<GrainDbStorageException>(() => stream.SubscribeAsync());
        await stream.Grain(accepted[2]).UnsubscribeAsync();
        var next = await stream.SubscribeAsync();
        await stream.PublishAsync("second");
        await stream.AssertHeardAsync(next, "second");

        async Task<int> SizeAsync() => (await stream.SubscriptionsAsync()).Value.Bytes.Length;
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode), OnlyInCi]
    public async Task An_event_above_the_limit_names_its_grain_and_its_size(Way way)
    {
        var (grain, large) = (hosts.Grain<INoteGrain>(way), new string('x', 2_000_000));
        Func<Task>[] calls = [() => grain.PublishAloneAsync(large), () => grain.PublishAsync("events", "text", large)];
        foreach (var call in calls)
            Assert.Matches(
                $"grain {grain.GetGrainId()}.* of 2000[0-9]{{3}} bytes",
                (await Assert.ThrowsAsync<GrainDbStorageException>(call)).Message
            );
    }

    /// <summary>Orleans repeats such a write of a <c>JournaledGrain</c> without end, and hides its exception.</summary>
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_state_above_the_limit_is_logged_with_its_grain_and_its_size(Way way)
    {
        var slot = Slot.In(hosts[way]);

        await Assert.ThrowsAsync<GrainDbStorageException>(() => slot.WriteAsync(new string('x', 2_000_000)));

        await hosts[way].GetRequiredService<Logged>().AwaitAsync(9701, $"{slot.Grain}", "of 2000");
    }
}
