using System.Diagnostics;

namespace GrainDb.Faults.Shop;

/// <summary>All orders of a sale take their stock from one key. It is timed beside orders for many articles.</summary>
public sealed class SaleTests
{
    private const int AtOnce = 256;

    [LongFact]
    public async Task All_orders_for_one_article_complete()
    {
        var count = ShopRun.OrdersOr(3_000);
        var warmUp = count / 5;
        await using var run = new ShopRun();
        await run.StartAsync(nodes: 3);
        var items = Enumerable.Range(0, count).Select(number => $"item{number}").ToList();
        await run.DeliverAsync(items, pieces: 4);
        await run.DeliverAsync(["sale"], pieces: 2 * count);
        await run.OrderAsync("warm", items.Take(warmUp), AtOnce, waits: true);

        var different = await TimeAsync("different", items);
        var one = await TimeAsync("one", Enumerable.Repeat("sale", count));

        var orders = await run.AuditAsync();
        Assert.Equal(warmUp + (2 * count), orders.Values.Count(order => order.Status == "completed"));
        Report.Say($"one article takes {one / different:0.00} times as long");
        Promised.Within(3 * different, one, "the sale");

        async Task<TimeSpan> TimeAsync(string name, IEnumerable<string> ordered)
        {
            var began = Stopwatch.GetTimestamp();
            await run.OrderAsync(name, ordered, AtOnce, waits: true);
            var took = Stopwatch.GetElapsedTime(began);
            Report.Say($"{name}: {count} orders in {took.TotalSeconds:0.0} s");
            return took;
        }
    }
}
