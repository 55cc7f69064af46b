using GrainDb.Providers.Batches;
using GrainDb.Providers.Rows;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Streams;

namespace GrainDb.Providers.Tests.Streams;

/// <summary>A new stream of a silo, with the subscribers that a test gives it.</summary>
internal sealed class TestStream(
    IServiceProvider silo,
    string provider = "events",
    string? key = null,
    string space = "notes"
)
{
    public string Key { get; } = key ?? NewName();

    public Handlers Handlers { get; } = silo.GetRequiredService<Handlers>();

    public IAsyncStream<object> Events => As<object>();

    public StreamId Id => StreamId.Create(space, Key);

    public string ProgressKey =>
        StreamKeys.ProgressOf(
            TestStreams.RowsOf(silo, provider).Keys.ProgressOf(StreamKeys.MapperOf(provider).GetQueueForStream(Id)),
            Id
        );

    public RowTable States =>
        new(
            TestStreams.RowsOf(silo, provider).Table.Database,
            "orleans-state",
            silo.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId,
            () => default
        );

    public static string[] Numbers(int count) => [.. Enumerable.Range(1, count).Select(number => $"{number}")];

    public IAsyncStream<T> As<T>() => silo.GetRequiredKeyedService<IStreamProvider>(provider).GetStream<T>(space, Key);

    public TestStream Neighbour() => new(silo, provider, TestStreams.NeighbourOf(provider, Key));

    public ISubscriberGrain Grain(string name) =>
        silo.GetRequiredService<IGrainFactory>().GetGrain<IPlainSubscriber>(name);

    /// <returns>The subscriber's name.</returns>
    public async Task<string> SubscribeAsync(Func<object, Task>? handler = null, string? name = null)
    {
        name ??= NewName();
        if (handler is not null)
            Handlers.OnEvent[name] = handler;
        await Grain(name).SubscribeAsync(provider, Key);
        return name;
    }

    /// <summary>Subscribes the silo's hosted client, whose name is the stream's key.</summary>
    public Task<StreamSubscriptionHandle<T>> SubscribeAsClientAsync<T>(
        Action<StreamSequenceToken>? take = null,
        string? filter = null
    ) => As<T>().SubscribeAsync(new HeardObserver<T>(silo.GetRequiredService<Heard>(), Key, take), token: null, filter);

    /// <summary>Leaves a grain with idle subscriptions and one that works. Its name is the stream's key.</summary>
    public async Task<IForgetfulGrain> ForgetSubscriptionsAsync(int count)
    {
        var grain = silo.GetRequiredService<IGrainFactory>().GetGrain<IForgetfulGrain>($"{provider}:{Key}");
        for (var number = 0; number < count; number++)
            await grain.DeactivateAsync();
        await grain.ActivateAsync();
        return grain;
    }

    public async Task PublishAsync(params object[] events)
    {
        foreach (var each in events)
            await Events.OnNextAsync(each);
    }

    /// <summary>
    /// Publishes as another host would. In one host, Orleans gives equal streams one object and one type.
    /// </summary>
    public async Task WriteRowAsync(params object[] events)
    {
        var rows = TestStreams.RowsOf(silo, provider);
        await rows.Table.CommitAsync([await rows.EncodeAsync(Id, events, null)], Token);
    }

    public async Task AssertHeardAsync(string subscriber, params string[] events) =>
        Assert.Equal(events, await silo.GetRequiredService<Heard>().TakeAsync(subscriber, events.Length));

    /// <summary>The row of <see cref="States"/> in which Orleans keeps the stream's subscriptions.</summary>
    public async Task<Row> SubscriptionsAsync() =>
        Assert.Single(await States.ListAsync($"{States.Root}pubsubrendezvous/{provider}%2Fnotes%2F{Key}/", Token));

    /// <summary>The subscription is stored, and its call throws. Returns the subscriber's name.</summary>
    public async Task<string> SubscribeWithoutAnswerAsync()
    {
        var name = NewName();
        Handlers.Calls[("RegisterConsumer", name)] = async call =>
        {
            await call.Invoke();
            throw new TimeoutException();
        };
        await Assert.ThrowsAsync<TimeoutException>(() => SubscribeAsync(name: name));
        return name;
    }

    public ValueTask<List<SkippedEvent>> SkippedAsync() =>
        silo.GetRequiredKeyedService<ISkippedEvents>(provider)
            .ListAsync(Token)
            .Where(each => each.Stream == Id)
            .ToListAsync(Token);

    public async Task<List<Row>> RowsAsync()
    {
        var (rows, queue) = (TestStreams.RowsOf(silo, provider), StreamKeys.MapperOf(provider).GetQueueForStream(Id));
        return (await rows.Table.ListAsync(rows.Keys.RowsOf(queue), Token)).FindAll(row => rows.StreamOf(row) == Id);
    }

    /// <summary>Waits until the database has no row of the stream.</summary>
    public Task DrainedAsync() => UntilAsync(async () => await RowsAsync() is []);

    public async Task<StoredProgress?> ProgressAsync() =>
        (await TestStreams.RowsOf(silo, provider).Table.GetAsync(ProgressKey, Token))?.Read<StoredProgress>();
}
