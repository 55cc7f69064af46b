using GrainDb.Client;
using GrainDb.Server;

namespace GrainDb.Shop;

/// <summary>
/// A reservation is a saga. It holds stock and waits for the payment. If none comes in time, or the buyer cancels, the
/// stock goes back. The node runs the steps, each with exactly one effect, also if the shop is killed in between.
/// </summary>
internal static class Reservations
{
    public const string Saga = "reservation";
    public const string Paid = "paid";

    private const string Definition = """
        {"steps": [
          {"name":"hold", "service":"shop", "action":"hold", "compensation":"release"},
          {"name":"sell", "service":"shop", "action":"sell", "kind":"pivot", "waitFor":"paid"}],
         "deadline":"15m"}
        """;

    public static ISiloBuilder AddReservations(this ISiloBuilder silo) =>
        silo.AddSagaStep<HoldStock>(service: "shop", action: "hold", compensation: "release")
            .AddSagaStep<Sell>(service: "shop", action: "sell")
            .AddStartupTask(DefineAsync);

    private static async Task DefineAsync(IServiceProvider services, CancellationToken cancellationToken)
    {
        await services.GetRequiredService<LocalDatabase>().WaitUntilReadyAsync(cancellationToken);
        var db = services.GetRequiredService<GrainDbClient>();
        await db.Sagas.DefineAsync(Saga, version: 1, Definition, cancellationToken);
    }
}

/// <summary>Takes an order's stock, and returns how much it took.</summary>
internal sealed class HoldStock(GrainDbClient db) : TransactionalStep<Order, int>
{
    private readonly Keyspace<long> _stock = db.Keyspace<long>("default");

    public override async Task<int> DoAsync(Order input, Transaction txn, StepContext context)
    {
        var left = await LeftAsync(input, txn);
        if (left < input.Quantity)
            throw new StepRejectedException("sold out");
        await txn.PutAsync(_stock, Store.StockPrefix + input.Item, left - input.Quantity);
        return input.Quantity;
    }

    public override async Task UndoAsync(Order input, int output, Transaction txn, StepContext context) =>
        await txn.PutAsync(_stock, Store.StockPrefix + input.Item, await LeftAsync(input, txn) + output);

    private async Task<long> LeftAsync(Order order, Transaction txn) =>
        (await txn.GetAsync(_stock, Store.StockPrefix + order.Item))?.Value ?? 0;
}

/// <summary>Stores a paid reservation as the order of its id.</summary>
internal sealed class Sell(GrainDbClient db) : TransactionalStep<Order, string>
{
    private readonly Keyspace<Order> _orders = db.Keyspace<Order>("default");

    public override async Task<string> DoAsync(Order input, Transaction txn, StepContext context)
    {
        var key = Store.OrderPrefix + context.SagaId;
        if (await txn.GetAsync(_orders, key) is not null)
            throw new StepRejectedException("another order has this id");
        await txn.PutAsync(_orders, key, input);
        return key;
    }
}
