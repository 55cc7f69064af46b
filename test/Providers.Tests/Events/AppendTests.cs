using GrainDb.Client;
using GrainDb.Providers.Tests.Streams;
using static GrainDb.Providers.Tests.Events.EventSilos;

namespace GrainDb.Providers.Tests.Events;

[Collection(Collection)]
public sealed class AppendTests(EventSilos silos)
{
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Events_are_rows_that_a_projection_scans_and_then_watches(Way way)
    {
        var ledger = silos.NewLedger(way);
        await ledger.AddAsync("a", "ü");
        var scan = silos.Rows.ScanAsync(KeyRange.Prefix(KeyOf(ledger, "")));
        var rows = await scan.ToListAsync(Token);
        await ledger.AddAndLeaveAsync("unconfirmed");

        Assert.Equal(
            [KeyOf(ledger, "e/0000000001"), KeyOf(ledger, "e/0000000002"), KeyOf(ledger, "head")],
            rows.Select(row => row.Key.ToString())
        );
        Assert.Matches("^application/json; append=[0-9a-f]{32}$", rows[0].Value.MediaType);
        Assert.Equal("2", rows[2].Value.Text);
        var next = await silos.Rows.WatchAsync(KeyOf(ledger, "e/"), scan.ReadTimestamp, Token).FirstAsync(Token);
        Assert.Contains("unconfirmed", next.Value.Text, StringComparison.Ordinal);
        await ledger.AssertHasAsync("a", "ü", "unconfirmed");
        Assert.Equal(["ü"], await ledger.ListAsync(1, 2));
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode), OnlyInCi]
    public async Task A_long_queue_is_confirmed_whole_and_divided_only_between_calls(Way way)
    {
        var ledger = silos.NewLedger(way);
        var texts = TestStream.Numbers(1700);

        Assert.Equal(1700, await ledger.AddGroupsAsync([texts[..1], [], texts[1..600], texts[600..]]));

        var commits = (await silos.ListAsync(ledger, "e/")).CountBy(row => row.Version);
        Assert.Equal([600, 1100], commits.Select(commit => commit.Value));
        await ledger.AssertHasAsync(texts);
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Two_activations_store_each_event_once(Way way)
    {
        var ledger = silos.NewLedger(way);
        var rival = silos.Rival(way, ledger);
        await ledger.ReadAsync();
        await rival.AddAsync("first");
        Assert.False(await ledger.TryAddAsync("stale"));
        Assert.True(await ledger.TryAddAsync("second"));

        var expected = new string[42];
        (expected[0], expected[1]) = ("first", "second");
        await Task.WhenAll(AddAsync(ledger, "mine"), AddAsync(rival, "theirs"));

        await ledger.AssertHasAsync(expected);
        await rival.AssertHasAsync(expected);

        async Task AddAsync(ILedger to, string name)
        {
            foreach (var number in TestStream.Numbers(20))
                expected[await to.AddAsync(name + number) - 1] = name + number;
        }
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task An_append_whose_answer_is_lost_is_stored_once(Way way)
    {
        var ledger = silos.NewLedger(way);
        silos.Database(way).LoseAnswer();
        await ledger.AddAsync("a", "b");
        silos.Database(way).LoseAnswer(() => silos.Rival(way, ledger).AddAsync("theirs"));
        Assert.True(await ledger.TryAddAsync("c"));
        await ledger.AddAsync("d");

        Assert.Equal(2, (await ledger.ReadAsync()).Issues);
        await ledger.AssertHasAsync("a", "b", "c", "theirs", "d");
        await silos.LoggedAsync(way, 9720, ledger);
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task An_append_that_a_rival_overtakes_is_stored_once_though_its_first_attempt_comes_late(Way way)
    {
        var ledger = silos.NewLedger(way);
        Func<Task<string?>>? late = null;
        silos
            .Database(way)
            .Next.Enqueue(async send =>
            {
                late = send;
                await Task.Run(() => silos.Rival(way, ledger).AddAsync("same"));
                throw FaultyBackend.NoAnswer;
            });

        await ledger.AddAsync("same");

        await ledger.AssertHasAsync("same", "same");
        await ledger.ClearAsync();
        Assert.Null(await late!());
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_refusal_after_a_lost_answer_is_an_unknown_outcome(Way way)
    {
        var ledger = silos.NewLedger(way);
        silos.Database(way).LoseAnswer();
        silos.Database(way).Next.Enqueue(_ => throw FaultyBackend.Forbidden);

        var failure = await Assert.ThrowsAsync<GrainDbStorageException>(() => ledger.AddAsync("a"));

        Assert.Equal(("forbidden", Outcome.Unknown), (failure.Code, failure.Outcome));
        await ledger.AssertHasAsync("a");
    }

    [LongFact]
    public async Task Events_that_no_node_reads_to_their_end_are_refused_and_the_grain_goes_on()
    {
        var ledger = silos.NewLedger(Way.Network);
        string[] events = [.. Enumerable.Range(0, 26).Select(number => $"{number}{new string('x', 1_000_000)}")];

        var failure = await Assert.ThrowsAsync<GrainDbStorageException>(() => ledger.AddAsync(events));

        Assert.Equal(("request_too_large", Outcome.NotApplied), (failure.Code, failure.Outcome));
        await ledger.AddAsync("after");
        await ledger.AssertHasAsync("after");
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode), OnlyInCi]
    public async Task An_event_above_the_limit_fails_with_grain_and_size_and_the_grain_goes_on(Way way)
    {
        var ledger = silos.NewLedger(way);
        var large = new string('x', 1_100_000);
        var tooMany = way == Way.Network ? 7280 : 10_000;
        await ledger.AddAsync("before");

        await ledger.AddAndLeaveAsync(large);
        await silos.LoggedAsync(way, 9721, ledger, "An event of 1100");
        await RefusedAsync(() => ledger.AddAsync("with it", large), "value_too_large", "the largest of 1100");
        await RefusedAsync(() => ledger.TryAddAsync(large), "value_too_large", "An event of 1100");
        await RefusedAsync(() => ledger.AddAsync(TestStream.Numbers(tooMany)), "txn_too_large", $"{tooMany} events");

        await ledger.AddAsync("after");
        await ledger.AssertHasAsync("before", "after");

        async Task RefusedAsync(Func<Task> call, string code, string size)
        {
            var failure = await Assert.ThrowsAsync<GrainDbStorageException>(call);
            Assert.Equal((code, Outcome.NotApplied), (failure.Code, failure.Outcome));
            Assert.Matches($"{ledger.GetGrainId()}.*{size}", failure.Message);
        }
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_missing_or_unreadable_row_fails_the_activation_until_it_is_back(Way way)
    {
        var ledger = silos.NewLedger(way);
        await ledger.AddAsync("a", "b", "c");
        foreach (var row in await silos.ListAsync(ledger))
        {
            await ledger.LeaveAsync();
            await silos.Rows.DeleteAsync(row.Key, Token);
            await FailsAsync($"{row.Key}' is missing");
            await silos.Rows.PutAsync(row.Key, "{broken", cancellationToken: Token);
            await FailsAsync($"{row.Key}': ");
            await silos.Rows.PutAsync(row.Key, row.Value, cancellationToken: Token);
            await ledger.AssertHasAsync("a", "b", "c");
        }

        async Task FailsAsync(string reason) =>
            Assert.Contains(
                reason,
                (await Assert.ThrowsAsync<OrleansException>(ledger.ReadAsync)).Message,
                StringComparison.Ordinal
            );
    }
}
