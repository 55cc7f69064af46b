using GrainDb.Providers.Rows;
using GrainDb.Providers.Tests.Events;
using Orleans.Configuration;
using static Orleans.Providers.Streams.Common.PersistentStreamProviderCommand;

namespace GrainDb.Providers.Tests.Streams;

/// <summary>What a queue does with more rows than its cache takes, while no subscriber fails.</summary>
[OnlyInCi]
public sealed class BacklogTests(Hosts hosts)
{
    private readonly StreamSilos _silos = new(hosts);

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Only_a_stream_with_more_than_32_rows_is_parked(Way way)
    {
        await using var silo = await _silos.StartAsync(
            way,
            times => times with { Parking = TimeSpan.Zero },
            silo => silo.Services.Configure<SimpleQueueCacheOptions>("events", cache => cache.CacheSize = 40)
        );
        var (gate, shorter) = (new Gate(), new TestStream(silo.Services));
        var longer = shorter.Neighbour();
        var ofShorter = await shorter.SubscribeAsync(_ => gate.Opened);
        var ofLonger = await longer.SubscribeAsync(_ => gate.Opened);

        await shorter.PublishAsync(TestStream.Numbers(32));
        await longer.PublishAsync(TestStream.Numbers(33));

        await UntilAsync(async () => (await longer.RowsAsync()).Exists(IsParked));
        Assert.Equal(33, (await longer.RowsAsync()).Count(IsParked));
        Assert.DoesNotContain(await shorter.RowsAsync(), IsParked);
        gate.Open();
        await shorter.AssertHeardAsync(ofShorter, TestStream.Numbers(32));
        await longer.AssertHeardAsync(ofLonger, TestStream.Numbers(33));

        static bool IsParked(Row row) => row.Key.Contains("/parked/", StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_warning_says_no_answer_only_after_a_call()
    {
        await using var silo = await _silos.StartAsync(Way.OwnNode);
        var database = (FaultyBackend)silo.Services.GetRequiredService<OwnNode>().Client.Backend;
        var logged = silo.Services.GetRequiredService<Logged>();
        var (gate, stream) = (new Gate(), new TestStream(silo.Services));
        var subscriber = await stream.SubscribeAsync(_ => gate.Opened);
        var events = TestStream.Numbers(2 * TestStreams.CacheSize);
        await StreamSilos.CommandAsync(silo, StopAgents);
        await stream.PublishAsync(events);
        var keys = (await stream.RowsAsync()).ConvertAll(row => row.Key);

        database.RefusesGet = keys.Contains;
        await StreamSilos.CommandAsync(silo, StartAgents);

        await logged.AwaitAsync(9711, subscriber);
        Assert.All(logged.Find(9711), warning =>
            Assert.EndsWith("the silo waits for the database", warning, StringComparison.Ordinal)
        );
        database.RefusesGet = _ => false;
        await logged.AwaitAsync(9711, subscriber, "no response");
        gate.Open();
        await stream.AssertHeardAsync(subscriber, events);
    }
}
