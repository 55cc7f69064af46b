using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Reflection;
using GrainDb.Providers.Batches;
using Orleans.Streams;

namespace GrainDb.Providers.Tests.Streams;

/// <summary>Subscribers that are busy, slow or broken.</summary>
public sealed class DeliveryTests(Hosts hosts)
{
    private static readonly string[] MoreThanTheCache = TestStream.Numbers(3 * TestStreams.CacheSize);

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_subscriber_that_is_still_in_its_call_gets_every_event_and_costs_others_none(Way way)
    {
        var stream = new TestStream(hosts[way]);
        var other = stream.Neighbour();
        var (first, neighbour, late) = (await stream.SubscribeAsync(), await other.SubscribeAsync(), NewName());
        await stream.PublishAsync("before");
        await stream.AssertHeardAsync(first, "before");
        var (subscribed, busy) = (new Gate(), new Gate());
        stream.Handlers.OnSubscribed[late] = () => subscribed.OpenAndWait(busy);
        var call = stream.SubscribeAsync(name: late);
        await subscribed.Opened;

        await Task.WhenAll(stream.PublishAsync(MoreThanTheCache), other.PublishAsync(MoreThanTheCache));
        await stream.AssertHeardAsync(first, MoreThanTheCache);
        await other.AssertHeardAsync(neighbour, MoreThanTheCache);
        await other.DrainedAsync();
        busy.Open();
        await call;

        await stream.AssertHeardAsync(late, MoreThanTheCache);
        await stream.DrainedAsync();
    }

    [Theory]
    [InlineData(Way.Network, "events", false), InlineData(Way.OwnNode, "events", true)]
    [InlineData(Way.Network, "batched", true), InlineData(Way.OwnNode, "batched", false)]
    public async Task A_handler_that_outlasts_its_call_runs_once(Way way, string provider, bool isReentrant)
    {
        var (stream, name) = (new TestStream(hosts[way], provider), NewName());
        var (began, repeated) = (new Gate(), new Gate());
        ISubscriberGrain grain = isReentrant
            ? hosts.Grain<IReentrantSubscriber>(way, name)
            : hosts.Grain<IPlainSubscriber>(way, name);
        stream.Handlers.OnEvent[name] = _ => began.OpenAndWait(repeated);
        stream.Handlers.Calls[("DeliverBatch", name)] = async first =>
        {
            first.Invoke().Ignore();
            await began.Opened;
            stream.Handlers.Calls[("DeliverBatch", name)] = async second =>
            {
                var call = second.Invoke();
                await (isReentrant ? grain.SubscribeAsync(provider, NewName()) : Task.CompletedTask);
                repeated.Open();
                await call;
            };
            throw new TimeoutException();
        };
        await grain.SubscribeAsync(provider, stream.Key);

        await stream.PublishAsync("1", "2");

        await stream.AssertHeardAsync(name, "1", "2");
    }

    [Theory, InlineData(Way.Network, "events"), InlineData(Way.OwnNode, "batched")]
    public async Task After_an_exception_only_unfinished_events_come_again(Way way, string provider)
    {
        var (stream, failed) = (new TestStream(hosts[way], provider), new ConcurrentDictionary<string, bool>());
        var single = await stream.SubscribeAsync(each => FailOnce(each is "b" or "d" ? $"{each}" : null));
        var whole = NewName();
        stream.Handlers.OnEvent[whole] = _ => FailOnce(whole);
        await stream.Grain(whole).SubscribeAsync(provider, stream.Key, takesBatches: true);

        await stream.Events.OnNextBatchAsync(new object[] { "a", "b", "c" });
        await stream.AssertHeardAsync(whole, "a+b+c");
        await stream.PublishAsync("between", "d", "e");

        await stream.AssertHeardAsync(single, "a", "b", "c", "between", "d", "e");

        Task FailOnce(string? what) =>
            what is not null && failed.TryAdd(what, true) ? throw new InvalidOperationException() : Task.CompletedTask;
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_grain_whose_handler_calls_a_client_that_has_gone_stays_subscribed(Way way)
    {
        var (stream, attempts) = (new TestStream(hosts[way]), 0);
        var gone = (Exception)
            Activator.CreateInstance(
                typeof(ClientNotAvailableException),
                BindingFlags.Instance | BindingFlags.NonPublic,
                binder: null,
                ["an observer has gone"],
                CultureInfo.InvariantCulture
            )!;
        var subscriber = await stream.SubscribeAsync(_ =>
            Interlocked.Increment(ref attempts) == 1 ? Task.FromException(gone) : Task.CompletedTask
        );

        await stream.PublishAsync("1", "2");
        await stream.DrainedAsync();

        Assert.Equal(3, attempts);
        await stream.AssertHeardAsync(subscriber, "1", "2");
    }

    [Fact]
    public async Task A_batch_that_goes_back_behind_the_last_delivery_comes_whole()
    {
        var (stream, last) = (new TestStream(hosts[Way.OwnNode]), default(EventBatch));
        var name = await stream.SubscribeAsync();
        stream.Handlers.Calls[("DeliverBatch", name)] = call =>
        {
            last = (EventBatch)call.Request.GetArgument(2)!;
            return call.Invoke();
        };
        await stream.PublishAsync("2");
        await stream.AssertHeardAsync(name, "2");

        // So does the first call after a queue has moved, with a BatchContainerBatchSize.
        stream.Handlers.Calls[("DeliverBatch", name)] = call =>
        {
            var earlier = last! with { Key = "earlier", Stored = last!.Stored with { Events = ["1"] } };
            var next = (EventBatch)call.Request.GetArgument(2)!;
            call.Request.SetArgument(2, new BatchContainerBatch([earlier, last, next]));
            return call.Invoke();
        };
        await stream.PublishAsync("3", "4");

        await stream.AssertHeardAsync(name, "1", "2", "3");
    }

    [Theory, InlineData(Way.Network, "events"), InlineData(Way.OwnNode, "batched")]
    public async Task Each_delivery_has_its_own_objects(Way way, string provider)
    {
        var (stream, seen) = (new TestStream(hosts[way], provider), new ConcurrentQueue<string>());
        for (var count = 0; count < 3; count++)
            await stream.SubscribeAsync(each =>
            {
                foreach (var note in new[] { (Note)each, (Note)RequestContext.Get("note")! })
                {
                    seen.Enqueue(note.Text);
                    note.Text = "changed";
                }

                return seen.Count <= 6 ? throw new InvalidOperationException() : Task.CompletedTask;
            });

        RequestContext.Set("note", new Note());
        await stream.PublishAsync(new Note());
        await stream.DrainedAsync();

        Assert.InRange(seen.Count, 8, int.MaxValue);
        Assert.All(seen, text => Assert.Equal("new", text));
    }

    [LongTheory, InlineData(Way.OwnNode, true), InlineData(Way.Network, false), InlineData(Way.OwnNode, false)]
    public Task A_subscriber_may_also_be_broken_on_the_own_node_or_in_its_activation(Way way, bool activates) =>
        A_broken_subscriber_delays_nobody_else_is_named_and_loses_nothing(way, activates);

    [Theory, InlineData(Way.Network, true)]
    public async Task A_broken_subscriber_delays_nobody_else_is_named_and_loses_nothing(Way way, bool activates)
    {
        var (stream, isBroken) = (new TestStream(hosts[way]), true);
        var other = stream.Neighbour();
        var broken = await stream.SubscribeAsync(_ =>
            Volatile.Read(ref isBroken) ? throw new InvalidOperationException("a bug") : Task.CompletedTask
        );
        var (sound, neighbour) = (await stream.SubscribeAsync(), await other.SubscribeAsync());
        if (!activates)
        {
            stream.Handlers.FailsToActivate[broken] = true;
            await stream.Grain(broken).DeactivateAsync();
        }

        await stream.PublishAsync(MoreThanTheCache);
        await other.PublishAsync(MoreThanTheCache);

        await stream.AssertHeardAsync(sound, MoreThanTheCache);
        await other.AssertHeardAsync(neighbour, MoreThanTheCache);
        await other.DrainedAsync();
        await hosts[way]
            .GetRequiredService<Logged>()
            .AwaitAsync(9711, stream.Key, broken, activates ? "a bug" : "no activation");
        Assert.InRange(Gauge(way, "graindb.streams.waiting", stream), MoreThanTheCache.Length, double.MaxValue);
        Assert.InRange(Gauge(way, "graindb.streams.oldest_event.age", stream), 0.1, Hanging.Limit.TotalSeconds);

        Volatile.Write(ref isBroken, false);
        stream.Handlers.FailsToActivate.TryRemove(broken, out _);
        await stream.AssertHeardAsync(broken, MoreThanTheCache);
        await stream.DrainedAsync();
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task The_events_of_a_stream_without_subscribers_go_also_when_a_broken_one_has_left(Way way)
    {
        var (stream, failed) = (new TestStream(hosts[way]), new Gate());
        await stream.PublishAsync("for nobody");
        await stream.DrainedAsync();

        var broken = await stream.SubscribeAsync(_ =>
        {
            failed.Open();
            throw new InvalidOperationException();
        });
        await stream.PublishAsync(MoreThanTheCache);
        await failed.Opened;
        await stream.Grain(broken).UnsubscribeAsync();

        await stream.DrainedAsync();
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task An_event_of_an_unknown_type_stops_only_its_stream_until_its_row_is_deleted(Way way)
    {
        var (stream, rows) = (new TestStream(hosts[way]), TestStreams.RowsOf(hosts[way], "events"));
        var other = stream.Neighbour();
        var (subscriber, neighbour) = (await stream.SubscribeAsync(), await other.SubscribeAsync());
        var row = await rows.EncodeAsync(stream.Events.StreamId, [new Note()], null);
        var bytes = row.Value!.Value.Bytes.ToArray();
        bytes[bytes.AsSpan().IndexOf("Tests.Note"u8)] = (byte)'X';
        await rows.Table.CommitAsync([row with { Value = bytes }], Token);

        await stream.PublishAsync("after");
        await other.PublishAsync("beside");

        await other.AssertHeardAsync(neighbour, "beside");
        await hosts[way].GetRequiredService<Logged>().AwaitAsync(9710, stream.Key, row.Key);
        Assert.Equal(0, hosts[way].GetRequiredService<Heard>()[subscriber].Reader.Count);
        await rows.Table.DeleteAsync([row.Key], Token);
        await stream.AssertHeardAsync(subscriber, "after");
    }

    private double Gauge(Way way, string name, TestStream stream)
    {
        var (meters, found) = (hosts[way].GetRequiredService<IMeterFactory>(), new List<double>());
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name == name && instrument.Meter.Scope == meters)
                self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>(
            (_, value, tags, _) =>
            {
                if (
                    tags[0].Value is "events"
                    && TestStreams.QueueOf("events", stream.Key).GetNumericId().Equals(tags[1].Value)
                )
                    found.Add(value);
            }
        );
        listener.Start();
        listener.RecordObservableInstruments();
        return Assert.Single(found);
    }
}
