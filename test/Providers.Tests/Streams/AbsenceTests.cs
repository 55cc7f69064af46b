using GrainDb.Providers.Queues;
using Orleans.Configuration;
using Orleans.Streams;

namespace GrainDb.Providers.Tests.Streams;

/// <summary>Subscribers that are away while silos come and go.</summary>
[OnlyInCi]
public sealed class AbsenceTests(Hosts hosts)
{
    private readonly StreamSilos _silos = new(hosts);

    [LongTheory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Events_wait_while_the_only_silo_with_their_class_restarts(Way way)
    {
        await using var first = await _silos.StartAsync(way, add: silo =>
            silo.Configure<GrainTypeOptions>(types => types.Classes.Remove(typeof(Mailbox)))
        );
        var streams = TestStream
            .Numbers(32)
            .Select(key => new TestStream(first.Services, key: key, space: "mails"))
            .ToList();
        var rows = TestStreams.RowsOf(first.Services, "events");
        var ofAnotherRelease = rows.Table.Put(
            $"{rows.Keys.Implicit}mailbox",
            """{"type":"mailbox","patterns":["namespace:b"]}"""
        );
        await rows.Table.CommitAsync([ofAnotherRelease], Token);
        await using (await _silos.StartAsync(way))
            await UntilAsync(async () =>
                (await rows.Table.GetAsync(ofAnotherRelease.Key, Token))!.Value.Text.Contains(
                    "b\",\"namespace:mails",
                    StringComparison.Ordinal
                )
            );

        await Task.WhenAll(streams.Select(stream => stream.PublishAsync("away")));
        await first.Services.GetRequiredService<Logged>().AwaitAsync(9711, "implicit/mailbox");
        await using var second = await _silos.StartAsync(way);
        await Task.WhenAll(streams.Select(stream => stream.PublishAsync("back")));

        foreach (var stream in streams)
            await AssertGetsAsync(second.Services, stream.Key, "away", "back");
    }

    [LongFact]
    public Task Rows_are_also_parked_on_the_own_node() =>
        Parked_rows_keep_their_order_through_a_restart_and_come_again_if_their_deletion_is_lost(Way.OwnNode);

    [Theory, InlineData(Way.Network)]
    public async Task Parked_rows_keep_their_order_through_a_restart_and_come_again_if_their_deletion_is_lost(Way way)
    {
        var (key, away, events) = (NewName(), NewName(), TestStream.Numbers(60));
        List<Rows.Row> parked = [];
        await using (var before = await _silos.StartAsync(way, Parking))
        {
            var early = new TestStream(before.Services, key: key);
            await early.SubscribeAsync(_ => throw new InvalidOperationException(), away);
            var sound = await early.SubscribeAsync();
            await early.PublishAsync(events);
            await early.AssertHeardAsync(sound, events);
            await UntilAsync(async () =>
                (
                    parked = (await early.RowsAsync()).FindAll(row =>
                        row.Key.Contains("/parked/", StringComparison.Ordinal)
                    )
                ).Count
                >= events.Length - TestStreams.CacheSize
            );
            Assert.Equal(events.Length, (await early.RowsAsync()).Count);
        }

        await using var after = await _silos.StartAsync(way, Parking);
        var (stream, table) = (
            new TestStream(after.Services, key: key),
            TestStreams.RowsOf(after.Services, "events").Table
        );
        await stream.PublishAsync("last");
        await stream.AssertHeardAsync(away, [.. events, "last"]);
        await stream.DrainedAsync();

        await table.CommitAsync(
            [table.Put(parked[3].Key, parked[3].Value), table.Put(parked[5].Key, parked[5].Value)],
            Token
        );
        await stream.AssertHeardAsync(away, "4", "6");
        await stream.DrainedAsync();

        static QueueTimes Parking(QueueTimes times) =>
            times with
            {
                Parking = TimeSpan.Zero,
                Rescan = TimeSpan.FromSeconds(1),
            };
    }

    [LongFact]
    public async Task A_client_keeps_its_subscription_while_all_its_gateways_are_replaced()
    {
        List<RunningHost> silos = [await _silos.StartAsync(Way.Network)];
        try
        {
            await using var client = await _silos.StartClientAsync();
            var streams = await Task.WhenAll(TestStream.Numbers(16).Select(_ => SubscribeAsync(client)));
            foreach (var round in TestStream.Numbers(2))
            {
                silos.Add(await _silos.StartAsync(Way.Network));
                await PublishAsync($"before {round}");
                await silos[0].DisposeAsync();
                silos.RemoveAt(0);
                await PublishAsync($"after {round}");
            }

            foreach (var stream in streams)
                await AssertGetsAsync(client.Services, stream.Key, "before 1", "after 1", "before 2", "after 2");

            Task PublishAsync(string text) => Task.WhenAll(streams.Select(stream => stream.PublishAsync(text)));
        }
        finally
        {
            foreach (var silo in silos)
                await silo.DisposeAsync();
        }
    }

    [LongFact]
    public async Task Patience_ends_for_a_client_that_has_gone_and_for_a_subscription_without_a_handler()
    {
        await using var silo = await _silos.StartAsync(
            Way.Network,
            times => times with { Patience = TimeSpan.FromSeconds(1) },
            silo => silo.Configure<SiloMessagingOptions>(options => options.ClientDropTimeout = TimeSpan.FromSeconds(1))
        );
        TestStream stream;
        Rows.Row subscribed;
        await using (var client = await _silos.StartClientAsync())
        {
            stream = new(silo.Services, key: (await SubscribeAsync(client)).Key);
            subscribed = await stream.SubscriptionsAsync();
        }

        // A client that stops in order unsubscribes. One that is killed leaves this row.
        Assert.NotNull(
            await stream.States.CommitAsync(
                [stream.States.Put(subscribed.Key, subscribed.Value, Rows.RowVersion.Absent)],
                Token
            )
        );
        await stream.SubscribeWithoutAnswerAsync();

        foreach (var number in TestStream.Numbers(2))
        {
            await stream.PublishAsync(number);
            await stream.DrainedAsync();
        }

        Assert.Equal(
            [false, false, true],
            (await stream.SkippedAsync()).Select(each => each.Subscriber.IsClient()).Order()
        );
    }

    [LongFact]
    public async Task A_failure_handler_can_fault_a_subscription_and_the_meter_counts()
    {
        await using var silo = await _silos.StartAsync(Way.Network, add: silo =>
            silo.Services.AddKeyedSingleton<IStreamFailureHandler>(
                    "events",
                    new NoOpStreamDeliveryFailureHandler(faultOnError: true)
                )
                .Configure<StreamPullingAgentOptions>("events", agent =>
                    agent.MaxEventDeliveryTime = TimeSpan.FromMilliseconds(200)
                )
        );
        using Measured read = new(silo.Services, "graindb.streams.read"),
            sent = new(silo.Services, "graindb.streams.sent");
        var stream = new TestStream(silo.Services);
        await stream.SubscribeAsync(each => each is "2" ? throw new InvalidOperationException() : Task.CompletedTask);

        await stream.PublishAsync("1", "2", "3");
        await stream.DrainedAsync();

        Assert.Single(await stream.SkippedAsync());
        Assert.Equal((3, 1), (read.Sum, sent.Sum));
    }

    /// <summary>Some come twice when their queue moves.</summary>
    private static async Task AssertGetsAsync(IServiceProvider host, string name, params string[] events)
    {
        List<string> heard = [];
        while (!heard.Contains(events[^1]))
            heard.AddRange(await host.GetRequiredService<Heard>().TakeAsync(name, 1));
        Assert.Equal(events, heard.Distinct());
    }

    private static async Task<TestStream> SubscribeAsync(RunningHost client)
    {
        var (stream, heard) = (new TestStream(client.Services), client.Services.GetRequiredService<Heard>());
        await stream.Events.SubscribeAsync((each, _) => heard[stream.Key].Writer.WriteAsync($"{each}").AsTask());
        return stream;
    }
}
