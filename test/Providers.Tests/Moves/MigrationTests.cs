using GrainDb.Providers.Reminders;
using Orleans.Storage;

namespace GrainDb.Providers.Tests.Moves;

public sealed class MigrationTests(Hosts hosts)
{
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_state_is_copied_once_and_does_not_return_after_a_clear(Way way)
    {
        var old = Slot.In(hosts[way], "old", hosts.Grain<INoteGrain>(way).GetGrainId());
        await old.WriteAsync("old");

        var readers = await Task.WhenAll(
            Enumerable.Range(0, 8).Select(_ => Slot.In(hosts[way], "new", old.Grain).ReadAnewAsync())
        );
        Assert.Equal(("old", true), Assert.Single(readers.DistinctBy(reader => reader.Held.ETag)).Seen);
        await readers[0].WriteAsync("changed");
        await readers[0].ClearAsync();

        Assert.Equal(
            0,
            await hosts[way]
                .GetRequiredKeyedService<IGrainStateMigration>("new")
                .CopyAsync<Note>([old.Grain], "note", Token)
        );
        await readers[0].AssertStoredAsync(null);
        await Slot.In(hosts[way], grain: old.Grain).AssertStoredAsync(null);
        await old.AssertStoredAsync("old");
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_slow_silo_does_not_bring_back_a_removed_reminder(Way way)
    {
        var (source, target) = (hosts.NewTable(way), hosts.NewTable(way));
        var entries = Enumerable.Range(0, 1100).Select(number => ReminderTests.Entry($"{number}")).ToList();
        await source.CommitAsync(entries.ConvertAll(new ReminderRows(source).Put), Token);
        using var overtaken = new ManualResetEventSlim();
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var slow = ReminderTests
            .Open(target, () =>
            {
                begun.SetResult();
                overtaken.Wait(Hanging.Limit, Token);
                return ReminderTests.Open(source);
            })
            .ReadRows(0, 0, Token);
        await begun.Task;

        var quick = ReminderTests.Open(target, () => ReminderTests.Open(source));
        var copy = await quick.ReadRow(entries[0].GrainId, "wake", Token);
        Assert.True(await quick.RemoveRow(copy!.GrainId, "wake", copy.ETag!, Token));
        overtaken.Set();

        Assert.Equal(entries.Count - 1, (await slow).Reminders.Count);
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_copy_that_would_differ_or_that_no_grain_would_find_is_refused(Way way)
    {
        var sound = new Money { Mails = false }.WithBalance(100);
        var copied = await OldAsync(sound);
        Assert.Equal(1, await CopyAsync("new", copied.GetGrainId()));
        Assert.Equal(sound, await copied.ReadAsync());

        var wallet = await OldAsync(new() { Note = 5 });
        var id = wallet.GetGrainId();
        var refusal = await Assert.ThrowsAsync<OrleansException>(() => CopyAsync("new", id));

        Assert.Matches($"{id}.*Money.Note.*GrainStorageSerializer", refusal.Message);
        Assert.Null(await wallet.ReadAsync());
        Assert.Equal(1, await CopyAsync("unchecked", id));

        await Assert.ThrowsAsync<ArgumentException>(() => CopyAsync("new", GrainId.Create("StringWallet", "a")));

        async Task<IStringWallet> OldAsync(Money money)
        {
            var old = hosts.Grain<IStringWallet>(way);
            await hosts[way]
                .GetRequiredKeyedService<IGrainStorage>("old")
                .WriteStateAsync("s", old.GetGrainId(), new GrainState<Money>(money), Token);
            return old;
        }

        Task<long> CopyAsync(string storage, GrainId id) =>
            hosts[way].GetRequiredKeyedService<IGrainStateMigration>(storage).CopyAsync<Money>([id], "s", Token);
    }
}
