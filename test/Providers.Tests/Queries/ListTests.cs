using System.Linq.Expressions;
using GrainDb.Client;
using GrainDb.Providers.Storage;
using Orleans.Serialization;
using Orleans.Storage;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>What the list of a web application needs: cursors from a browser, figures, and advice at a limit.</summary>
public sealed class ListTests(Hosts hosts) : IDisposable
{
    private readonly GrainDbClient _client = new(hosts.Connection);
    private readonly string _name = $"q{NewName()}";

    private Keyspace<Ticket> Remote => _client.Keyspace<Ticket>("default");

    private Keyspace<Ticket> Local =>
        hosts[Way.OwnNode].GetRequiredService<GrainDbClient>().Keyspace<Ticket>("default");

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task Without_a_snapshot_page_two_shows_neither_a_deleted_nor_a_closed_issue()
    {
        await PutAsync(5);
        var remote = Remote.Query(_name).Where(i => i.Status == TicketStatus.Open).OrderBy(i => i.Assignee);
        var local = Local.Query(_name).Where(i => i.Status == TicketStatus.Open).OrderBy(i => i.Assignee);
        var cursor = (await remote.PageAsync(2, "", Token)).Cursor;
        await Remote.DeleteAsync($"{_name}002", cancellationToken: Token);
        await Remote.PutAsync($"{_name}003", new() { Status = TicketStatus.Closed, Assignee = "u3" }, null, Token);

        Assert.Equal(3, (await remote.PageAsync(9, cursor, Token)).Items.Count);
        Assert.Equal(
            "u4",
            Assert.Single((await remote.WithoutSnapshot().PageAsync(9, cursor, Token)).Items).Value.Assignee
        );
        Assert.Equal(
            "u4",
            Assert.Single((await local.WithoutSnapshot().PageAsync(9, cursor, Token)).Items).Value.Assignee
        );
    }

    [Fact]
    public async Task A_scan_goes_on_in_the_present_too()
    {
        await PutAsync(4);
        var range = KeyRange.Prefix(_name).WithoutSnapshot().Reversed();
        var cursor = (await Remote.ScanPageAsync(range, 2, "", Token)).Cursor;
        Assert.Equal(2, (await Local.ScanPageAsync(range, 2, "", Token)).Items.Count);
        await Remote.DeleteAsync($"{_name}001", cancellationToken: Token);

        Assert.Equal(2, (await Remote.ScanPageAsync(KeyRange.Prefix(_name).Reversed(), 9, cursor, Token)).Items.Count);
        Assert.Equal("u0", Assert.Single((await Remote.ScanPageAsync(range, 9, cursor, Token)).Items).Value.Assignee);
        Assert.Equal("u0", Assert.Single((await Local.ScanPageAsync(range, 9, cursor, Token)).Items).Value.Assignee);
    }

    [Theory, InlineData(Way.Network, true), InlineData(Way.Network, false), InlineData(Way.OwnNode, false)]
    public async Task So_does_a_list_of_states_whatever_their_serializer(Way way, bool isJson)
    {
        var format = new StateFormat(
            hosts.NewTable(way),
            isJson
                ? hosts[way].GetRequiredService<IGrainStorageSerializer>()
                : new OrleansGrainStorageSerializer(hosts[way].GetRequiredService<Serializer>())
        );
        await PutStatesAsync(format, way, 3, "before");
        var query = new StateQueries(format, hosts[way]).Query<INoteGrain, Ticket>("ticket");
        var cursor = (await query.PageAsync(2, "", Token)).Cursor;
        await PutStatesAsync(format, way, 3, "after");

        Assert.Equal("before", Assert.Single((await query.PageAsync(2, cursor, Token)).Items).State.Assignee);
        Assert.Equal(
            "after",
            Assert.Single((await query.WithoutSnapshot().PageAsync(2, cursor, Token)).Items).State.Assignee
        );
    }

    [Fact]
    public async Task An_invalid_cursor_is_called_only_that()
    {
        var refusal = await Assert.ThrowsAsync<GrainDbException>(() =>
            Remote.Query(_name).WithoutSnapshot().PageAsync(1, "abc", Token)
        );

        Assert.Equal(
            ("invalid_request", "The cursor is invalid; use the cursor of the previous page."),
            (refusal.Code, refusal.Detail)
        );
    }

    [Fact]
    public async Task An_order_is_logged_at_half_of_its_limit_and_beyond_it_gets_advice_that_works()
    {
        const string Fields =
            """[x => x.Status, x => x.Labels["app"].ToLowerInvariant(), x => x.Priority, x => x.Created])""";
        Expression<Func<Ticket, bool>> isListed = i =>
            i.Status == TicketStatus.Open && i.Labels["app"].Equals("Shop", StringComparison.OrdinalIgnoreCase);
        var remote = Remote.Query(_name).Where(isListed).OrderByDescending(i => i.Priority).ThenBy(i => i.Created);
        var local = Local.Query(_name).Where(isListed).OrderByDescending(i => i.Priority).ThenBy(i => i.Created);
        await PutAsync((Hosts.MaxSortedMatches / 2) + 1);
        await remote.PageAsync(1, null, Token);
        await hosts[Way.OwnNode].GetRequiredService<Logged>().AwaitAsync(3403, _name, "300 matches", "$.priority");
        await PutAsync(Hosts.MaxSortedMatches + 1);

        var refusal = await Assert.ThrowsAsync<GrainDbException>(() => remote.PageAsync(1, null, Token));

        Assert.Equal("index_needed", refusal.Code);
        Assert.EndsWith($"\"{_name}\", {Fields}.", refusal.Detail, StringComparison.Ordinal);
        Assert.Equal(
            refusal.Detail,
            (await Assert.ThrowsAsync<GrainDbException>(() => local.PageAsync(1, null, Token))).Detail
        );
        Assert.True(await remote.AnyAsync(Token));
        await Remote.CreateIndexAsync(
            _name,
            _name,
            [x => x.Status, x => x.Labels["app"].ToLowerInvariant(), x => x.Priority, x => x.Created],
            Token
        );
        Assert.Equal(_name, (await remote.PageAsync(1, null, Token)).Index);
        await Remote.DeleteIndexAsync(_name, Token);
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task The_advice_for_states_names_their_grain_and_state(Way way)
    {
        var format = new StateFormat(hosts.NewTable(way), hosts[way].GetRequiredService<IGrainStorageSerializer>());
        await PutStatesAsync(format, way, Hosts.MaxSortedMatches + 1, "ada");
        var query = new StateQueries(format, hosts[way]).Query<INoteGrain, Ticket>("ticket");

        var refusal = await Assert.ThrowsAsync<GrainDbStorageException>(() =>
            query.Where(i => i.Assignee == "ada").MaxAsync(i => i.Created, Token)
        );

        Assert.Contains(
            """CreateIndexAsync<INoteGrain, Ticket>("ticket-by-assignee-created", "ticket", """
                + "[x => x.Assignee, x => x.Created])",
            refusal.Message,
            StringComparison.Ordinal
        );
    }

    [Theory, InlineData(Form.Reflected), InlineData(Form.Generated), InlineData(Form.Newtonsoft)]
    public async Task Minimum_maximum_and_average_are_those_of_LINQ(Form form)
    {
        await using var shelf = new Shelf<Purchase>(hosts, form);
        Assert.False((bool)await shelf.Query.AnyAsync(Token));
        await CheckAsync(p => (int?)p.Total);
        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            (Task)shelf.Query.MinAsync((Expression<Func<Purchase, int>>)(p => p.Total), Token)
        );
        await CheckAverageAsync(p => p.Total);
        await shelf.PutAsync(
            new Purchase
            {
                Total = 4,
                Customer = "bob",
                Rebate = 0.5m,
                Named = Stage.Packed,
                Weight = 2,
            },
            new Purchase
            {
                Total = -1,
                Placed = new(2001, 1, 1, 0, 0, 0, TimeSpan.FromHours(2)),
                IsPaid = true,
            },
            new Purchase
            {
                Customer = "ada",
                Rebate = -2,
                Named = Stage.Sent,
                Tags = ["a"],
                Gift = new("a", 3),
            }
        );
        if (form == Form.Newtonsoft)
            await shelf.PutAsync(new Purchase { Weight = float.NegativeInfinity });

        Assert.True((bool)await shelf.Query.AnyAsync(Token));
        await CheckAsync(p => p.Total);
        await CheckAsync(p => p.Customer);
        await CheckAsync(p => p.Rebate);
        await CheckAsync(p => p.Placed);
        await CheckAsync(p => p.Named);
        await CheckAsync(p => p.IsPaid);
        await CheckAsync(p => p.Weight);
        await CheckAsync(p => p.Tags.Length);
        await CheckAsync(p => (int?)p.Gift!.Amount, p => p.Gift?.Amount);
        await CheckAverageAsync(p => p.Total);
        await CheckAverageAsync(p => p.Rebate);
        await CheckAverageAsync(p => p.Rebate ?? 0);
        await CheckAverageAsync(p => p.Rebate ?? 7);
        await CheckAsync(p => p.Rebate ?? 7);
        await CheckAsync(p => p.Customer ?? "");

        async Task CheckAsync<TMember>(Expression<Func<Purchase, TMember>> member, Func<Purchase, TMember>? of = null)
        {
            var values = shelf.Values.Select(of ?? member.Compile()).ToList();
            Assert.Equal(values.Min(), (TMember)await shelf.Query.MinAsync(member, Token));
            Assert.Equal(values.Max(), (TMember)await shelf.Query.MaxAsync(member, Token));
        }

        async Task CheckAverageAsync(Expression<Func<Purchase, decimal?>> number) =>
            Assert.Equal(
                shelf.Values.Average(number.Compile()),
                (decimal?)await shelf.Query.AverageAsync(number, Token)
            );
    }

    [Fact]
    public async Task A_minimum_leaves_out_the_values_whose_member_a_read_takes_from_the_clock()
    {
        using var db = new GrainDbClient(hosts.Connection);
        var (visits, stored) = (db.Keyspace<Visit>("default"), DateTimeOffset.UnixEpoch);
        await db.Keyspace<Dictionary<string, int>>("default").PutAsync($"{_name}old", [], null, Token);
        await visits.PutAsync($"{_name}new", new() { At = stored }, null, Token);

        Assert.Equal(stored, await visits.Query(_name).MinAsync(visit => visit.At, Token));
    }

    [Fact]
    public async Task Programs_that_call_async_LINQ_still_compile_and_get_their_answers()
    {
        await PutAsync(3);
        var (remote, local) = (Remote.Query(_name), Local.Query(_name));
        var byKey = Comparer<Entry<Ticket>>.Create((one, other) => string.CompareOrdinal($"{one.Key}", $"{other.Key}"));

        // Only a ValueTask has AsTask, and async LINQ returns one.
        Assert.True(await remote.AnyAsync(cancellationToken: Token).AsTask());
        Assert.True(await local.AnyAsync(Token).AsTask());
        Assert.True(await remote.AnyAsync(entry => entry.Value.Assignee == "u2", Token));
        Assert.False(await local.AnyAsync((entry, _) => ValueTask.FromResult(entry.Value.Assignee == "u3"), Token));
        Assert.Equal("u0", (await remote.MinAsync(byKey, Token))!.Value.Assignee);
        Assert.Equal("u2", (await remote.MaxAsync(comparer: byKey, cancellationToken: Token))!.Value.Assignee);
        Assert.Equal("u2", await local.Select(entry => entry.Value.Assignee).MaxAsync(null, Token));
        Assert.Equal(2.0, await remote.Skip(1).Select(entry => entry.Value.Assignee!.Length).AverageAsync(Token));
    }

    private async Task PutStatesAsync(StateFormat format, Way way, int count, string assignee) =>
        await format.Table.CommitAsync(
            [
                .. Enumerable
                    .Range(0, count)
                    .Select(number => format.KeyOf(hosts.Grain<INoteGrain>(way, $"{number}").GetGrainId(), "ticket"))
                    .Select(key => format.Table.Put(key, format.Encode(new Ticket { Assignee = assignee }))),
            ],
            Token
        );

    private Task<long> PutAsync(int count) =>
        Remote.PutManyAsync(
            Enumerable
                .Range(0, count)
                .Select(number =>
                    (
                        new Key($"{_name}{number:000}"),
                        new Ticket { Assignee = $"u{number}", Labels = { ["app"] = "shop" } }
                    )
                ),
            null,
            Token
        );

    private sealed class Visit
    {
        public DateTimeOffset At { get; set; } = DateTimeOffset.UtcNow;
    }
}
