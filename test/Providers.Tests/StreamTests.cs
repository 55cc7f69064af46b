using GrainDb.Providers.Queues;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Streams;
using Xunit;

namespace GrainDb.Providers.Tests;

public sealed class StreamTests(Hosts hosts)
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

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task The_next_receiver_gets_what_was_not_delivered_in_the_order_of_commits(Way way)
    {
        var (table, stream) = (hosts.NewTable(way), StreamId.Create("any", "one"));
        var queues = new QueueAdapter(
            "q",
            table,
            hosts[way].GetRequiredService<Serializer>(),
            new(),
            NullLoggerFactory.Instance
        );
        var rows = await Task.WhenAll(
            Enumerable.Range(0, 40).Select(number => queues.EncodeAsync(stream, [number], null))
        );
        foreach (var row in rows.Reverse())
            await table.CommitAsync([row], Token);

        Assert.Equal(Enumerable.Range(30, 10).Reverse(), await ReceiveAsync(10));
        Assert.Equal(Enumerable.Range(0, 30).Reverse(), await ReceiveAsync(30));
        Assert.Empty(await table.ListAsync(table.Root, Token));

        async Task<IEnumerable<int>> ReceiveAsync(int count)
        {
            var receiver = queues.CreateReceiver(queues.GetStreamQueueMapper().GetQueueForStream(stream));
            await receiver.Initialize(Hanging.Limit, Token);
            var batches = new List<IBatchContainer>();
            using var limit = new CancellationTokenSource(Hanging.Limit);
            using var pull = new PeriodicTimer(TimeSpan.FromMilliseconds(10)); // as Orleans' agent does
            while (batches.Count < count && await pull.WaitForNextTickAsync(limit.Token))
                batches.AddRange(await receiver.GetQueueMessagesAsync(count - batches.Count, Token));
            await receiver.MessagesDeliveredAsync(batches, Token);
            await receiver.Shutdown(Hanging.Limit, Token);
            return batches.SelectMany(batch => batch.GetEvents<int>()).Select(each => each.Item1);
        }
    }

    [Fact]
    public void Rows_of_one_version_get_growing_tokens_and_each_is_passed_once()
    {
        var position = new QueuePosition();
        Assert.Equal(new(5, 0), position.Pass(5, "b", events: 3));
        Assert.Equal(
            (true, true, false),
            (position.HasPassed(4, "z"), position.HasPassed(5, "b"), position.HasPassed(5, "a"))
        );
        Assert.Equal(new(5, 3), position.Pass(5, "a", events: 0));
        Assert.Equal(new(5, 4), position.Pass(5, "c", events: 1));
        Assert.Equal(new(6, 0), position.Pass(6, "d", events: 1));
    }
}
