using GrainDb.Providers.Reminders;
using GrainDb.Silo.Tests.Servers;
using Xunit;

namespace GrainDb.Providers.Tests;

public sealed class MigrationTests(Hosts hosts)
{
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_state_is_copied_once_and_does_not_return_after_a_clear(Way way)
    {
        var old = Slot.In(hosts[way], "old");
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

    [LongFact]
    public async Task An_application_moves_from_the_AdoNet_provider()
    {
        var service = $"Orleans:ServiceId={NewName()}";
        var keys = Enumerable.Range(0, 200).Select(number => $"note {number}").ToList();
        await using (var postgres = await PostgresServer.StartAsync())
        {
            var connection = $"{postgres.Connection};Maximum Pool Size=20";
            await AdoNetTables.CreateAsync(connection);
            await using (
                var before = await RunningHost.StartAsync(
                    Build(silo => AddAdoNet(silo.UseGrainDbClustering(hosts.Connection), "Default"), service)
                )
            )
            {
                foreach (var key in keys)
                {
                    await before.Grains.GetGrain<INoteGrain>(key).WriteAsync(key);
                    await before
                        .Grains.GetGrain<INoteGrain>(key)
                        .RemindAsync(TimeSpan.FromSeconds(key == keys[1] ? 1 : 3600));
                }
            }

            await using var during = await RunningHost.StartAsync(
                Build(
                    silo =>
                        AddAdoNet(silo, "old")
                            .UseGrainDbProviders(hosts.Connection)
                            .AddGrainDbGrainStorageAsDefault(options => options.MigrateFrom = "old")
                            .UseGrainDbReminderService(options => options.Migrate = true),
                    service
                )
            );
            await during.Grains.GetGrain<INoteGrain>(keys[0]).WriteAsync("changed");
            Assert.Equal(
                keys.Count,
                await during
                    .Services.GetRequiredService<IGrainStateMigration>()
                    .CopyAsync<Note>(
                        keys.Append("none").Select(key => during.Grains.GetGrain<INoteGrain>(key).GetGrainId()),
                        "note",
                        Token
                    )
            );

            ISiloBuilder AddAdoNet(ISiloBuilder silo, string name) =>
                silo.AddAdoNetGrainStorage(name, options =>
                        (options.Invariant, options.ConnectionString) = ("Npgsql", connection)
                    )
                    .UseAdoNetReminderService(options =>
                        (options.Invariant, options.ConnectionString) = ("Npgsql", connection)
                    );
        }

        await using var after = await RunningHost.StartAsync(
            Build(silo => silo.UseGrainDbProviders(hosts.Connection), service)
        );
        Assert.Equal(["wake"], await after.Services.GetRequiredService<Heard>().TakeAsync(keys[1], 1));
        foreach (var key in keys)
        {
            Assert.Equal(key == keys[0] ? "changed" : key, await after.Grains.GetGrain<INoteGrain>(key).ReadAsync());
            Assert.True(await after.Grains.GetGrain<INoteGrain>(key).ForgetAsync());
        }
    }
}
