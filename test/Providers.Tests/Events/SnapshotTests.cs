using GrainDb.Client;
using GrainDb.Providers.Tests.Streams;
using static GrainDb.Providers.Tests.Events.EventSilos;

namespace GrainDb.Providers.Tests.Events;

[Collection(Collection)]
public sealed class SnapshotTests(EventSilos silos)
{
    private static readonly string[] Enough = TestStream.Numbers(SnapshotEvery);

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task An_activation_applies_only_the_events_after_a_sound_snapshot(Way way)
    {
        var ledger = silos.NewLedger(way);
        await ledger.AddAsync(Enough);
        await ledger.AddAsync("later");
        await AssertAppliesAsync(1);

        var sound = Assert.Single(await silos.ListAsync(ledger, "snapshot")).Value;
        Blob[] doubtful =
        [
            sound with
            {
                Bytes = "{broken"u8.ToArray(),
            },
            Changed("append=", "append=0"),
            Changed("events=", "events=9"),
            Changed("version=0", "version=1"),
            Changed("shape=", "shape=0"),
            Changed("shape=", "none="),
            Changed("code=", "code=0"),
            sound.Text,
        ];
        foreach (var snapshot in doubtful)
        {
            await silos.Rows.PutAsync(KeyOf(ledger, "snapshot"), snapshot, cancellationToken: Token);
            await AssertAppliesAsync(SnapshotEvery + 1);
            await AssertAppliesAsync(0);
        }

        await silos.LoggedAsync(way, 9723, ledger);

        Blob Changed(string from, string to) =>
            sound with
            {
                MediaType = sound.MediaType.Replace(from, to, StringComparison.Ordinal),
            };

        async Task AssertAppliesAsync(int events)
        {
            var view = await ledger.ReadAnewAsync();
            Assert.Equal([.. Enough, "later"], view.Texts);
            Assert.Equal(events, view.Applied);
        }
    }

    [Theory, OnlyInCi]
    [InlineData(Way.Network, "secret", 0, "does not restore LedgerState.Secrets")]
    [InlineData(Way.OwnNode, "poison", 0, "has thrown")]
    [InlineData(Way.Network, "large", 600_000, "snapshot of 1200")]
    [InlineData(Way.OwnNode, "large", 600_000, "snapshot of 1200")]
    public async Task A_snapshot_that_would_be_wrong_or_too_large_is_skipped(Way way, string text, int size, string why)
    {
        var ledger = silos.NewLedger(way);
        await ledger.AddAsync([text.PadRight(size), text.PadRight(size), .. Enough]);
        var before = await ledger.ReadAsync();

        Assert.Equivalent(before, await ledger.ReadAnewAsync(), strict: true);
        await ledger.AddAsync("it goes on");
        Assert.Empty(await silos.ListAsync(ledger, "snapshot"));
        await silos.LoggedAsync(way, 9722, ledger, why);
    }

    [LongTheory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_grain_with_100_000_events_uses_as_few_rows_as_one_with_ten(Way way)
    {
        var ledger = silos.NewLedger(way);
        await ledger.AddAsync(Enough);
        var withTen = await RowsOfActivationAndAppendAsync();

        // The most that one call can raise over HTTP, and then more than one transaction takes.
        await ledger.AddAsync(TestStream.Numbers(7279));
        Assert.Equal(100_000, await ledger.AddSinglyAsync(TestStream.Numbers(100_000 - 7290)));

        Assert.Equal(withTen, await RowsOfActivationAndAppendAsync());
        Assert.Equal((await ledger.ReadAsync()).Texts, await ledger.ListAsync(0, 100_001));

        async Task<int> RowsOfActivationAndAppendAsync()
        {
            await ledger.ReadAnewAsync();
            var before = silos.Database(way).RowsUsed;
            Assert.Equal(0, (await ledger.ReadAnewAsync()).Applied);
            await ledger.AddAsync("one more");
            return silos.Database(way).RowsUsed - before;
        }
    }
}
