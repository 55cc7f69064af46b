using System.Collections.Concurrent;
using Orleans.Streams;

namespace GrainDb.Providers.Tests.Streams;

/// <summary>
/// The same programs on Orleans' memory streams and on ours, because people develop on the former.
/// <see cref="MemoryDifferenceTests"/> has what differs.
/// </summary>
public sealed class MemoryParityTests(Hosts hosts)
{
    public static TheoryData<string> Both => ["memory", "events"];

    private IServiceProvider Silo => hosts[Way.OwnNode];

    [Theory, MemberData(nameof(Both))]
    public async Task Each_subscriber_gets_awaited_events_and_batches_in_their_order(string provider)
    {
        var stream = new TestStream(Silo, provider);
        var (one, other) = (await stream.SubscribeAsync(), await stream.SubscribeAsync());

        await stream.PublishAsync("1", "2");
        await stream.Events.OnNextBatchAsync(new object[] { "3", "4" });
        await stream.PublishAsync("5");

        await stream.AssertHeardAsync(one, TestStream.Numbers(5));
        await stream.AssertHeardAsync(other, TestStream.Numbers(5));
    }

    [Theory, MemberData(nameof(Both))]
    public async Task A_handler_of_batches_gets_a_batch_in_one_call(string provider)
    {
        var (stream, name) = (new TestStream(Silo, provider), NewName());
        await stream.Grain(name).SubscribeAsync(provider, stream.Key, takesBatches: true);

        await stream.Events.OnNextBatchAsync(new object[] { "a", "b", "c" });

        await stream.AssertHeardAsync(name, "a+b+c");
    }

    [Theory, MemberData(nameof(Both))]
    public async Task An_event_activates_a_subscriber_that_resumes(string provider)
    {
        var stream = new TestStream(Silo, provider);
        var name = await stream.SubscribeAsync();
        await stream.PublishAsync("1");
        await stream.AssertHeardAsync(name, "1");

        await stream.Grain(name).DeactivateAsync();
        await stream.PublishAsync("2");

        await stream.AssertHeardAsync(name, "2");
    }

    [Theory, MemberData(nameof(Both))]
    public async Task A_subscriber_that_has_left_gets_nothing_more(string provider)
    {
        var stream = new TestStream(Silo, provider);
        var (leaves, stays) = (await stream.SubscribeAsync(), await stream.SubscribeAsync());
        await stream.PublishAsync("1");
        await stream.AssertHeardAsync(leaves, "1");

        await stream.Grain(leaves).UnsubscribeAsync();
        await stream.PublishAsync("2");

        await stream.AssertHeardAsync(stays, "1", "2");
        Assert.Equal(0, Silo.GetRequiredService<Heard>()[leaves].Reader.Count);
    }

    [Theory, MemberData(nameof(Both))]
    public async Task A_grain_that_subscribes_twice_gets_each_event_twice(string provider)
    {
        var stream = new TestStream(Silo, provider);
        var name = await stream.SubscribeAsync(name: await stream.SubscribeAsync());

        await stream.PublishAsync("1");

        await stream.AssertHeardAsync(name, "1", "1");
    }

    [Theory, MemberData(nameof(Both))]
    public async Task A_grain_that_subscribes_anew_at_each_activation_gets_each_event_once(string provider)
    {
        var stream = new TestStream(Silo, provider is "events" ? "skipping" : provider);
        await stream.ForgetSubscriptionsAsync(2);

        await stream.PublishAsync("1", "2", "3");

        await stream.AssertHeardAsync(stream.Key, "1", "2", "3");
    }

    [Theory, MemberData(nameof(Both))]
    public async Task An_implicit_subscriber_gets_only_the_stream_of_its_own_key(string provider)
    {
        TestStream own = new(Silo, provider, space: "mails"),
            other = new(Silo, provider, space: "mails");
        await hosts.Grain<IMailbox>(Way.OwnNode, own.Key).SubscribeAsync(provider, other.Key);

        await other.PublishAsync("other");
        await other.AssertHeardAsync(other.Key, "other");
        await own.PublishAsync("own");

        await own.AssertHeardAsync(own.Key, "own");
    }

    [Theory, MemberData(nameof(Both)), OnlyInCi]
    public async Task An_event_whose_handler_throws_comes_again_before_the_next(string provider)
    {
        var (stream, attempts) = (new TestStream(Silo, provider), 0);
        var name = await stream.SubscribeAsync(_ =>
            Interlocked.Increment(ref attempts) == 1 ? throw new InvalidOperationException() : Task.CompletedTask
        );

        await stream.PublishAsync("1", "2");

        await stream.AssertHeardAsync(name, "1", "2");
    }

    [Theory, MemberData(nameof(Both))]
    public async Task A_handler_has_the_request_context_of_its_producer_and_a_copy_of_the_event(string provider)
    {
        var (stream, seen, note) = (new TestStream(Silo, provider), new TaskCompletionSource<string>(), new Note());
        await stream.SubscribeAsync(each =>
            Task.FromResult(seen.TrySetResult($"{((Note)each).Text} from {RequestContext.Get("user")}"))
        );

        RequestContext.Set("user", "ann");
        await stream.PublishAsync(note);
        note.Text = "changed";

        Assert.Equal("new from ann", await seen.Task.WaitAsync(Hanging.Limit, Token));
    }

    [Theory, MemberData(nameof(Both))]
    public async Task A_client_gets_null_and_events_of_several_types_with_tokens_that_grow(string provider)
    {
        var (stream, tokens) = (new TestStream(Silo, provider), new ConcurrentQueue<StreamSequenceToken>());
        await stream.SubscribeAsClientAsync<object?>(tokens.Enqueue, filter: "nothing");

        await stream.As<object?>().OnNextAsync(null);
        await stream.Events.OnNextBatchAsync(new object[] { 1, "2" });

        await stream.AssertHeardAsync(stream.Key, "", "1", "2");
        Assert.All(tokens.Zip(tokens.Skip(1)), pair => Assert.True(pair.First.CompareTo(pair.Second) < 0));
    }

    [Theory, MemberData(nameof(Both))]
    public async Task A_filter_leaves_events_out(string provider)
    {
        var stream = new TestStream(Silo, provider);
        await stream.SubscribeAsClientAsync<object>(filter: "unwanted");

        await stream.PublishAsync("1", "unwanted", "2");

        await stream.AssertHeardAsync(stream.Key, "1", "2");
    }

    [Theory, MemberData(nameof(Both))]
    public async Task A_producer_can_neither_complete_a_stream_nor_send_it_an_error(string provider)
    {
        var events = new TestStream(Silo, provider).Events;

        await Assert.ThrowsAsync<NotImplementedException>(events.OnCompletedAsync);
        await Assert.ThrowsAsync<NotImplementedException>(() => events.OnErrorAsync(new InvalidOperationException()));
    }
}
