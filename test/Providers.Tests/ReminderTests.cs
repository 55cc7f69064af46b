using GrainDb.Providers.Reminders;
using GrainDb.Providers.Rows;
using Microsoft.Extensions.Logging.Abstractions;

namespace GrainDb.Providers.Tests;

public sealed class ReminderTests(Hosts hosts)
{
    internal static GrainDbReminderTable Open(RowTable table, Func<IReminderTable>? old = null) =>
        new(table, old, NullLogger<GrainDbReminderTable>.Instance, Token);

    internal static ReminderEntry Entry(string key, string name = "wake") =>
        new()
        {
            GrainId = GrainId.Create("sleeper", key),
            ReminderName = name,
            StartAt = DateTime.UtcNow,
            Period = TimeSpan.FromDays(400),
        };

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Each_upsert_has_a_new_etag_and_only_the_last_one_removes(Way way)
    {
        var (table, entry) = (Open(hosts.NewTable(way)), Entry("a"));
        var stale = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => table.UpsertRow(entry, Token)));
        var last = (await table.UpsertRow(entry, Token))!;

        Assert.Distinct(stale.Append(last));
        Assert.False(await table.RemoveRow(entry.GrainId, "wake", stale[0]!, Token));
        Assert.False(await table.RemoveRow(entry.GrainId, "wake", "foreign", Token));
        Assert.False(await table.RemoveRow(entry.GrainId, "other", last, Token));
        Assert.True(await table.RemoveRow(entry.GrainId, "wake", last, Token));
        Assert.False(await table.RemoveRow(entry.GrainId, "wake", last, Token));
        Assert.Null(await table.ReadRow(entry.GrainId, "wake", Token));
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Names_and_keys_come_back_whole(Way way)
    {
        var table = Open(hosts.NewTable(way));
        foreach (var text in new[] { "a", "a/\\#?+ %41%u0041🙂", new string('/', 5000) })
        {
            var entry = Entry(text, text);
            entry.ETag = await table.UpsertRow(entry, Token);

            Assert.Equal(Fields(entry), Fields((await table.ReadRow(entry.GrainId, text, Token))!));
            Assert.Equal(Fields(entry), Fields(Assert.Single((await table.ReadRows(entry.GrainId, Token)).Reminders)));
        }

        static object Fields(ReminderEntry each) =>
            (each.GrainId, each.ReminderName, each.StartAt, each.StartAt.Kind, each.Period, each.ETag);
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_range_excludes_its_begin_includes_its_end_and_wraps(Way way)
    {
        var table = Open(hosts.NewTable(way));
        var entries = Enumerable.Range(0, 5).Select(number => Entry($"{number}")).ToList();
        await Task.WhenAll(entries.Select(entry => table.UpsertRow(entry, Token)));
        var hashes = entries.Select(entry => entry.GrainId.GetUniformHashCode()).Order().ToList();

        uint[] bounds = [0, hashes[1] - 1, hashes[1], hashes[3], hashes[3] + 1, uint.MaxValue];
        foreach (var (begin, end) in bounds.SelectMany(_ => bounds, ValueTuple.Create))
            Assert.Equal(
                hashes.Where(hash => begin < end ? hash > begin && hash <= end : hash > begin || hash <= end),
                (await table.ReadRows(begin, end, Token))
                    .Reminders.Select(entry => entry.GrainId.GetUniformHashCode())
                    .Order()
            );

        await table.TestOnlyClearTable(Token);
        Assert.Empty((await table.ReadRows(0, 0, Token)).Reminders);
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_silo_that_stops_still_reads_its_reminders(Way way)
    {
        var stopped = new CancellationToken(canceled: true);
        var table = new GrainDbReminderTable(
            hosts.NewTable(way),
            null,
            NullLogger<GrainDbReminderTable>.Instance,
            stopped
        );
        await table.UpsertRow(Entry("a"), Token);

        Assert.Single((await table.ReadRows(0, 0, Token)).Reminders);
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_reminder_fires(Way way)
    {
        var grain = hosts.Grain<INoteGrain>(way);
        await grain.RemindAsync(TimeSpan.FromMilliseconds(50));

        Assert.Equal(
            ["wake", "wake"],
            await hosts[way].GetRequiredService<Heard>().TakeAsync(grain.GetPrimaryKeyString(), 2)
        );
        Assert.True(await grain.ForgetAsync());
    }
}
