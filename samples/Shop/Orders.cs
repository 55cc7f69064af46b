using GrainDb.Client;

namespace GrainDb.Shop;

/// <summary>What customers call. Each change of an order commits together with the change of its saga.</summary>
internal static class Orders
{
    /// <summary>The customer chooses the id, so an order that is sent twice is sold once.</summary>
    public static async Task<IResult> PlaceAsync(string id, Basket basket, GrainDbClient db, Store store)
    {
        if (basket is not { Customer.Length: > 0, Item.Length: > 0 and <= 100, Quantity: > 0 })
            return Results.BadRequest("an order needs a customer, an item, and a quantity of at least 1");

        return await db.TransactAsync(async txn =>
        {
            if (await store.FindOrderAsync(txn, id) is { } earlier)
                return earlier.Basket == basket ? Results.Ok(earlier) : Results.Conflict("another order has this id");

            var order = new Order(id, basket, DateTimeOffset.UtcNow, "placed");
            await txn.PutAsync(store.Orders, Store.OrderKey(id), order);
            await txn.StartSagaAsync("order", id, basket);
            return Results.Created((string?)null, order);
        });
    }

    /// <summary>Ends the grace period early.</summary>
    public static Task<IResult> ConfirmAsync(string id, GrainDbClient db, Store store) =>
        db.TransactAsync(async txn =>
        {
            var order = await store.FindOrderAsync(txn, id);
            if (order?.Status == "placed")
            {
                order = await store.SetStatusAsync(txn, id, "accepted");
                await txn.SignalSagaAsync(id, "confirmed");
            }
            return Show(order, isAsAsked: order?.Status != "cancelled");
        });

    /// <summary>Succeeds only in the grace period.</summary>
    public static Task<IResult> CancelAsync(string id, GrainDbClient db, Store store) =>
        db.TransactAsync(async txn =>
        {
            var order = await store.FindOrderAsync(txn, id);
            if (order?.Status == "placed")
            {
                order = await store.SetStatusAsync(txn, id, "cancelled", "as you asked");
                await txn.CancelSagaAsync(id, "the customer asked for it");
            }
            return Show(order, isAsAsked: order?.Status == "cancelled");
        });

    public static async Task<IResult> GetAsync(
        string id,
        bool? wait,
        GrainDbClient db,
        Store store,
        CancellationToken aborted
    )
    {
        var order = (await store.Orders.GetAsync(Store.OrderKey(id), aborted))?.Value;
        if (wait == true && order?.Status is "placed" or "accepted")
        {
            var saga = await db.Sagas.WaitAsync(id, aborted);
            order = (await store.Orders.GetAsync(Store.OrderKey(id), aborted))?.Value;

            // If the saga has turned back before its first step committed, no undo has told the order.
            if (saga.Status == "compensated" && order?.Status != "cancelled")
                order = await db.TransactAsync(
                    txn => store.SetStatusAsync(txn, id, "cancelled", "the shop could not accept the order"),
                    cancellationToken: aborted
                );
        }
        return Show(order);
    }

    public static IAsyncEnumerable<Order> ListAsync(string customer, Store store) =>
        store
            .Orders.Query(Store.OrderPrefix)
            .Where(o => o.Basket.Customer == customer)
            .OrderByDescending(o => o.Placed)
            .Take(20)
            .Select(found => found.Value);

    private static IResult Show(Order? order, bool isAsAsked = true)
    {
        if (order is null)
            return Results.NotFound();
        return isAsAsked ? Results.Ok(order) : Results.Conflict(order);
    }
}
