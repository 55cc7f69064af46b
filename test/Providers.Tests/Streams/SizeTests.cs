using System.IO.Compression;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;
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

        // Random keys fill the state: a very long one nearly, and shorter ones the rest.
        var filler = RandomNumberGenerator.GetHexString(1 << 20);
        var length = (long)filler.Length * ((1 << 20) - 5000) / CompressedSizeOf(filler);
        accepted.Add(await stream.SubscribeAsync(name: RandomNumberGenerator.GetHexString((int)length)));
        var refusal = await Assert.ThrowsAsync<GrainDbStorageException>(async () =>
        {
            while (accepted.Count < 20)
                accepted.Add(await stream.SubscribeAsync(name: RandomNumberGenerator.GetHexString(800)));
        });
        Assert.Contains($"has {accepted.Count} subscribers", refusal.Message, StringComparison.Ordinal);

        // An agent of another provider registers itself. This one needs more than the refused subscriber.
        var (pubSub, id) = (
            hosts[way].GetRequiredService<OrleansStreams>().Explicit,
            new QualifiedStreamId("events", stream.Events.StreamId)
        );
        await pubSub.RegisterProducer(
            id,
            GrainId.Create("sys.client", RandomNumberGenerator.GetHexString(3000)),
            Token
        );
        Assert.Equal(1, await pubSub.ProducerCount(id, Token));

        await stream.PublishAsync("first");
        await other.PublishAsync("beside");

        await other.AssertHeardAsync(neighbour, "beside");
        foreach (var subscriber in accepted)
            await stream.AssertHeardAsync(subscriber, "first");
        await Assert.ThrowsAsync<GrainDbStorageException>(() => stream.SubscribeAsync());
        await stream.Grain(accepted[0]).UnsubscribeAsync();
        var next = await stream.SubscribeAsync();
        await stream.PublishAsync("second");
        await stream.AssertHeardAsync(next, "second");

        static long CompressedSizeOf(string text)
        {
            using var packed = new MemoryStream();
            using (var packer = new GZipStream(packed, CompressionLevel.Fastest, leaveOpen: true))
                packer.Write(Encoding.UTF8.GetBytes(text));
            return packed.Length;
        }
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_long_list_of_subscribers_is_compressed_and_a_query_still_finds_it(Way way)
    {
        var stream = new TestStream(hosts[way]);
        List<string> subscribers = [await stream.SubscribeAsync()];
        Assert.Equal("application/json", (await stream.SubscriptionsAsync()).Value.MediaType);

        while (subscribers.Count < 12)
            subscribers.Add(await stream.SubscribeAsync());

        var stored = await stream.SubscriptionsAsync();
        Assert.Equal("application/gzip", stored.Value.MediaType);
        await stream.PublishAsync("to all");
        foreach (var subscriber in subscribers)
            await stream.AssertHeardAsync(subscriber, "to all");

        // Both classes are internal to Orleans.
        var state = hosts[way].GetRequiredService<OrleansStreams>().State;
        var query = typeof(SizeTests)
            .GetMethod(nameof(QueryVersionsAsync), BindingFlags.NonPublic | BindingFlags.Static)!
            .MakeGenericMethod(state.Assembly.GetType("Orleans.Streams.PubSubRendezvousGrain")!, state);
        Assert.Contains(stored.Version, await (Task<List<string>>)query.Invoke(null, [hosts[way]])!);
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

    private static async Task<List<string>> QueryVersionsAsync<TGrain, TState>(IServiceProvider silo)
        where TGrain : IAddressable
    {
        List<string> versions = [];
        var states = silo.GetRequiredKeyedService<IGrainStateQueries>("PubSubStore");
        await foreach (var each in states.Query<TGrain, TState>("PubSubRendezvousGrain").WithCancellation(Token))
            versions.Add(each.ETag);
        return versions;
    }
}
