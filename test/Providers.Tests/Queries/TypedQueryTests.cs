using System.Linq.Expressions;
using GrainDb.Client;
using GrainDb.Providers.Storage;
using Microsoft.Extensions.Options;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Transactions;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>
/// Pages, indexes and refusals of typed queries. <see cref="TranslationTests"/> has their conditions.
/// </summary>
public sealed class TypedQueryTests(Hosts hosts) : IDisposable
{
    private const int Values = 20;

    private readonly GrainDbClient _client = new(hosts.Connection);
    private readonly RandomPurchases _draw = new(new(Effort.FirstSeed));
    private readonly string _name = $"q{NewName()}";

    public void Dispose() => _client.Dispose();

    [Theory, InlineData(true), InlineData(false)]
    public async Task The_client_continues_a_page_of_the_silo(bool isGenerated)
    {
        var (type, database) = (PurchaseJson.Default.Purchase, hosts[Way.OwnNode].GetRequiredService<GrainDbClient>());
        var remote = isGenerated ? _client.Keyspace("default", type) : _client.Keyspace<Purchase>("default");
        var local = isGenerated ? database.Keyspace("default", type) : database.Keyspace<Purchase>("default");
        await Task.WhenAll(
            Enumerable.Range(10, Values).Select(number => local.PutAsync($"{_name}{number}", _draw.Next(), null, Token))
        );
        var all = await local.ScanAsync(KeyRange.Prefix(_name)).ToListAsync(Token);
        await Task.WhenAll(
            remote.CreateIndexAsync(_name, _name, [p => p.IsPaid, p => p.Placed], Token),
            local.CreateIndexAsync($"{_name}-sku", _name, [p => p.Lines.Select(line => line.Amount)], Token)
        );

        var first = await local.Query(_name).Where(p => !p.IsPaid).OrderBy(p => p.Placed).PageAsync(1, null, Token);
        var rest = await remote
            .Query(_name)
            .Where(p => !p.IsPaid)
            .OrderBy(p => p.Placed)
            .PageAsync(Values, first.Cursor, Token);
        Assert.Equal(
            all.Where(each => !each.Value.IsPaid).OrderBy(each => each.Value.Placed).Select(each => each.Key),
            [first.Items[0].Key, .. rest.Items.Select(each => each.Key)]
        );
        Assert.Equal((_name, _name, 1L), (first.Index, rest.Index, first.Examined));
        await Task.WhenAll(local.DeleteIndexAsync(_name, Token), remote.DeleteIndexAsync($"{_name}-sku", Token));
        await Assert.ThrowsAsync<ArgumentException>(() => remote.DeleteIndexAsync("..", Token));
    }

    [Fact]
    public async Task The_last_seven_days_have_a_second_page()
    {
        var orders = _client.Keyspace<Purchase>("default");
        await orders.PutAsync($"{_name}a", new(), cancellationToken: Token);
        await orders.PutAsync($"{_name}b", new(), cancellationToken: Token);

        var second = await PageAsync((await PageAsync(cursor: null)).Cursor);

        Assert.Equal($"{_name}b", Assert.Single(second.Items).Key.ToString());

        Task<Page<Purchase>> PageAsync(string? cursor) =>
            orders.Query(_name).Where(p => p.Placed > DateTimeOffset.UtcNow.AddDays(-7)).PageAsync(1, cursor, Token);
    }

    [Theory, InlineData(Way.Network, true), InlineData(Way.OwnNode, false)]
    public async Task States_are_found_by_what_a_read_gives(Way way, bool isNewtonsoft)
    {
        var (states, all) = await StoreAsync(
            way,
            isNewtonsoft
                ? hosts[way].GetRequiredService<IGrainStorageSerializer>()
                : new SystemTextJsonGrainStorageSerializer(
                    Options.Create(new SystemTextJsonGrainStorageSerializerOptions())
                )
        );
        var query = states.Query<INoteGrain, Purchase>("order");
        await states.CreateIndexAsync<INoteGrain, Purchase>("by-total", "order", [p => p.Total, p => p.Placed], Token);

        Assert.Equal(all.Keys.Order(), await query.Select(each => each.Id).Order().ToListAsync(Token));
        var newest = await query.Where(p => p.Total == 0).OrderByDescending(p => p.Placed).FirstOrDefaultAsync(Token);
        Assert.Equal(all.Values.Where(p => p.Total == 0).Max(p => (DateTimeOffset?)p.Placed), newest?.State.Placed);
        await states.DeleteIndexAsync("by-total", Token);
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task States_of_another_serializer_are_only_listed(Way way)
    {
        var (states, all) = await StoreAsync(
            way,
            new OrleansGrainStorageSerializer(hosts[way].GetRequiredService<Serializer>())
        );
        var query = states.Query<NoteGrain, Purchase>("order");

        var first = await query.PageAsync(3, null, Token);
        var rest = await query.PageAsync(Values, first.Cursor, Token);

        Assert.Equal((3, Values), (first.Items.Count, await query.CountAsync(Token)));
        Assert.Equal(all.Keys.Order(), first.Items.Concat(rest.Items).Select(each => each.Id).Order());
        Assert.Throws<NotSupportedException>(() => query.Where(p => p.IsPaid));
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task The_service_finds_a_written_state_and_no_id_of_a_hashed_key(Way way)
    {
        var slot = Slot.In(hosts[way], grain: hosts.Grain<INoteGrain>(way, new string('k', 2000)).GetGrainId());
        await slot.WriteAsync(_name);

        var found = await hosts[way]
            .GetRequiredService<IGrainStateQueries>()
            .Query<INoteGrain, Note>("note")
            .Where(note => note.Text == _name)
            .FirstOrDefaultAsync(Token);

        Assert.Equal((true, slot.Held.ETag), (found!.Id.IsDefault, found.ETag));
    }

    [Fact]
    public async Task A_state_with_another_type_storage_or_name_is_refused()
    {
        var states = hosts[Way.OwnNode].GetRequiredService<IGrainStateQueries>();
        var others = hosts[Way.OwnNode].GetRequiredKeyedService<IGrainStateQueries>("new");
        await hosts.Grain<INoteGrain>(Way.OwnNode).WriteAsync(_name);

        await RefusedAsync("as TransactionalStateRecord<Note> in", () => states.Query<IPage, Note>("page"));
        await RefusedAsync("in the storage 'Default'", () => others.Query<INoteGrain, Note>("note"));
        await RefusedAsync("Their Note is 'note'", () => states.Query<INoteGrain, Note>("ntoe"));
        Assert.Equal(
            0,
            await states
                .Query<IPage, TransactionalStateRecord<Note>>("page")
                .Where(each => each.CommittedState.Text == _name)
                .CountAsync(Token)
        );

        static async Task RefusedAsync(string advice, Func<StateQuery<Note>> query) =>
            Assert.Contains(
                advice,
                (await Assert.ThrowsAsync<ArgumentException>(() => query().CountAsync(Token))).Message,
                StringComparison.Ordinal
            );
    }

    [Fact]
    public void What_would_get_another_meaning_is_refused_by_name()
    {
        var sorted = new SortedSet<string?>(StringComparer.InvariantCulture);
        var anyCase = new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase).Keys;
        (Expression<Func<Purchase, bool>>, string)[] refused =
        [
            (p => p.Total + 1 > 2, "p.Total + 1"),
            (p => p.Total == p.Tries, "p.Total == p.Tries"),
            (p => p.Twice == 2, "p.Twice"),
            (p => p.Total < double.PositiveInfinity, "p.Total"),
            (p => sorted.Contains(p.Customer), "Contains"),
            (p => (int)p.Weight == 2, "p.Weight"),
            (p => p.Weight > 0.1, "p.Weight"),
            (p => p.Customer!.CompareTo("a") > 0, "CompareTo"),
            (p => p.Placed.Year == 2030, "p.Placed.Year"),
            (p => p.Customer!.Length > 1, "p.Customer.Length"),
            (p => p.Gift == new Position("a", 1), "p.Gift"),
            (p => (object?)p.Customer == (object)"a", "p.Customer"),
            (p => p.Customer!.StartsWith("ad", StringComparison.CurrentCultureIgnoreCase), "StartsWith"),
            (p => anyCase.Contains(p.Customer!), "Contains"),
            (p => p.Lines.Count(line => line.Amount > 1) > 1, "Count"),
            (p => p.Lines.Any(line => p.IsPaid), "Any"),
        ];
        foreach (var (condition, part) in refused)
        {
            var refusal = Assert.Throws<NotSupportedException>(() =>
                _client.Keyspace<Purchase>("default").Query().Where(condition)
            );
            Assert.Contains(part, refusal.Message.Split(": ")[0], StringComparison.Ordinal);
        }
    }

    /// <summary>Each grain also has another state. Returns what reads give.</summary>
    private async Task<(StateQueries States, Dictionary<GrainId, Purchase> All)> StoreAsync(
        Way way,
        IGrainStorageSerializer serializer
    )
    {
        var format = new StateFormat(hosts.NewTable(way), serializer);
        var rows = Enumerable
            .Range(0, Values)
            .ToDictionary(
                number => hosts.Grain<INoteGrain>(way, $"a/é %%+{number}").GetGrainId(),
                _ => format.Encode(_draw.Next())
            );
        foreach (var state in (string[])["order", "reorder"])
            await format.Table.CommitAsync(
                [.. rows.Select(row => format.Table.Put(format.KeyOf(row.Key, state), row.Value))],
                Token
            );
        return (new(format, hosts[way]), rows.ToDictionary(row => row.Key, row => format.Decode<Purchase>(row.Value)!));
    }
}
