using GrainDb.Client;
using GrainDb.Providers.Batches;
using GrainDb.Providers.Calls;
using GrainDb.Providers.Tests.Events;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;

namespace GrainDb.Providers.Tests.Streams;

/// <summary>A row goes only when each stored subscriber has settled it.</summary>
public sealed class ReceiptTests(Hosts hosts)
{
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_subscription_whose_answer_was_lost_gets_its_events_when_it_is_resumed(Way way)
    {
        var stream = new TestStream(hosts[way]);
        var first = await stream.SubscribeAsync();
        await stream.PublishAsync("before");
        await stream.AssertHeardAsync(first, "before");
        var late = await stream.SubscribeWithoutAnswerAsync();

        await stream.PublishAsync(TestStream.Numbers(5));
        await hosts[way].GetRequiredService<Logged>().AwaitAsync(9711, late, "has not resumed");
        await stream.Grain(late).DeactivateAsync();

        await stream.AssertHeardAsync(late, TestStream.Numbers(5));
        await stream.DrainedAsync();
    }

    [LongTheory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Subscriptions_are_loaded_again_only_when_they_have_changed(Way way)
    {
        var rows = new FaultyBackend(hosts.NewTable(way).Database);
        await using var host = await RunningHost.StartAsync(
            hosts.BuildBeside(NewName(), silo =>
                silo.ConfigureServices(services => services.AddSingleton(rows.ToOwnNode()))
                    .AddGrainDbGrainStorageAsDefault(_ => { })
                    .AddGrainDbGrainStorage("PubSubStore", _ => { })
                    .AddTestStreams("events", null)
            )
        );
        var stream = new TestStream(host.Services);
        var first = await stream.SubscribeAsync();
        await stream.PublishAsync("a");
        await stream.AssertHeardAsync(first, "a");
        rows.Gets.Clear();

        await stream.PublishAsync("b");
        await stream.AssertHeardAsync(first, "b");
        Assert.DoesNotContain(rows.Gets, key => key.Contains("pubsubrendezvous", StringComparison.Ordinal));

        var second = await stream.SubscribeAsync();
        await stream.PublishAsync("c");
        await stream.AssertHeardAsync(second, "c");
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Events_that_no_handler_takes_are_listed_for_seven_days(Way way)
    {
        var stream = new TestStream(hosts[way], "skipping");
        await stream.SubscribeWithoutAnswerAsync();

        await stream.PublishAsync(TestStream.Numbers(5));
        await stream.DrainedAsync();

        var (listed, keys) = (await stream.SkippedAsync(), TestStreams.RowsOf(hosts[way], "skipping").Keys);
        Assert.Equal(5, listed.Count);
        using var client = new GrainDbClient(hosts.Connection);
        foreach (var key in new[] { keys.SkipOf(listed[0].Id), keys.SkippedValueOf(listed[0].Id) })
            Assert.Equal(
                7,
                ((await client.Keyspace("orleans-streams").GetAsync(key, Token))!.ExpiresAt - listed[0].Time)!
                    .Value
                    .TotalDays,
                1
            );
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_key_that_fits_no_grain_stops_only_its_stream_and_the_log_names_its_row(Way way)
    {
        var (rows, id) = (TestStreams.RowsOf(hosts[way], "events"), Guid.NewGuid());
        var odd = StreamId.Create("devices", $"{id}");
        var row = await rows.EncodeAsync(odd, ["odd"], null);
        await rows.Table.CommitAsync([row], Token);
        await hosts[way].GetRequiredService<Logged>().AwaitAsync(9711, $"{odd}", row.Key);

        var queues = StreamKeys.MapperOf("events");
        var other = Enumerable
            .Range(0, int.MaxValue)
            .Select(_ => new TestStream(hosts[way], space: "devices"))
            .First(each => queues.GetQueueForStream(each.Events.StreamId) == queues.GetQueueForStream(odd));
        await other.PublishAsync("beside");
        await other.AssertHeardAsync(other.Key, "beside");

        Assert.NotNull(await rows.Table.GetAsync(row.Key, Token));
        Assert.Empty(
            await other.States.ListAsync($"{other.States.Root}pubsubrendezvous/events%2Fdevices%2F{other.Key}/", Token)
        );
        await rows.Table.DeleteAsync([row.Key], Token);
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Events_wait_for_a_stored_class_until_its_row_is_deleted(Way way)
    {
        var (rows, name) = (TestStreams.RowsOf(hosts[way], "events"), NewName());
        var (stream, key) = (new TestStream(hosts[way], space: name), rows.Keys.ImplicitOf(GrainType.Create(name)));
        await rows.Table.CommitAsync(
            [rows.Table.Put(key, $$"""{"type":"{{name}}","patterns":["namespace:{{name}}"]}""")],
            Token
        );

        await stream.PublishAsync("waits");
        await hosts[way].GetRequiredService<Logged>().AwaitAsync(9711, stream.Key, key);
        Assert.Single(await stream.RowsAsync());

        await rows.Table.DeleteAsync([key], Token);
        await stream.DrainedAsync();
    }

    [Fact]
    public async Task Streams_that_Orleans_takes_for_equal_keep_their_subscribers()
    {
        var (stream, rows) = (new TestStream(hosts[Way.OwnNode]), TestStreams.RowsOf(hosts[Way.OwnNode], "events"));
        var name = await stream.SubscribeAsync();
        var twin = await rows.EncodeAsync(StreamId.Create("note", $"s{stream.Key}"), ["other"], null);
        var own = await rows.EncodeAsync(stream.Events.StreamId, ["own"], null);

        await rows.Table.CommitAsync([twin, own with { Key = $"{twin.Key}0" }], Token);
        await stream.PublishAsync("last");

        await stream.AssertHeardAsync(name, "own", "last");
    }

    [Theory, InlineData("events", "orders"), InlineData("events", ""), InlineData("forgetful", "orders")]
    public async Task A_slash_in_a_namespace_or_a_key_does_not_join_two_streams(string provider, string part)
    {
        var tenant = NewName();
        TestStream own = new(hosts[Way.OwnNode], provider, key: tenant, space: $"{tenant}/{part}"),
            twin = new(hosts[Way.OwnNode], provider, key: $"{part}/{tenant}", space: tenant);
        await own.SubscribeAsClientAsync<object>();

        await twin.WriteRowAsync("foreign");
        await twin.DrainedAsync();
        await own.PublishAsync("own");

        await own.AssertHeardAsync(own.Key, "own");
    }

    [Fact]
    public async Task A_filter_leaves_rows_out_and_tokens_grow_within_a_commit()
    {
        var (stream, rows) = (new TestStream(hosts[Way.OwnNode]), TestStreams.RowsOf(hosts[Way.OwnNode], "events"));
        var tokens = new List<(string, int)>();
        await stream.SubscribeAsClientAsync<object>(
            token => tokens.Add(($"{token.SequenceNumber:x16}", token.EventIndex)),
            filter: "unwanted"
        );

        await stream.PublishAsync("unwanted");
        var version = await rows.Table.CommitAsync(
            [
                await rows.EncodeAsync(stream.Events.StreamId, ["a", "b"], null),
                await rows.EncodeAsync(stream.Events.StreamId, ["c"], null),
            ],
            Token
        );
        await stream.DrainedAsync();

        Assert.Equal(Enumerable.Range(tokens[0].Item2, 3).Select(index => (version!, index)), tokens);
    }

    /// <summary>The handles of memory streams are rewindable, as are some that an application has stored.</summary>
    [Theory, InlineData("memory", false), InlineData("events", true)]
    public async Task No_event_of_a_call_is_dropped_by_a_handle_that_knows_its_first_or_is_replaced(
        string provider,
        bool resumes
    )
    {
        var (stream, orleans) = (
            new TestStream(hosts[Way.OwnNode], provider),
            hosts[Way.OwnNode].GetRequiredService<OrleansStreams>()
        );
        var (id, heard) = (new QualifiedStreamId(provider, stream.Events.StreamId), "");
        StreamSubscriptionHandle<object> handle = null!;
        handle = await stream.Events.SubscribeAsync(HearAsync);
        var to = Assert.Single(await orleans.Explicit.GetAllSubscriptions(id, default, Token)).GrainId;

        await orleans.DeliverAsync(to, handle.HandleId, id, [Row(1, "a", "b")], Hanging.Limit, Token);
        await orleans.DeliverAsync(
            to,
            handle.HandleId,
            id,
            [Row(1, "a", "b"), Row(2, "c", "d"), Row(3, "e")],
            Hanging.Limit,
            Token
        );

        Assert.Equal("abcde", heard);

        EventBatch Row(int number, params List<object> events) =>
            new($"{number}", new(id, events, null), new EventSequenceTokenV2(number));

        async Task HearAsync(object item, StreamSequenceToken? token)
        {
            heard += item;
            handle = resumes ? await handle.ResumeAsync(HearAsync) : handle;
        }
    }
}
