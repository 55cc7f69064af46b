using System.Collections.Concurrent;
using System.Net;

namespace GrainDb.Faults.Shop;

/// <summary>
/// Customers order, confirm and cancel while the shop and a node are killed in turn. They retry nothing, so only the
/// database can bring an order to its end. Some orders are sold out, some declined, and some wait for their timer.
/// </summary>
public sealed class ShopUnderKillsTests
{
    private const int Customers = 32;
    private const int OrdersBetweenKills = 60;

    /// <summary>The orders that the shop has acknowledged, with the final status if it has promised one.</summary>
    private readonly ConcurrentDictionary<string, string?> _acknowledged = new(StringComparer.Ordinal);
    private int _sent;
    private volatile bool _isOver;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Every_order_has_exactly_one_saga_and_stock_and_money_add_up()
    {
        await using var run = new ShopRun();
        await run.StartAsync(nodes: 3);
        await run.DeliverAsync(["apple", "pear"], 1_000_000);
        await run.DeliverAsync(["quince"], 10);

        var customers = Task.WhenAll(Enumerable.Range(0, Customers).Select(_ => OrderAsync(run)));
        var rounds = 0;
        try
        {
            for (; rounds < ShopRun.OrdersOr(720) / (2 * OrdersBetweenKills); rounds++)
            {
                await MoreOrdersAsync(run);
                await run.RestartShopAsync();

                await MoreOrdersAsync(run);
                var victim = run.Cluster.Nodes[rounds % 3];
                await victim.KillAsync(Token);
                victim.Start();
                await victim.ReadyAsync(Token);
            }
        }
        finally
        {
            _isOver = true;
        }

        await customers;
        var orders = await run.AuditAsync();

        var ends = orders.Values.CountBy(order => order.Reason ?? order.Status, StringComparer.Ordinal).ToList();
        Report.Say(
            $"{rounds} kills each of the shop and of a node; {_sent} orders sent, {_acknowledged.Count} acknowledged, "
                + $"{orders.Count} stored: {string.Join(", ", ends)}"
        );
        Assert.NotEqual(0, rounds);
        Assert.All(_acknowledged, promise =>
        {
            var order = Assert.Contains(promise.Key, orders);
            Assert.Equal(promise.Value ?? order.Status, order.Status);
        });

        // No kill may cancel an order: there is no other end than these.
        string[] expected = ["as you asked", "completed", "only 0 left of quince", "the payment was declined"];
        Assert.Equal(expected, ends.Select(end => end.Key).Order(StringComparer.Ordinal));
    }

    private Task MoreOrdersAsync(ShopRun run)
    {
        var enough = _acknowledged.Count + OrdersBetweenKills;
        return run.Cluster.UntilAsync("more orders", () => Task.FromResult(_acknowledged.Count >= enough));
    }

    private async Task OrderAsync(ShopRun run)
    {
        while (!_isOver)
        {
            var number = Interlocked.Increment(ref _sent);
            var id = $"order-{number}";
            if (await run.SendAsync(HttpMethod.Put, $"orders/{id}", BasketOf(number)) != HttpStatusCode.Created)
            {
                await Task.Delay(200, Token); // the shop is down
                continue;
            }

            _acknowledged[id] = null;
            switch (number % 7)
            {
                case 0: // the timer ends the grace period
                    break;
                case 1:
                    if (await run.SendAsync(HttpMethod.Post, $"orders/{id}/cancel") == HttpStatusCode.OK)
                        _acknowledged[id] = "cancelled";
                    break;
                default:
                    if (await run.SendAsync(HttpMethod.Post, $"orders/{id}/confirm") == HttpStatusCode.OK)
                        await run.SendAsync(HttpMethod.Get, $"orders/{id}?wait=true");
                    break;
            }
        }
    }

    private static ShopRun.Basket BasketOf(int number)
    {
        var (item, quantity) = (number % 5) switch
        {
            0 => ("quince", 1),
            1 => ("apple", 50),
            2 => ("pear", 3),
            _ => ("apple", 2),
        };
        return new($"customer{number % 100}", item, quantity, number % 3 == 0 ? null : "1 Main Street");
    }
}
