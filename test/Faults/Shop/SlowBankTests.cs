namespace GrainDb.Faults.Shop;

/// <summary>
/// The bank takes ten seconds for each payment, and drops one whose caller has hung up. One node gets so many orders at
/// once that the last ones wait for their turn for longer than the step's timeout.
/// </summary>
public sealed class SlowBankTests
{
    [LongFact]
    public async Task All_orders_complete_and_no_call_is_made_twice()
    {
        var count = ShopRun.OrdersOr(2_000);
        await using var run = new ShopRun();
        await run.StartAsync(nodes: 1, paymentTime: TimeSpan.FromSeconds(10));
        var items = Enumerable.Range(0, count).Select(number => $"item{number}").ToList();
        await run.DeliverAsync(items, pieces: 2);

        await run.OrderAsync("slow", items, atOnce: 64, waits: false);

        var orders = await run.AuditAsync();
        Assert.Equal(count, orders.Values.Count(order => order.Status == "completed"));
        var calls = Enumerable
            .Range(0, count)
            .SelectMany(_ => new[] { "mail", "pay", "ship" }, (number, step) => $"call slow-{number}/{step}/do");
        Assert.Equal(calls.Order(StringComparer.Ordinal), run.PartnerCalls.Order(StringComparer.Ordinal));
    }
}
