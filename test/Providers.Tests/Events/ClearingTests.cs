using GrainDb.Providers.Tests.Streams;
using Orleans.Storage;
using static GrainDb.Providers.Tests.Events.EventSilos;

namespace GrainDb.Providers.Tests.Events;

[Collection(Collection)]
public sealed class ClearingTests(EventSilos silos)
{
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_clearing_leaves_only_the_head_also_if_its_answer_is_lost(Way way)
    {
        var ledger = silos.NewLedger(way);
        await ledger.AddAsync(TestStream.Numbers(600));
        silos.Database(way).LoseAnswer();

        Assert.False(await ledger.TryAddAndClearAsync("dropped"));

        Assert.Equal("0", Assert.Single(await silos.ListAsync(ledger)).Value.Text);
        await ledger.AddAsync("new");
        await ledger.AssertHasAsync("new");
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task The_next_activation_completes_a_clearing(Way way)
    {
        var ledger = silos.NewLedger(way);
        await ledger.AddAsync("a", "b");
        silos.Database(way).Next.Enqueue(send => send());
        silos.Database(way).Next.Enqueue(_ => throw FaultyBackend.Forbidden);
        silos.Database(way).Next.Enqueue(_ => throw FaultyBackend.Forbidden);
        var failure = await Assert.ThrowsAsync<GrainDbStorageException>(ledger.ClearAsync);

        Assert.Equal(Client.Outcome.Unknown, failure.Outcome);
        await ledger.AssertHasAsync();
        Assert.Single(await silos.ListAsync(ledger));
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task An_event_that_a_clearing_drops_is_not_confirmed(Way way)
    {
        var ledger = silos.NewLedger(way);
        await ledger.AddAsync("a");
        var adding = Task.CompletedTask;
        silos
            .Database(way)
            .Next.Enqueue(async send =>
            {
                adding = Task.Run(() => ledger.AddAsync("late"));
                await Task.Run(() => UntilAsync(ledger.HasUnconfirmedAsync));
                return await send();
            });

        await ledger.ClearAsync();

        await Assert.ThrowsAsync<InconsistentStateException>(() => adding);
        await ledger.AssertHasAsync();
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_clearing_that_has_happened_is_not_reported_as_refused(Way way)
    {
        var ledger = silos.NewLedger(way);
        await ledger.AddAsync("a", "b");
        silos.Database(way).Next.Enqueue(send => send());
        silos
            .Database(way)
            .Next.Enqueue(async _ =>
            {
                await Task.Run(() => silos.Rival(way, ledger).AddAsync("new"));
                throw FaultyBackend.Forbidden;
            });

        var failure = await Assert.ThrowsAsync<GrainDbStorageException>(ledger.ClearAsync);

        Assert.Equal(Client.Outcome.Unknown, failure.Outcome);
        await ledger.AssertHasAsync("new");
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_slow_clearing_deletes_no_new_event(Way way)
    {
        var ledger = silos.NewLedger(way);
        await ledger.AddAsync("a", "b");
        silos.Database(way).Next.Enqueue(send => send());
        silos
            .Database(way)
            .Next.Enqueue(async send =>
            {
                await Task.Run(() => silos.Rival(way, ledger).AddAsync("new"));
                return await send();
            });

        await ledger.ClearAsync();

        await ledger.AssertHasAsync("new");
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task An_activation_notices_that_other_events_have_taken_its_numbers(Way way)
    {
        var ledger = silos.NewLedger(way);
        var rival = silos.Rival(way, ledger);
        await ledger.AddAsync("old");
        await rival.ClearAsync();
        await rival.AddAsync("new");

        await Assert.ThrowsAsync<InconsistentStateException>(() => ledger.TryAddAsync("on the old one"));
        await ledger.AssertHasAsync("new");

        await rival.AddAsync("unseen");
        await Assert.ThrowsAsync<InconsistentStateException>(ledger.ClearAsync);
        await ledger.AssertHasAsync("new", "unseen");

        await rival.ClearAsync();
        await rival.AddAsync("x", "y");
        await Assert.ThrowsAsync<InconsistentStateException>(() => ledger.ListAsync(0, 1));
    }
}
