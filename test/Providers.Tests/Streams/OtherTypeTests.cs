using Orleans.Streams;

namespace GrainDb.Providers.Tests.Streams;

/// <summary>Events that do not have the type of a handler.</summary>
public sealed class OtherTypeTests(Hosts hosts)
{
    [Theory, InlineData(Way.Network, "events"), InlineData(Way.OwnNode, "batched")]
    public async Task An_event_that_no_handler_takes_is_listed_and_stays_until_one_does(Way way, string provider)
    {
        var stream = new TestStream(hosts[way], provider);
        var skipped = hosts[way].GetRequiredKeyedService<ISkippedEvents>(provider);
        var handle = await stream.SubscribeAsClientAsync<decimal>();

        await stream.WriteRowAsync(1);
        await stream.WriteRowAsync(2m);
        await stream.AssertHeardAsync(stream.Key, "2");
        await stream.DrainedAsync();

        var listed = Assert.Single(await stream.SkippedAsync());
        Assert.Equal(
            (handle.HandleId, "The handler takes System.Decimal, and an event is System.Int32."),
            (listed.SubscriptionId, listed.Reason)
        );
        Assert.Equal([1], await skipped.ReadAsync(listed.Id, Token));
        Assert.Contains(handle.HandleId, stream.Handlers.GivenUp);

        Assert.True(await skipped.RepeatAsync(listed.Id, Token));
        await stream.DrainedAsync();
        Assert.Equal(listed.Id, Assert.Single(await stream.SkippedAsync()).Id);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task An_event_that_another_subscriber_takes_is_not_listed(bool isTakerLast)
    {
        var stream = new TestStream(hosts[Way.OwnNode]);
        var open = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var taker = await stream.SubscribeAsync(_ => isTakerLast ? open.Task : Task.CompletedTask);
        var texts = hosts.Grain<ITextReader>(Way.OwnNode, stream.Key);
        stream.Handlers.OnEvent[stream.Key] = _ => isTakerLast ? Task.CompletedTask : open.Task;
        await texts.SubscribeAsync();

        foreach (var each in new object[] { "a", 1, "b" })
            await stream.WriteRowAsync(each);
        await (
            isTakerLast ? stream.AssertHeardAsync(stream.Key, "a", "b") : stream.AssertHeardAsync(taker, "a", "1", "b")
        );
        open.SetResult();
        await stream.DrainedAsync();

        Assert.Empty(await stream.SkippedAsync());
    }

    [Fact]
    public async Task An_event_that_all_subscribers_leave_out_is_listed_for_each()
    {
        var stream = new TestStream(hosts[Way.OwnNode]);
        var handles = new[]
        {
            await stream.SubscribeAsClientAsync<byte>(),
            await stream.SubscribeAsClientAsync<byte>(),
        };

        await stream.WriteRowAsync((byte)1);
        await stream.WriteRowAsync("text");
        await stream.DrainedAsync();

        Assert.Equal(
            handles.Select(each => each.HandleId).Order(),
            (await stream.SkippedAsync()).Select(each => each.SubscriptionId).Order()
        );
    }

    public interface ITextReader : IGrainWithStringKey
    {
        Task SubscribeAsync();
    }

    public sealed class TextReaderGrain(Heard heard, Handlers handlers) : Grain, ITextReader
    {
        public Task SubscribeAsync()
        {
            var key = this.GetPrimaryKeyString();
            return this.GetStreamProvider("events")
                .GetStream<string>("notes", key)
                .SubscribeAsync(
                    async (text, _) =>
                    {
                        await handlers.OnEvent[key](text);
                        await heard[key].Writer.WriteAsync(text);
                    }
                );
        }
    }
}
