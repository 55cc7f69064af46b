using GrainDb.AspNetCore;
using GrainDb.Client;

namespace GrainDb.Shop;

internal sealed record Bill(decimal Total);

/// <summary>The way of an order from its grace period to its parcel. The database runs it.</summary>
internal static class OrderSaga
{
    private const string Definition = """
        {"steps": [
          {"name":"accept", "service":"shop", "action":"accept", "compensation":"decline",
           "after":"1m", "waitFor":"confirmed"},
          {"name":"stock", "service":"shop", "action":"take", "compensation":"return"},
          {"name":"mail", "service":"mail", "action":"send", "needsUndo":false, "optional":true,
           "input":{"to":"$.input.customer", "total":"$.steps.stock.total"}, "retry":{"forwardAttempts":5}},
          {"name":"pay", "service":"bank", "action":"charge", "compensation":"refund", "kind":"pivot",
           "input":{"account":"$.input.customer", "amount":"$.steps.stock.total"}},
          {"name":"ship", "service":"carrier", "action":"ship", "kind":"retriable",
           "if":{"path":"$.input.address", "notEquals":null}},
          {"name":"complete", "service":"shop", "action":"complete", "kind":"retriable"}]}
        """;

    public static async Task DefineAsync(GrainDbClient db)
    {
        await db.Sagas.RegisterActionAsync("mail", "send");
        await db.Sagas.RegisterActionAsync("bank", "charge", compensation: "refund");
        await db.Sagas.RegisterActionAsync("carrier", "ship");
        await db.Sagas.DefineAsync("order", version: 1, Definition);
    }

    /// <summary>The shop's own steps. Each has its effect exactly once, whichever process is killed.</summary>
    public static void MapSteps(WebApplication app, Store store)
    {
        app.MapSagaStep<Basket>(
            "/saga",
            service: "shop",
            action: "accept",
            run: async (_, txn, context) =>
            {
                // The customer can cancel while this call is on its way.
                if (await store.FindOrderAsync(txn, context.SagaId) is { Status: "cancelled" })
                    throw new SagaStepRejectedException("the order is cancelled");
                await store.SetStatusAsync(txn, context.SagaId, "accepted");
            },
            compensation: "decline",
            undo: (_, txn, context) => store.SetStatusAsync(txn, context.SagaId, "cancelled", context.Cause?.Reason)
        );

        app.MapSagaStep<Basket, Bill>(
            "/saga",
            service: "shop",
            action: "take",
            run: async (basket, txn, _) =>
            {
                var article = await store.FindArticleAsync(txn, basket.Item);
                if (article is null || article.Left < basket.Quantity)
                    throw new SagaStepRejectedException($"only {article?.Left ?? 0} left of {basket.Item}");
                await store.AddStockAsync(txn, basket.Item, -basket.Quantity);
                return new Bill(article.Price * basket.Quantity);
            },
            compensation: "return",
            undo: (basket, _, txn, _) => store.AddStockAsync(txn, basket.Item, basket.Quantity)
        );

        app.MapSagaStep<Basket>("/saga", service: "shop", action: "complete", run: (_, txn, context) =>
            store.SetStatusAsync(txn, context.SagaId, "completed")
        );
    }
}
