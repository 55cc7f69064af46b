using System.Text.Json;
using GrainDb.Client;
using Newtonsoft.Json.Converters;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>Times in the zone of this process. <see cref="TimeZoneTests"/> runs these in other zones.</summary>
public sealed class TimeTests(Hosts hosts)
{
    public const string ZoneVariable = "GRAINDB_TEST_ZONE";

    private static readonly DateTime Today = new(2027, 1, 3, 0, 0, 0, DateTimeKind.Local),
        FromForm = new(2027, 1, 3, 0, 0, 0, DateTimeKind.Unspecified);

    /// <summary>Without its file, .NET silently takes UTC for a zone.</summary>
    public static TheoryData<Form> Forms
    {
        get
        {
            Assert.Equal(
                Environment.GetEnvironmentVariable(ZoneVariable) ?? TimeZoneInfo.Local.Id,
                TimeZoneInfo.Local.Id
            );
            return [Form.Reflected, Form.Newtonsoft];
        }
    }

    [Theory, MemberData(nameof(Forms))]
    public async Task A_task_that_is_due_today_is_not_overdue(Form form)
    {
        await using var shelf = new Shelf<Chore>(hosts, form);
        await shelf.PutAsync(new Chore(FromForm), new Chore(Today));

        foreach (var day in (DateTime[])[Today, FromForm])
        {
            await shelf.CheckAsync(each => each.Due == day, _ => true);
            await shelf.CheckAsync(each => each.Due < day || each.Due > day, _ => false);
        }
    }

    [Theory, MemberData(nameof(Forms)), OnlyInCi]
    public async Task Every_kind_compares_with_every_kind_while_the_clocks_change(Form form)
    {
        var times = Times();
        await using var shelf = new Shelf<Chore>(hosts, form);
        await shelf.PutAsync(times.Select(time => new Chore(time)).Append(new(Due: null)));
        foreach (var hours in Enumerable.Range(-14, 29))
            await shelf.PutJsonAsync(
                JsonSerializer.Serialize(
                    new { Due = new DateTimeOffset(times[0].Ticks, TimeSpan.Zero).ToOffset(TimeSpan.FromHours(hours)) }
                )
            );
        await shelf.PutJsonAsync($$"""{"Due":"{{times[0]:yyyy-MM-dd}}"}""");

        await CheckAllAsync(byIndex: false);
        await shelf.IndexAsync(each => each.Due);
        await CheckAllAsync(byIndex: true);

        // The short form divides the constants among its four rounds.
        async Task CheckAllAsync(bool byIndex)
        {
            var round = (byIndex ? 1 : 0) + (form == Form.Reflected ? 0 : 2);
            foreach (var time in times.Where((_, place) => Effort.IsLong || place % 4 == round))
            {
                Assert.Equal(byIndex, await shelf.CheckAsync(each => each.Due == time));
                Assert.Equal(byIndex, await shelf.CheckAsync(each => each.Due < time));
                Assert.Equal(byIndex, await shelf.CheckAsync(each => each.Due <= time));
                Assert.Equal(byIndex, await shelf.CheckAsync(each => each.Due > time));
                Assert.Equal(byIndex, await shelf.CheckAsync(each => each.Due >= time));
                await shelf.CheckAsync(each => each.Due != time);
            }
        }
    }

    [Theory, MemberData(nameof(Forms)), OnlyInCi]
    public async Task An_index_of_a_list_finds_times_of_any_kind_and_their_initial_values(Form form)
    {
        DateTime[] times = [Today, FromForm, Today.ToUniversalTime(), new(FromForm.Ticks, DateTimeKind.Utc)];
        await using var shelf = new Shelf<Rota>(hosts, form);
        await shelf.PutAsync(times.Select(time => new Rota([new() { At = time }, new() { At = time.AddDays(-1) }])));
        await shelf.PutJsonAsync("""{"Shifts":[{}]}""");
        await shelf.IndexAsync(each => each.Shifts.Select(shift => shift.At));

        foreach (var time in times)
        {
            Assert.True(await shelf.CheckAsync(each => each.Shifts.Any(shift => shift.At == time)));
            await shelf.CheckAsync(each => each.Shifts.Any(shift => shift.At >= time));
        }
    }

    [Theory, MemberData(nameof(Forms)), OnlyInCi]
    public async Task The_date_of_a_time_is_the_one_that_a_read_gives(Form form)
    {
        await using var chores = new Shelf<Chore>(hosts, form);
        await using var posts = new Shelf<Post>(hosts, form);
        foreach (var zone in (string[])["", "Z", "+14:00", "-14:00", "-05:00"])
        {
            foreach (
                var clock in (string[])["02T23:59:59.9999999", "03T00:00:00", "03T23:59:59.9999999", "04T00:00:00"]
            )
            {
                await chores.PutJsonAsync($$"""{"Due":"2027-01-{{clock}}{{zone}}"}""");
                await posts.PutJsonAsync($$"""{"At":"2027-01-{{clock}}{{zone}}"}""");
            }
        }

        await Task.WhenAll(chores.IndexAsync(each => each.Due), posts.IndexAsync(each => each.At));

        foreach (var day in (DateTime[])[Today, FromForm.AddHours(1), DateTime.MinValue, DateTime.MaxValue])
        {
            Assert.True(await chores.CheckAsync(each => each.Due!.Value.Date == day));
            await chores.CheckAsync(each => each.Due!.Value.Date < day);
            await chores.CheckAsync(each => each.Due!.Value.Date > day);
            Assert.True(await posts.CheckAsync(each => each.At.Date == day));
            await posts.CheckAsync(each => each.At.Date < day);
            await posts.CheckAsync(each => each.At.Date <= day);
            await posts.CheckAsync(each => each.At.Date > day);
            await posts.CheckAsync(each => each.At.Date >= day);
        }
    }

    [Fact]
    public async Task A_constant_without_a_zone_is_compared_with_the_clock_of_what_a_converter_gives()
    {
        await using var shelf = new Shelf<Stamped>(hosts, Form.Newtonsoft);
        await shelf.PutAsync(
            Enumerable
                .Range(-1, 3)
                .Select(hours => new Stamped(new DateTime(FromForm.Ticks, DateTimeKind.Utc).AddHours(hours)))
        );

        await shelf.CheckAsync(each => each.At == FromForm);
        await shelf.CheckAsync(each => each.At < FromForm);
        await shelf.CheckAsync(each => each.At >= Today);
    }

    [Fact]
    public async Task A_query_with_64_bounds_or_a_long_list_of_days_is_answered()
    {
        await using var shelf = new Shelf<Chore>(hosts, Form.Reflected);
        await shelf.PutAsync(new Chore(Today), new Chore(FromForm), new Chore(FromForm.AddDays(1)));
        var days = Enumerable.Range(0, 1_500).Select(each => FromForm.AddDays(2 * each)).ToList();
        var some = days[..32];

        await shelf.CheckAsync(each => some.Any(day => each.Due >= day && each.Due < day.AddDays(1)));
        await shelf.CheckAsync(each => days.Any(day => each.Due == day));
    }

    [Theory, InlineData(DateTimeKind.Local), InlineData(DateTimeKind.Unspecified)]
    public async Task A_bound_can_move_between_pages_also_when_the_clocks_change(DateTimeKind kind)
    {
        using var client = new GrainDbClient(hosts.Connection);
        var (chores, prefix) = (client.Keyspace<Chore>("default"), NewName());
        await chores.PutAsync($"{prefix}a", new(FromForm.AddYears(1)), cancellationToken: Token);
        await chores.PutAsync($"{prefix}b", new(FromForm.AddYears(1)), cancellationToken: Token);
        var cursor = (await PageAsync(new(Today.Ticks, kind), from: null)).Cursor;

        foreach (var now in Times().Where(time => time.Kind == kind && time.Year == Today.Year))
            Assert.Equal($"{prefix}b", Assert.Single((await PageAsync(now, cursor)).Items).Key.ToString());

        Task<Page<Chore>> PageAsync(DateTime now, string? from) =>
            chores.Query(prefix).Where(each => each.Due > now).PageAsync(1, from, Token);
    }

    /// <summary>Of every kind, around the changes of the clocks in one year, or one day if there are none.</summary>
    private static List<DateTime> Times()
    {
        var (zone, start) = (TimeZoneInfo.Local, new DateTime(Today.Ticks, DateTimeKind.Utc));
        var changes = Enumerable
            .Range(0, 360 * 24)
            .Select(hours => start.AddHours(hours))
            .Where(time => zone.GetUtcOffset(time) != zone.GetUtcOffset(time.AddTicks(-1)))
            .DefaultIfEmpty(start);
        var times = new List<DateTime>();
        foreach (var change in changes)
        {
            var instants = Array.ConvertAll([-60, -30, 0, 30, 60], minutes => change.AddMinutes(minutes));
            var skipped = change + zone.GetUtcOffset(change.AddTicks(-1)) + TimeSpan.FromMinutes(30);
            var clocks = instants.Concat(instants.Select(each => each.ToLocalTime())).Append(skipped).Distinct();
            times.AddRange(clocks.SelectMany(_ => Enum.GetValues<DateTimeKind>(), DateTime.SpecifyKind));
            times.AddRange(instants.Select(each => each.ToLocalTime()));
        }

        return [.. times, DateTime.MinValue, DateTime.MaxValue];
    }

    public sealed record Chore(DateTime? Due);

    public sealed record Post(DateTimeOffset At);

    public sealed record Rota(List<Shift> Shifts);

    public sealed class Shift
    {
        public DateTime At { get; set; } = Today;
    }

    public sealed record Stamped([property: Newtonsoft.Json.JsonConverter(typeof(UnixDateTimeConverter))] DateTime At);
}
