using GrainDb.Client;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>Orders by an enum that is stored as names.</summary>
public sealed class EnumOrderTests(Hosts hosts)
{
    private static readonly Urgency[] Levels = [.. Enum.GetValues<Urgency>(), (Urgency)7];

    [Theory, InlineData(Form.Reflected), InlineData(Form.Newtonsoft), InlineData(Form.SystemJson), OnlyInCi]
    public async Task Names_numbers_null_and_missing_values_have_the_order_of_the_enum(Form form)
    {
        await using var shelf = new Shelf<Ticket>(hosts, form);
        await shelf.PutAsync(Enumerable.Range(0, 14).Select(Draw));
        foreach (var json in (string[])["{}", """{"Priority":2,"Asked":-1}""", """{"Priority":"low"}"""])
            await shelf.PutJsonAsync(json);

        await CheckAsync(isIndexed: false);
        await shelf.IndexAsync(t => t.Priority);
        await shelf.IndexAsync(t => t.Asked);
        await shelf.IndexAsync(t => t.Priority, t => t.Created);
        await CheckAsync(isIndexed: true);

        async Task CheckAsync(bool isIndexed)
        {
            Assert.Equal(isIndexed, await shelf.CheckOrderAsync(t => t.Priority));
            Assert.Equal(isIndexed, await shelf.CheckOrderAsync(t => t.Asked));
            await shelf.CheckOrderAsync(t => t.Priority, t => t.Created);
            await shelf.CheckOrderAsync(t => t.Status, t => t.Asked);
        }
    }

    [Fact]
    public async Task The_list_of_a_tracker_is_read_from_its_index_however_many_issues_match()
    {
        using var client = new GrainDbClient(hosts.Connection);
        var (name, issues) = ($"q{NewName()}", client.Keyspace<Ticket>("default"));
        var all = Enumerable.Range(0, 2 * Hosts.MaxSortedMatches).Select(Draw).ToList();
        await issues.PutManyAsync(all.Select((each, number) => (new Key($"{name}{number:000}"), each)), null, Token);
        await issues.CreateIndexAsync(name, name, [i => i.Status, i => i.Priority, i => i.Created], Token);
        var list = issues
            .Query(name)
            .Where(i => i.Status == TicketStatus.Open)
            .OrderByDescending(i => i.Priority)
            .ThenBy(i => i.Created)
            .WithoutSnapshot();

        var first = await list.PageAsync(20, "", Token);
        var rest = await list.PageAsync(1000, first.Cursor, Token);

        Assert.Equal(
            all.Where(i => i.Status == TicketStatus.Open)
                .OrderByDescending(i => i.Priority)
                .ThenBy(i => i.Created)
                .Select(i => i.Assignee),
            first.Items.Concat(rest.Items).Select(each => each.Value.Assignee)
        );
        Assert.Equal((name, 20), (first.Index, first.Examined));
        await issues.DeleteIndexAsync(name, Token);
    }

    [Fact]
    public async Task A_name_that_the_enum_lacks_comes_behind_all_others_and_is_no_maximum()
    {
        using var client = new GrainDbClient(hosts.Connection);
        var (name, issues) = ($"q{NewName()}", client.Keyspace<Ticket>("default"));
        await issues.PutAsync($"{name}b", new() { Priority = Urgency.Critical }, null, Token);
        await client
            .Keyspace("default")
            .PutAsync($"{name}a", new Blob("""{"priority":"Blocker"}"""u8.ToArray(), "application/json"), null, Token);
        var query = issues.Query(name);

        var first = await query.OrderBy(i => i.Priority).PageAsync(1, null, Token);

        Assert.Equal($"{name}b", Assert.Single(first.Items).Key.ToString());
        await Assert.ThrowsAsync<ValueFormatException>(() =>
            query.OrderBy(i => i.Priority).PageAsync(1, first.Cursor, Token)
        );
        Assert.Equal(Urgency.Critical, await query.MaxAsync(i => i.Priority, Token));
        Assert.Throws<NotSupportedException>(() => query.OrderBy(i => i.Channels));
    }

    private static Ticket Draw(int number) =>
        new()
        {
            Status = number % 5 == 0 ? TicketStatus.Closed : TicketStatus.Open,
            Priority = Levels[number % Levels.Length],
            Asked = number % 3 == 0 ? null : Levels[number / 2 % Levels.Length],
            Created = DateTimeOffset.UnixEpoch.AddDays(number * 7 % 11),
            Assignee = $"u{number}",
        };
}
