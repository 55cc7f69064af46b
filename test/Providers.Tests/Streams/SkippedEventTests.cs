namespace GrainDb.Providers.Tests.Streams;

[OnlyInCi]
public sealed class SkippedEventTests(Hosts hosts)
{
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_skipped_event_is_listed_and_repeated_only_for_its_subscriber(Way way)
    {
        var (stream, isBroken) = (new TestStream(hosts[way], "skipping"), true);
        var skipped = hosts[way].GetRequiredKeyedService<ISkippedEvents>("skipping");
        var broken = await stream.SubscribeAsync(each =>
            Volatile.Read(ref isBroken) && each is ("a" or "b")
                ? throw new InvalidOperationException("a bug")
                : Task.CompletedTask
        );
        var sound = await stream.SubscribeAsync();

        await stream.PublishAsync("a", "b", "c");
        await stream.AssertHeardAsync(broken, "c");
        await stream.DrainedAsync();

        var listed = await ListAsync();
        Assert.Equal(2, listed.Count);
        Assert.All(listed, each =>
            Assert.Equal(
                (stream.Grain(broken).GetGrainId(), "InvalidOperationException: a bug"),
                (each.Subscriber, each.Reason)
            )
        );
        Assert.Contains(listed[0].SubscriptionId, stream.Handlers.GivenUp);
        Assert.Equal("a", Assert.Single((await skipped.ReadAsync(listed[0].Id, Token))!));

        // It fails again, and stays listed under its id.
        Assert.True(await skipped.RepeatAsync(listed[0].Id, Token));
        await stream.DrainedAsync();
        Assert.Equal(listed.Select(each => each.Id), (await ListAsync()).Select(each => each.Id));

        Volatile.Write(ref isBroken, false);
        Assert.True(await skipped.RepeatAsync(listed[0].Id, Token));
        await stream.PublishAsync("d");
        await stream.AssertHeardAsync(broken, "a", "d");
        await stream.AssertHeardAsync(sound, "a", "b", "c", "d");

        // Nobody takes this repetition, so it stays listed too.
        await stream.Grain(broken).UnsubscribeAsync();
        Assert.True(await skipped.RepeatAsync(listed[1].Id, Token));
        await stream.DrainedAsync();
        Assert.Equal(listed[1].Id, Assert.Single(await ListAsync()).Id);

        Assert.True(await skipped.DeleteAsync(listed[1].Id, Token));
        Assert.Empty(await ListAsync());
        foreach (var id in new[] { listed[0].Id, listed[1].Id, "../0/" })
        {
            Assert.Null(await skipped.ReadAsync(id, Token));
            Assert.False(await skipped.RepeatAsync(id, Token) || await skipped.DeleteAsync(id, Token));
        }

        ValueTask<List<SkippedEvent>> ListAsync() =>
            skipped.ListAsync(Token).Where(each => each.Stream == stream.Events.StreamId).ToListAsync(Token);
    }
}
