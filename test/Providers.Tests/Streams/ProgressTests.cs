using GrainDb.Providers.Batches;
using GrainDb.Providers.Queues;
using GrainDb.Providers.Rows;
using GrainDb.Providers.Subscribers;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using static Orleans.Providers.Streams.Common.PersistentStreamProviderCommand;

namespace GrainDb.Providers.Tests.Streams;

/// <summary>While rows wait for one subscriber, the next holder of their queue repeats none to the others.</summary>
public sealed class ProgressTests(Hosts hosts)
{
    private static readonly string[] Events = TestStream.Numbers(40);

    private readonly StreamSilos _silos = new(hosts);

    [Theory, InlineData(Way.Network, true), InlineData(Way.OwnNode, false), OnlyInCi]
    public async Task After_two_restarts_each_subscriber_continues_where_it_was(Way way, bool parks)
    {
        var (key, away, halfway, sound, late) = (NewName(), NewName(), NewName(), NewName(), NewName());
        await using (var first = await _silos.StartAsync(way, Times))
        {
            var early = new TestStream(first.Services, key: key);
            await early.SubscribeAsync(_ => throw new InvalidOperationException(), away);
            await early.SubscribeAsync(FailsAt("21"), halfway);
            await early.SubscribeAsync(name: sound);
            await early.PublishAsync(Events);
            await early.AssertHeardAsync(sound, Events);
            await early.AssertHeardAsync(halfway, Events[..20]);
            await early.SubscribeAsync(name: late);
            await UntilAsync(async () =>
                !parks || (await early.RowsAsync()).Count(IsParked) >= Events.Length - TestStreams.CacheSize
            );
        }

        await using (var second = await _silos.StartAsync(way, Times, Failing((away, "1"), (halfway, "31"))))
        {
            var between = new TestStream(second.Services, key: key);
            await between.PublishAsync("second");
            await between.AssertHeardAsync(sound, "second");
            await between.AssertHeardAsync(late, "second");
            await between.AssertHeardAsync(halfway, Events[20..30]);
        }

        await using var third = await _silos.StartAsync(way, times => Times(times) with { Progress = times.Sweep });
        var stream = new TestStream(third.Services, key: key);
        await stream.PublishAsync("third");
        await stream.AssertHeardAsync(sound, "third");
        await stream.AssertHeardAsync(late, "third");
        await stream.AssertHeardAsync(halfway, [.. Events[30..], "second", "third"]);
        await stream.AssertHeardAsync(away, [.. Events, "second", "third"]);
        await stream.DrainedAsync();
        await UntilAsync(async () => await stream.ProgressAsync() is null);

        QueueTimes Times(QueueTimes times) => Orderly(times) with { Parking = parks ? TimeSpan.Zero : times.Parking };

        static bool IsParked(Row row) => row.Key.Contains("/parked/", StringComparison.Ordinal);
    }

    [Theory, InlineData("namespace:notes"), InlineData("*"), InlineData("unknown:pattern"), InlineData(null), OnlyInCi]
    public async Task Nothing_is_repeated_while_rows_wait_for_a_retired_class_or_an_idle_subscription(string? pattern)
    {
        await using var silo = await _silos.StartAsync(Way.OwnNode, Orderly);
        var stream = new TestStream(silo.Services);
        await (pattern is null ? stream.SubscribeWithoutAnswerAsync() : RetireAsync(silo, pattern));
        var sound = await stream.SubscribeAsync();
        await stream.PublishAsync(Events);
        await stream.AssertHeardAsync(sound, Events);

        await StreamSilos.CommandAsync(silo, StopAgents);
        await stream.PublishAsync("meanwhile");
        await StreamSilos.CommandAsync(silo, StartAgents);

        await stream.AssertHeardAsync(sound, "meanwhile");
        Assert.Equal(Events.Length + 1, (await stream.RowsAsync()).Count);
    }

    [Fact, OnlyInCi]
    public async Task The_progress_of_many_streams_is_written_again_only_where_it_has_changed()
    {
        await using var silo = await _silos.StartAsync(Way.OwnNode, Orderly);
        var (stream, rows) = (new TestStream(silo.Services), TestStreams.RowsOf(silo.Services, "events"));
        var prefix = rows.Keys.ProgressOf(TestStreams.QueueOf("events", stream.Key));
        await RetireAsync(silo, "*");
        var sound = await stream.SubscribeAsync();
        await Task.WhenAll(Enumerable.Range(0, 300).Select(_ => stream.Neighbour().PublishAsync("waits")));

        var before = await MoveAfterAsync("1");
        var after = await MoveAfterAsync("2");

        Assert.Equal(301, before.Count);
        Assert.Equal([stream.ProgressKey], after.Except(before).Select(row => row.Key));

        async Task<List<(string Key, string Version)>> MoveAfterAsync(string item)
        {
            await stream.PublishAsync(item);
            await stream.AssertHeardAsync(sound, item);
            await StreamSilos.CommandAsync(silo, StopAgents);
            var stored = await rows.Table.ListAsync(prefix, Token);
            await StreamSilos.CommandAsync(silo, StartAgents);
            return stored.ConvertAll(row => (row.Key, row.Version));
        }
    }

    [Fact, OnlyInCi]
    public async Task A_silo_that_joins_waits_for_the_progress_of_its_queues()
    {
        await using var first = await _silos.StartAsync(Way.Network, Orderly);
        await RetireAsync(first, "namespace:mails");
        var streams = TestStream.Numbers(32).Select(key => new TestStream(first.Services, key: key, space: "mails"));
        foreach (var stream in streams)
            await stream.PublishAsync("1", "2");
        foreach (var stream in streams)
            await stream.AssertHeardAsync(stream.Key, "1", "2");

        await using var second = await JoinAsync();
        var (rows, address) = (
            TestStreams.RowsOf(first.Services, "events"),
            second.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress.ToParsableString()
        );
        await UntilAsync(async () =>
            (await rows.Table.ListAsync(rows.Keys.Claims, Token)).Exists(claim =>
                claim.Value.Text.Contains(address, StringComparison.Ordinal)
            )
        );

        foreach (var stream in streams)
            await stream.PublishAsync("3");
        foreach (var stream in streams)
            await stream.AssertHeardAsync(stream.Key, "3");

        // Orleans' ring can leave a silo without a queue.
        async Task<RunningHost> JoinAsync()
        {
            var silo = await _silos.StartAsync(Way.Network, Orderly);
            if (await StreamSilos.CommandAsync(silo, GetNumberRunningAgents) is > 0)
                return silo;
            await silo.DisposeAsync();
            return await JoinAsync();
        }
    }

    [Fact, OnlyInCi]
    public async Task A_holder_that_cannot_say_farewell_has_stored_the_progress_before()
    {
        await using var silo = await _silos.StartAsync(Way.OwnNode, times =>
            times with
            {
                Progress = times.Sweep,
                ClaimRenewal = times.Retry,
            }
        );
        var (stream, rows) = (new TestStream(silo.Services), TestStreams.RowsOf(silo.Services, "events"));
        await RetireAsync(silo, "*");
        var sound = await stream.SubscribeAsync();
        await stream.PublishAsync(Events);
        await stream.AssertHeardAsync(sound, Events);
        await UntilAsync(async () => await stream.ProgressAsync() is { Addressed.Count: 40, Behind.Count: 1 });

        using var read = new Measured(silo.Services, "graindb.streams.read");
        var cluster = silo.Services.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId;
        var claim = rows.Keys.ClaimOf(TestStreams.QueueOf("events", stream.Key));
        await rows.Table.CommitAsync([rows.Table.Put(claim, $$"""{"cluster":"{{cluster}}"}""")], Token);
        await UntilAsync(() => Task.FromResult(read.Sum >= Events.Length));
        await stream.PublishAsync("last");

        await stream.AssertHeardAsync(sound, "last");
    }

    [Theory, InlineData(true), InlineData(false), OnlyInCi]
    public async Task Progress_that_is_damaged_or_lacks_its_row_repeats_events_and_loses_none(bool isDamaged)
    {
        await using var silo = await _silos.StartAsync(Way.OwnNode, Orderly);
        var (stream, table) = (new TestStream(silo.Services), TestStreams.RowsOf(silo.Services, "events").Table);
        await RetireAsync(silo, "*");
        var sound = await stream.SubscribeAsync();
        await stream.PublishAsync("1", "2", "3");
        await stream.AssertHeardAsync(sound, "1", "2", "3");
        await StreamSilos.CommandAsync(silo, StopAgents);

        var last = (await stream.RowsAsync()).MaxBy(row => row.Version, StringComparer.Ordinal)!;
        await table.CommitAsync([isDamaged ? table.Put(stream.ProgressKey, "{}") : table.Delete(last.Key)], Token);
        await StreamSilos.CommandAsync(silo, StartAgents);

        await stream.AssertHeardAsync(sound, "1", "2");
    }

    /// <summary>Each letter is a row. The subscriber that is behind had passed b, and all others d.</summary>
    [Theory]
    [InlineData("abcde", "cde", "e")]
    [InlineData("bcde", "cde", "e"), InlineData("cde", "cde", "e"), InlineData("e", "e", "e")]
    [InlineData("abde", "de", "e"), InlineData("acde", "acde", "e"), InlineData("abce", "ce", "abce")]
    [InlineData("aXbcde", "aXbcde", "aXbcde"), InlineData("abXcde", "Xcde", "abXcde")]
    public void A_mark_counts_only_if_its_row_exists_and_no_row_has_appeared_before_it(
        string rows,
        string owedToBehind,
        string owedToOthers
    )
    {
        const long Start = 7;
        Subscriber behind = Subscriber.Of(GrainType.Create("behind")),
            other = Subscriber.Of(GrainType.Create("other"));
        var stored = new StoredProgress(
            new(MarkOf('d', 0).Name!, Count: 4),
            [new(behind.Id, "behind", new(MarkOf('b', 0).Name!, Count: 2))],
            []
        );

        var resumed = new ResumedProgress(stored, Start, rows.Select(MarkOf));

        Assert.Equal((owedToBehind, owedToOthers), (OwedTo(behind), OwedTo(other)));

        string OwedTo(Subscriber subscriber) => rows[(int)(resumed.PassedBy(subscriber).Position - Start)..];

        static RowMark MarkOf(char row, int index) => new(Start + index + 1, $"queue/{row}", row);
    }

    /// <summary>Only a stop stores progress.</summary>
    private static QueueTimes Orderly(QueueTimes times) => times with { Progress = Hanging.Limit };

    private static Func<object, Task> FailsAt(string item) =>
        each => item.Equals(each) ? throw new InvalidOperationException() : Task.CompletedTask;

    private static Action<ISiloBuilder> Failing(params (string Subscriber, string Item)[] failures)
    {
        var handlers = new Handlers();
        foreach (var (subscriber, item) in failures)
            handlers.OnEvent[subscriber] = FailsAt(item);
        return silo => silo.Services.AddSingleton(handlers);
    }

    /// <summary>Writes the row that a class of an earlier release of the application has left.</summary>
    private static async Task RetireAsync(RunningHost silo, string pattern)
    {
        var rows = TestStreams.RowsOf(silo.Services, "events");
        var value = $$"""{"type":"retired","patterns":["{{pattern}}"]}""";
        await rows.Table.CommitAsync([rows.Table.Put($"{rows.Keys.Implicit}retired", value)], Token);
    }
}
