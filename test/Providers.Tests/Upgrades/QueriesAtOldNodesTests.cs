using System.Linq.Expressions;
using System.Text;
using GrainDb.Client;
using GrainDb.Providers.Tests.Queries;

namespace GrainDb.Providers.Tests.Upgrades;

/// <summary>At a node of the last release, a typed query finds what its lambda finds.</summary>
public sealed class QueriesAtOldNodesTests(Hosts hosts)
{
    [LongTheory, InlineData(Form.Reflected), InlineData(Form.Newtonsoft), InlineData(Form.SystemJson)]
    public async Task Conditions_orders_and_groups_are_answered(Form form)
    {
        await using var node = await ReleasedNode.StartAsync();
        await using var shelf = new Shelf<Purchase>(hosts, form, node.Connection);
        var draw = new RandomPurchases(new(Effort.FirstSeed));
        await shelf.PutAsync(Enumerable.Range(0, 40).Select(_ => draw.Next()));
        await shelf.PutAsync(Enumerable.Range(0, 15).Select(_ => draw.NextEarlier()));

        foreach (var (condition, holds) in draw.Conditions(rounds: 6))
            await shelf.CheckAsync(condition, holds);
        await shelf.CheckGroupsAsync(p => p.Stage, p => p.Total);
        await shelf.CheckOrderAsync(p => p.Tries, p => p.Total);
    }

    [LongFact]
    public async Task An_index_that_was_defined_without_defaults_is_declared_again_and_serves()
    {
        await using var node = await ReleasedNode.StartAsync();
        using var client = new GrainDbClient(node.Connection);
        var orders = client.Keyspace<Purchase>("default");
        foreach (var total in Enumerable.Range(1, 5))
            await orders.PutAsync($"o/{9 - total}", new() { Total = total }, cancellationToken: Token);
        var plain = Encoding.UTF8.GetBytes("""{"prefix":"o/","fields":[{"path":"$.total"}]}""");
        await orders.BuildIndexAsync("totals", plain, report: null, Token);

        await orders.CreateIndexAsync("totals", "o/", [p => p.Total], Token);
        await orders.CreateIndexAsync("gifts", "o/", [p => p.Gift!.Amount], Token);

        var query = orders.Query("o/").Where(p => p.Total > 1);
        var first = await query.OrderBy(p => p.Total).PageAsync(2, null, Token);
        var rest = await query.OrderBy(p => p.Total).PageAsync(9, first.Cursor, Token);
        Assert.Equal([2, 3, 4, 5], first.Items.Concat(rest.Items).Select(each => each.Value.Total));
        Assert.Equal("totals", (await query.PageAsync(9, null, Token)).Index);
        await ConflictsAsync("p/", p => p.Total);
        await ConflictsAsync("o/", p => p.Tries);

        async Task ConflictsAsync(string prefix, Expression<Func<Purchase, object?>> member) =>
            Assert.Equal(
                "index_exists",
                (
                    await Assert.ThrowsAsync<GrainDbException>(() =>
                        orders.CreateIndexAsync("totals", prefix, [member], Token)
                    )
                ).Code
            );
    }

    [LongFact]
    public async Task An_index_of_states_is_created_and_serves()
    {
        await using var node = await ReleasedNode.StartAsync();
        await using var shelf = new Shelf<Purchase>(hosts, Form.Newtonsoft, node.Connection);
        await shelf.PutAsync(new Purchase(), new Purchase { IsPaid = true });

        await shelf.IndexAsync(p => p.IsPaid, p => p.Placed);

        Assert.True(await shelf.CheckAsync(p => !p.IsPaid));
    }

    [LongFact]
    public async Task Aggregates_pages_without_a_snapshot_and_an_order_by_an_enum_are_answered()
    {
        await using var node = await ReleasedNode.StartAsync();
        using var client = new GrainDbClient(node.Connection);
        var orders = client.Keyspace<Purchase>("default");
        foreach (var total in Enumerable.Range(1, 4))
            await orders.PutAsync($"o/{total}", new() { Total = total }, cancellationToken: Token);
        var query = orders.Query("o/");

        Assert.Equal(
            (true, 1, 4, 2.5m),
            (
                await query.AnyAsync(Token),
                await query.MinAsync(p => p.Total, Token),
                await query.MaxAsync(p => p.Total, Token),
                await query.AverageAsync(p => p.Total, Token)
            )
        );
        var cursor = (await query.WithoutSnapshot().PageAsync(1, "", Token)).Cursor;
        Assert.Equal(2, (await query.WithoutSnapshot().PageAsync(1, cursor, Token)).Items.Single().Value.Total);
        Assert.Equal(4, (await query.OrderBy(p => p.Named).PageAsync(9, null, Token)).Items.Count);
    }
}
