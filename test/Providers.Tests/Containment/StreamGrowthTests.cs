using System.Globalization;
using System.IO.Compression;
using GrainDb.Client;
using GrainDb.Providers.Batches;
using GrainDb.Providers.Queues;
using GrainDb.Providers.Rows;
using GrainDb.Providers.Tests.Streams;
using Orleans.Configuration;
using static Orleans.Providers.Streams.Common.PersistentStreamProviderCommand;

namespace GrainDb.Providers.Tests.Containment;

/// <summary>Nothing else may run while a test measures the heap of the process.</summary>
[CollectionDefinition(nameof(StreamGrowthTests), DisableParallelization = true)]
public sealed class AloneInProcess;

/// <summary>
/// What many subscribers and a large backlog cost. A node keeps each version for its keyspace's retention, so the
/// changes that a watch shows are both what was written and what the node holds.
/// </summary>
[Collection(nameof(StreamGrowthTests))]
public sealed class StreamGrowthTests(Hosts hosts, ITestOutputHelper output)
{
    private const int MeasuredSubscribers = 1275;
    private const int EventsOfStream = 4;

    private static readonly int Subscribers = SizeOf("GRAINDB_FAULTS_SUBSCRIBERS", 2000);
    private static readonly int Streams = SizeOf("GRAINDB_FAULTS_STREAMS", 10_000);

    [LongFact]
    public async Task Thousands_can_subscribe_to_one_stream_and_take_a_fifth_of_their_plain_size()
    {
        await using var silo = await new StreamSilos(hosts).StartAsync(Way.Network);
        var stream = new TestStream(silo.Services);
        List<string> subscribers = [await stream.SubscribeAsync()];
        var first = await stream.SubscriptionsAsync();
        while (subscribers.Count < Math.Min(Subscribers, MeasuredSubscribers))
            subscribers.Add(await stream.SubscribeAsync());

        var (versions, stored, plain) = (0, 0L, 0L);
        await foreach (var (_, value) in stream.States.HistoryAsync(first.Key, Token))
        {
            versions++;
            stored += value!.Value.Bytes.Length;
            plain += PlainSizeOf(value.Value);
        }

        output.WriteLine($"{versions} versions of the list take {stored} bytes, and {plain} without compression");
        Assert.Equal(subscribers.Count, versions);
        Assert.InRange(stored, 1, plain / 5);

        while (subscribers.Count < Subscribers)
            subscribers.Add(await stream.SubscribeAsync());
        await stream.PublishAsync("to all");

        foreach (var subscriber in subscribers)
            await stream.AssertHeardAsync(subscriber, "to all");
        var last = (await stream.SubscriptionsAsync()).Value;
        output.WriteLine($"the list of {Subscribers} has {last.Bytes.Length} bytes, and {PlainSizeOf(last)} without");
    }

    [LongFact]
    public async Task Ten_times_the_backlog_takes_at_most_twelve_times_the_memory_and_the_written_bytes()
    {
        var small = await WorkOffAsync(Streams / 10);
        var large = await WorkOffAsync(Streams);

        Assert.InRange(large.Written, small.Written, 12 * small.Written);
        Assert.InRange(large.Heap, 0, 12 * small.Heap);
    }

    private static int SizeOf(string variable, int usual) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
            ? int.Parse(text, CultureInfo.InvariantCulture)
            : usual;

    private static long PlainSizeOf(Blob value)
    {
        if (value.MediaType != "application/gzip")
            return value.Bytes.Length;
        using var packed = new GZipStream(new MemoryStream(value.Bytes.ToArray()), CompressionMode.Decompress);
        return BinaryData.FromStream(packed).Length;
    }

    /// <summary>Adds up the keys and values of all changes of an application's streams since a version.</summary>
    private static async Task<long> CountWrittenAsync(RowTable table, string since)
    {
        var end = $"{table.Root}end";
        await table.CommitAsync([table.Put(end, "0")], Token);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Token);
        limit.CancelAfter(Hanging.Limit);
        var bytes = 0L;
        await foreach (var change in table.Database.Keyspace(table.Keyspace).WatchAsync(table.Root, since, limit.Token))
        {
            var key = change.Key.ToString();
            if (key == end)
                break;
            Assert.DoesNotContain("/parked/", key, StringComparison.Ordinal);
            bytes += key.Length + change.Value.Bytes.Length;
            limit.CancelAfter(Hanging.Limit);
        }

        return bytes;
    }

    /// <summary>Publishes while the agents are stopped, and then lets healthy subscribers catch up.</summary>
    /// <returns>The written bytes, and the growth of the heap of silo and node at a quarter of the events.</returns>
    private async Task<(long Written, long Heap)> WorkOffAsync(int count)
    {
        // A large run outlasts the usual retention, and its first changes must still be there to be counted.
        var keyspace = $"backlog-{count}";
        await hosts
            .NewTable(Way.Network)
            .Database.CreateKeyspaceWithRetentionAsync(keyspace, TimeSpan.FromDays(1), Token);
        await using var silo = await new StreamSilos(hosts).StartAsync(
            Way.Network,
            _ => new QueueTimes(),
            silo =>
                silo.AddGrainDbStreams("events", options => options.Keyspace = keyspace)
                    .Services.Configure<SimpleQueueCacheOptions>("events", cache =>
                        cache.CacheSize = new SimpleQueueCacheOptions().CacheSize
                    )
        );
        await StreamSilos.CommandAsync(silo, StopAgents);
        var rows = TestStreams.RowsOf(silo.Services, "events");
        var since = await rows.Table.CommitAsync([rows.Table.Put($"{rows.Table.Root}begin", "0")], Token);
        var streams = TestStream.Numbers(count).Select(_ => new TestStream(silo.Services, space: "mails")).ToList();
        var events = Array.ConvertAll(TestStream.Numbers(EventsOfStream), number => number.PadRight(200, '.'));
        var (handled, heap) = (0, 0L);
        var before = GC.GetTotalMemory(forceFullCollection: true);
        foreach (var stream in streams)
            stream.Handlers.OnEvent[stream.Key] = CountAsync;

        foreach (var text in events)
        {
            foreach (var some in streams.Chunk(RowTable.BatchRows))
                await rows.Table.CommitAsync(
                    await Task.WhenAll(some.Select(stream => rows.EncodeAsync(stream.Id, [text], context: null))),
                    Token
                );
        }

        await StreamSilos.CommandAsync(silo, StartAgents);
        await UntilAllAreHandledAsync();

        foreach (var stream in streams)
            await stream.AssertHeardAsync(stream.Key, events);
        foreach (var queue in StreamKeys.MapperOf("events").GetAllQueues())
            await UntilAsync(async () =>
                await rows.Table.ScanPageAsync(KeyRange.Prefix(rows.Keys.RowsOf(queue)), 1, cursor: null, Token)
                    is { Rows: [], Cursor: null }
            );
        Assert.Equal(count * EventsOfStream, handled);
        Assert.Empty(silo.Services.GetRequiredService<Logged>().Find(9710));
        var written = await CountWrittenAsync(rows.Table, since!);
        output.WriteLine($"{count} streams have written {written} bytes, and the heap has grown by {heap}");
        return (written, heap);

        Task CountAsync(object item)
        {
            if (Interlocked.Increment(ref handled) == count * EventsOfStream / 4)
                heap = GC.GetTotalMemory(forceFullCollection: true) - before;
            return Task.CompletedTask;
        }

        // The bound is on the time without progress, because the whole takes longer with each stream.
        async Task UntilAllAreHandledAsync()
        {
            using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
            while (Volatile.Read(ref handled) is var seen && seen < count * EventsOfStream)
            {
                await pace.WaitForNextTickAsync(Token);
                await UntilAsync(() => Task.FromResult(Volatile.Read(ref handled) > seen));
            }
        }
    }
}
