using GrainDb.Providers.Tests.Streams;
using static GrainDb.Providers.Tests.Events.EventSilos;

namespace GrainDb.Providers.Tests.Events;

[Collection(Collection)]
public sealed class LogMigrationTests(EventSilos silos)
{
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode), OnlyInCi]
    public async Task A_log_of_LogStorage_is_copied_whole_and_once(Way way)
    {
        var ledger = silos.NewLedger(way);
        var texts = TestStream.Numbers(1100);
        await silos.OnLogStorage(ledger).AddAsync(texts);
        silos.Database(way).Next.Enqueue(send => send());
        silos.Database(way).Next.Enqueue(_ => throw FaultyBackend.Forbidden);
        await Assert.ThrowsAsync<GrainDbStorageException>(ledger.ReadAsync);
        Assert.Empty(await silos.ListAsync(ledger, "head"));

        silos.Database(way).LoseAnswer();
        await ledger.AddAsync("new");
        await ledger.AssertHasAsync([.. texts, "new"]);

        await ledger.ClearAsync();
        await ledger.AssertHasAsync();
        await silos.OnLogStorage(ledger).AssertHasAsync(texts);
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_slow_copy_overwrites_nothing(Way way)
    {
        var ledger = silos.NewLedger(way);
        var rival = silos.Rival(way, ledger);
        await silos.OnLogStorage(ledger).AddAsync("old");
        silos
            .Database(way)
            .Next.Enqueue(async send =>
            {
                await Task.Run(rival.ClearAsync);
                await Task.Run(() => rival.AddAsync("new"));
                return await send();
            });

        await ledger.AssertHasAsync("new");
    }
}
