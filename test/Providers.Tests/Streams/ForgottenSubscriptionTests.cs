using Orleans.Configuration;

namespace GrainDb.Providers.Tests.Streams;

/// <summary>A grain that subscribes anew at each activation.</summary>
[OnlyInCi]
public sealed class ForgottenSubscriptionTests(Hosts hosts)
{
    [Fact]
    public async Task Only_the_event_that_the_grain_has_missed_is_listed_and_only_once()
    {
        var (stream, events) = (new TestStream(hosts[Way.OwnNode], "skipping"), TestStream.Numbers(50));
        var grain = await stream.ForgetSubscriptionsAsync(20);

        await stream.PublishAsync(events);
        await stream.AssertHeardAsync(stream.Key, events);
        await stream.DrainedAsync();
        Assert.Empty(await stream.SkippedAsync());

        // This event activates the grain, so it is older than the only subscription with a handler.
        await grain.DeactivateAsync();
        await stream.PublishAsync("missed");
        await stream.DrainedAsync();
        await stream.PublishAsync("next");
        await stream.AssertHeardAsync(stream.Key, "next");
        await stream.DrainedAsync();

        var listed = Assert.Single(await stream.SkippedAsync());
        var skipped = hosts[Way.OwnNode].GetRequiredKeyedService<ISkippedEvents>("skipping");
        Assert.Equal("missed", Assert.Single((await skipped.ReadAsync(listed.Id, Token))!));
        var logged = hosts[Way.OwnNode].GetRequiredService<Logged>();
        Assert.Single(logged.Find(9713, stream.Key));
        Assert.Contains("has 20 subscriptions", Assert.Single(logged.Find(9716, stream.Key)), StringComparison.Ordinal);
    }

    [Theory, InlineData(1), InlineData(4)]
    public async Task The_next_holder_of_the_queue_knows_what_the_grain_has_taken_through_a_filter(int rowsOfOneCall)
    {
        var (silos, key, events) = (new StreamSilos(hosts), NewName(), TestStream.Numbers(100));
        await using (var before = await silos.StartAsync(Way.OwnNode, add: Batching))
        {
            var early = new TestStream(before.Services, key: key);
            await early.ForgetSubscriptionsAsync(3);
            await early.PublishAsync([.. events.SelectMany(each => new[] { each, "unwanted" })]);
            await early.AssertHeardAsync(key, events);
        }

        await using var after = await silos.StartAsync(Way.OwnNode, times => times with { Patience = TimeSpan.Zero });
        var stream = new TestStream(after.Services, key: key);
        await stream.DrainedAsync();

        Assert.Empty(await stream.SkippedAsync());

        void Batching(ISiloBuilder silo) =>
            silo.Services.Configure<StreamPullingAgentOptions>("events", agent =>
                agent.BatchContainerBatchSize = rowsOfOneCall
            );
    }
}
