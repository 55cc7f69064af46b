using Orleans.Storage;

namespace GrainDb.Providers.Tests.Streams;

public sealed class OutboxTests(Hosts hosts)
{
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Events_come_in_order_and_only_with_their_states(Way way)
    {
        var grain = hosts.Grain<INoteGrain>(way);
        var slot = Slot.In(hosts[way], grain: grain.GetGrainId());
        await grain.SubscribeAsync("events");
        await grain.PublishAsync("events", "first", "a", "b");

        await Assert.ThrowsAsync<GrainDbStorageException>(() =>
            grain.PublishAsync("events", new string('x', 2_000_000), "without a state")
        );
        await grain.ReadAsync();
        await Assert.ThrowsAsync<GrainDbStorageException>(() =>
            grain.PublishAsync("events", "without an event", new string('x', 2_000_000))
        );
        Assert.Equal("first", await grain.ReadAsync());
        await grain.PublishBehindWritesAsync("last");

        Assert.Equal(
            ["a", "b", "one", "two"],
            await hosts[way].GetRequiredService<Heard>().TakeAsync(grain.GetPrimaryKeyString(), 4)
        );
        await slot.AssertStoredAsync("last");
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_stale_activation_publishes_nothing_and_no_write_follows_a_failed_one(Way way)
    {
        var grain = hosts.Grain<INoteGrain>(way);
        var slot = Slot.In(hosts[way], grain: grain.GetGrainId());
        await grain.SubscribeAsync("events");
        await slot.WriteAsync("rival");
        await Assert.ThrowsAsync<InconsistentStateException>(() => grain.PublishAsync("events", "stale", "stale"));

        await Assert.ThrowsAsync<GrainDbStorageException>(() =>
            grain.PublishAsync("events", "changed", new string('x', 2_000_000))
        );
        await Assert.ThrowsAsync<InconsistentStateException>(() => grain.WriteAsync("changed"));
        await slot.AssertStoredAsync("rival");
        await grain.PublishAsync("events", "last", "last");
        Assert.Equal(["last"], await hosts[way].GetRequiredService<Heard>().TakeAsync(grain.GetPrimaryKeyString(), 1));
    }

    [Fact]
    public async Task Another_provider_is_refused_before_anything_is_written()
    {
        var grain = hosts.Grain<INoteGrain>(Way.Network);

        await Assert.ThrowsAsync<InvalidOperationException>(() => grain.PublishAsync("memory", "text", "event"));
        await Assert.ThrowsAsync<InvalidOperationException>(grain.PublishWithForeignStateAsync);
        await Assert.ThrowsAsync<InconsistentStateException>(() => grain.WriteAsync("text"));

        foreach (var provider in new[] { "Default", "old" })
            await Slot.In(hosts[Way.Network], provider, grain.GetGrainId()).AssertStoredAsync(null);
    }
}
