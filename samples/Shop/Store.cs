using System.Runtime.CompilerServices;
using GrainDb.Client;

namespace GrainDb.Shop;

internal sealed record Order(string Item, int Quantity);

internal sealed record Stock(string Item, long Left);

internal enum Placement
{
    Placed,
    PlacedBefore,
    SoldOut,
    IdTaken,
}

/// <summary>Orders and stock. All state is in the database, so any number of shops can run side by side.</summary>
internal sealed class Store(GrainDbClient db)
{
    public const string OrderPrefix = "shop/orders/";
    public const string StockPrefix = "shop/stock/";

    private readonly Keyspace<Order> _orders = db.Keyspace<Order>("default");
    private readonly Keyspace<long> _stock = db.Keyspace<long>("default");

    public async Task<Stock> RestockAsync(string item, int quantity) =>
        new(item, await _stock.IncrementAsync(StockPrefix + item, quantity));

    public async Task<Order?> FindAsync(string id) => (await _orders.GetAsync(OrderPrefix + id))?.Value;

    /// <summary>
    /// Stores the order and takes its stock, or does neither. The buyer chooses the id, so an order that is sent twice
    /// is sold once.
    /// </summary>
    public async Task<Placement> PlaceAsync(string id, Order order)
    {
        var (orderKey, stockKey) = (OrderPrefix + id, StockPrefix + order.Item);
        var sale = await db.TransactAsync(
            new TransactionRequest()
                .CheckExists(_orders, orderKey, exists: false)
                .CheckAtLeast(_stock, stockKey, order.Quantity)
                .Read(_orders, orderKey)
                .Increment(_stock, stockKey, -order.Quantity)
                .Put(_orders, orderKey, order)
        );
        if (sale.IsCommitted)
            return Placement.Placed;
        if (sale.Get(_orders, orderKey) is not { } earlier)
            return Placement.SoldOut;
        return earlier.Value == order ? Placement.PlacedBefore : Placement.IdTaken;
    }

    /// <summary>
    /// The present stock and then every change. The watch begins at the scan's snapshot, so no sale falls between them.
    /// </summary>
    public async IAsyncEnumerable<Stock> FollowStockAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var scan = _stock.ScanAsync(KeyRange.Prefix(StockPrefix));
        await foreach (var entry in scan.WithCancellation(cancellationToken))
            yield return new(ItemOf(entry.Key), entry.Value);
        await foreach (var change in _stock.WatchAsync(StockPrefix, scan.ReadTimestamp, cancellationToken))
            yield return new(ItemOf(change.Key), change.Value);
    }

    private static string ItemOf(Key key) => key.ToString()[StockPrefix.Length..];
}
