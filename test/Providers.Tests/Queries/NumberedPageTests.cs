using System.Linq.Expressions;
using System.Text;
using GrainDb.Client;
using GrainDb.Providers.Storage;
using Orleans.Serialization;
using Orleans.Storage;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>Parts of a list by their position: <c>PageAtAsync</c>, <c>Take</c> and <c>FirstAsync</c>.</summary>
public sealed class NumberedPageTests(Hosts hosts) : IDisposable
{
    private readonly GrainDbClient _client = new(hosts.Connection);
    private readonly string _name = $"q{NewName()}";

    public void Dispose() => _client.Dispose();

    [Theory, OnlyInCi, InlineData(Form.Reflected), InlineData(Form.Generated)]
    [InlineData(Form.Newtonsoft), InlineData(Form.SystemJson)]
    public async Task A_part_is_what_LINQ_cuts_from_the_whole_list(Form form)
    {
        await using var shelf = new Shelf<Purchase>(hosts, form);
        await shelf.PutAsync(Enumerable.Range(0, 9).Select(number => new Purchase { Total = number * 4 % 9 }));
        Expression<Func<Purchase, int>> total = p => p.Total;
        Expression<Func<Purchase, bool>> isListed = p => p.Total != 4;
        var list = shelf.Query.Where(isListed).OrderByDescending(total).WithoutSnapshot();
        int[] all = [8, 7, 6, 5, 3, 2, 1, 0];

        foreach (var hasIndex in (bool[])[false, true])
        {
            if (hasIndex)
                await shelf.IndexAsync(p => p.Total);
            foreach (var offset in (int[])[0, 1, 6, 8, int.MaxValue])
            {
                var page = await list.PageAtAsync(offset, 3, Token);
                Assert.Equal(all.Skip(offset).Take(3), ((IEnumerable<object>)page.Items).Select(TotalOf));
                Assert.Equal((hasIndex, null), ((string?)page.Index is not null, (string?)page.Cursor));
            }

            foreach (var count in (int[])[-1, 0, 2, int.MaxValue])
            {
                var taken = await ((IAsyncEnumerable<object>)list.Take(count)).ToListAsync(Token);
                Assert.Equal(all.Take(count), taken.Select(TotalOf));
            }

            Assert.Equal(8, TotalOf((object)await list.FirstAsync(Token)));
        }

        static int TotalOf(object item) =>
            item is StoredState<Purchase> state ? state.State.Total : ((Entry<Purchase>)item).Value.Total;
    }

    /// <summary>A value that was fetched would be read, and the second and the last one cannot be.</summary>
    [Fact]
    public async Task No_value_outside_of_the_part_is_read()
    {
        string[] values = ["""{"total":1}""", """{"tags":1}""", """{"total":3}""", """{"tags":1}"""];
        foreach (var (number, json) in values.Index())
        {
            var value = new Blob(Encoding.UTF8.GetBytes(json), "application/json");
            await _client.Keyspace("default").PutAsync($"{_name}{number}", value, null, Token);
        }

        var remote = _client.Keyspace<Purchase>("default").Query(_name);
        var local = hosts[Way.OwnNode].GetRequiredService<GrainDbClient>().Keyspace<Purchase>("default").Query(_name);

        Assert.Equal(1, (await remote.Take(1).SingleAsync(Token)).Value.Total);
        Assert.Equal(1, (await local.FirstAsync(Token).AsTask()).Value.Total);
        Assert.Equal(3, Assert.Single((await remote.PageAtAsync(2, 1, Token)).Items).Value.Total);
        Assert.Equal(3, Assert.Single((await local.PageAtAsync(2, 1, Token)).Items).Value.Total);
        await Assert.ThrowsAsync<ValueFormatException>(() => remote.PageAtAsync(1, 1, Token));
        await Assert.ThrowsAsync<ValueFormatException>(() => local.PageAtAsync(1, 1, Token));
    }

    [Fact]
    public async Task What_cannot_be_answered_throws()
    {
        var query = _client.Keyspace<Purchase>("default").Query(_name);

        await Assert.ThrowsAsync<InvalidOperationException>(() => query.FirstAsync(Token).AsTask());
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>("offset", () => query.PageAtAsync(-1, 1, Token));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>("limit", () => query.PageAtAsync(1, 0, Token));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>("limit", () => query.PageAtAsync(1, 10_001, Token));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            query.Take(1).ToListAsync(new CancellationToken(canceled: true)).AsTask()
        );
    }

    [Fact, OnlyInCi]
    public async Task A_part_can_span_several_pages_of_the_database()
    {
        var numbers = _client.Keyspace<int>("default");
        await numbers.PutManyAsync(
            Enumerable.Range(0, 10_100).Select(n => (new Key($"{_name}{n:00000}"), n)),
            null,
            Token
        );
        var query = numbers.Query(_name);

        var page = await query.PageAtAsync(9_950, 100, Token);

        Assert.Equal(Enumerable.Range(9_950, 100), page.Items.Select(entry => entry.Value));
        Assert.Equal(Enumerable.Range(0, 1_001), await query.Take(1_001).Select(each => each.Value).ToListAsync(Token));
        await numbers.DeleteRangeAsync(KeyRange.Prefix(_name), Token);
    }

    /// <summary>Their list is a scan, from which the rows of other states are dropped.</summary>
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task States_of_another_serializer_have_parts_too(Way way)
    {
        var serializer = new OrleansGrainStorageSerializer(hosts[way].GetRequiredService<Serializer>());
        var format = new StateFormat(hosts.NewTable(way), serializer);
        var rows =
            from number in Enumerable.Range(0, 5)
            from state in (string[])["draft", "order"]
            let key = format.KeyOf(hosts.Grain<INoteGrain>(way, $"{number}").GetGrainId(), state)
            select format.Table.Put(key, format.Encode(new Purchase { Total = number }));
        await format.Table.CommitAsync([.. rows], Token);
        var query = new StateQueries(format, hosts[way]).Query<INoteGrain, Purchase>("order");

        Assert.Equal([2, 3], (await query.PageAtAsync(2, 2, Token)).Items.Select(each => each.State.Total));
        Assert.Equal([0, 1, 2], await query.Take(3).Select(each => each.State.Total).ToListAsync(Token));
    }
}
