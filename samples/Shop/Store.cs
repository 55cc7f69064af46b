using GrainDb.Client;

namespace GrainDb.Shop;

/// <summary>What a customer orders. Without an address, the customer collects it.</summary>
internal sealed record Basket(string Customer, string Item, int Quantity, string? Address = null);

/// <summary>Its status goes from <c>placed</c> over <c>accepted</c> to <c>completed</c> or <c>cancelled</c>.</summary>
internal sealed record Order(string Id, Basket Basket, DateTimeOffset Placed, string Status, string? Reason = null);

internal sealed record Article(decimal Price, long Left);

/// <summary>The shop's keyspace. All state is there, so any number of shops can run side by side.</summary>
internal sealed class Store(GrainDbClient db)
{
    public const string OrderPrefix = "orders/";
    private const string Name = "shop";

    public Keyspace<Order> Orders { get; } = db.Keyspace<Order>(Name);
    public Keyspace<Article> Articles { get; } = db.Keyspace<Article>(Name);

    public static Key OrderKey(string id) => OrderPrefix + id;

    public static Key ArticleKey(string item) => "articles/" + item;

    /// <summary>Creates what is missing. Every shop calls it at each start.</summary>
    public async Task PrepareAsync()
    {
        await db.CreateKeyspaceAsync(Name);
        await Orders.CreateIndexAsync("by-customer", OrderPrefix, [o => o.Basket.Customer, o => o.Placed]);
    }

    public async Task<Order?> FindOrderAsync(Transaction txn, string id) =>
        (await txn.GetAsync(Orders, OrderKey(id)))?.Value;

    public async Task<Article?> FindArticleAsync(Transaction txn, string item) =>
        (await txn.GetAsync(Articles, ArticleKey(item)))?.Value;

    public async Task<Order> SetStatusAsync(Transaction txn, string id, string status, string? reason = null)
    {
        var order = (await FindOrderAsync(txn, id))! with { Status = status, Reason = reason };
        await txn.PutAsync(Orders, OrderKey(id), order);
        return order;
    }

    public async Task AddStockAsync(Transaction txn, string item, int pieces)
    {
        var article = (await FindArticleAsync(txn, item))!;
        await txn.PutAsync(Articles, ArticleKey(item), article with { Left = article.Left + pieces });
    }
}
