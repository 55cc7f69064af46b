using GrainDb.Client;

namespace GrainDb.Paths.Tests.Hosts;

public sealed record Article(string Barcode, string Shelf, int Price);

/// <summary>The data layer of an application. It knows only the client, and not where that leads.</summary>
/// <param name="db">The client of either host.</param>
/// <param name="shop">Begins all its keys and names.</param>
public sealed class ShopRepository(GrainDbClient db, string shop)
{
    private const string Delivery = """
        {"steps":[{"name":"ship","service":"shipping","action":"create","compensation":"cancel","waitFor":"paid",
                   "input":{"order":"$.id","lines":"$.input"}}]}
        """;

    private readonly Keyspace<long> _stock = db.Keyspace<long>("default");
    private readonly Keyspace<string> _staff = db.Keyspace<string>("default");
    private readonly Keyspace<Article> _articles = db.Keyspace<Article>("default")
        .WithUnique($"barcode-{shop}", $"{shop}/articles/", [article => article.Barcode]);

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    public Task<string?> TryAddAsync(string sku, Article article) =>
        _articles.TryAddAsync(ArticleKey(sku), article, null, Ending);

    public Task<string?> TryReplaceAsync(string sku, Article article, string version) =>
        _articles.TryUpdateAsync(ArticleKey(sku), article, version, null, Ending);

    public Task SetPriceAsync(string sku, int price) =>
        _articles.UpdateAsync(ArticleKey(sku), found => found!.Value with { Price = price }, null, Ending);

    public Task<bool> RemoveAsync(string sku) => _articles.DeleteIfExistsAsync(ArticleKey(sku), Ending);

    public async Task<Article?> FindAsync(string sku) => (await _articles.GetAsync(ArticleKey(sku), Ending))?.Value;

    public async Task<string?> FindSkuAsync(string barcode) =>
        await _articles.GetByUniqueAsync($"barcode-{shop}", [barcode], Ending) is { } found ? NameOf(found.Key) : null;

    public Task CreateIndexAsync() =>
        _articles.CreateIndexAsync($"shelf-{shop}", ArticleKey(""), [each => each.Shelf, each => each.Price], Ending);

    public Task DeleteIndexAsync() => _articles.DeleteIndexAsync($"shelf-{shop}", Ending);

    /// <summary>Returns two articles of a shelf, the cheapest first.</summary>
    public Task<Page<Article>> BrowseAsync(string shelf, string? cursor) =>
        _articles
            .Query(ArticleKey(""))
            .Where(article => article.Shelf == shelf)
            .OrderBy(article => article.Price)
            .PageAsync(2, cursor, Ending);

    public Task<IReadOnlyDictionary<string, decimal>> SumPricesByShelfAsync() =>
        _articles.Query(ArticleKey("")).SumByAsync(article => article.Shelf, article => article.Price, Ending);

    /// <summary>Returns the prices that an article has had, the newest first, and null for a removal.</summary>
    public IAsyncEnumerable<int?> GetPricesAsync(string sku) =>
        _articles.HistoryAsync(ArticleKey(sku), Ending).Select(version => version.Value?.Price);

    public IAsyncEnumerable<(string Sku, int? Price, string Cursor)> WatchPricesAsync(string from) =>
        _articles
            .WatchAsync(ArticleKey(""), from, Ending)
            .Select(change => (NameOf(change.Key), change.Value?.Price, change.Cursor));

    /// <summary>Returns the new stock.</summary>
    public Task<long> RestockAsync(string place, long count) =>
        _stock.IncrementAsync(StockKey(place), count, null, Ending);

    /// <summary>Moves stock in one request, if there is enough.</summary>
    public async Task<bool> TryMoveAsync(string from, string to, long count)
    {
        var request = new TransactionRequest()
            .CheckAtLeast(_stock, StockKey(from), count)
            .Increment(_stock, StockKey(from), -count)
            .Increment(_stock, StockKey(to), count);
        return (await db.TransactAsync(request, Ending)).IsCommitted;
    }

    /// <summary>Takes one piece in an interactive transaction, if there is one.</summary>
    public Task<bool> TrySellAsync(string place) =>
        db.TransactAsync(
            async txn =>
            {
                if (await txn.GetAsync(_stock, StockKey(place), Ending) is not { Value: > 0 } left)
                    return false;
                await txn.PutAsync(_stock, StockKey(place), left.Value - 1, null, Ending);
                return true;
            },
            new() { RetryFor = Hanging.Limit },
            Ending
        );

    public async Task<List<long>> ListStockAsync() =>
        await _stock.ScanAsync(KeyRange.Prefix(StockKey(""))).Select(entry => entry.Value).ToListAsync(Ending);

    /// <summary>The clerk is present until the lease ends.</summary>
    public async Task<Lease> CheckInAsync(string clerk)
    {
        var lease = await db.GrantLeaseAsync(TimeSpan.FromHours(1), Ending);
        await _staff.With(lease).PutAsync($"{shop}/present/{clerk}", clerk, null, Ending);
        return lease;
    }

    public async Task<List<string>> ListPresentAsync() =>
        await _staff.ScanKeysAsync(KeyRange.Prefix($"{shop}/present/"), Ending).Select(NameOf).ToListAsync(Ending);

    public Task<LockHandle?> TryOpenTillAsync(string clerk) =>
        _staff.TryLockAsync($"{shop}/till", clerk, TimeSpan.FromHours(1), Ending);

    public async Task OrderAsync(string order, string sku, int quantity)
    {
        await db.Sagas.DefineAsync("delivery", 1, Delivery, Ending);
        await db.Sagas.StartAsync("delivery", $"{shop}-{order}", new[] { new { sku, quantity } }, Ending);
    }

    public async Task<Saga> PayAsync(string order)
    {
        await db.Sagas.SignalAsync($"{shop}-{order}", "paid", Ending);
        return await db.Sagas.WaitAsync($"{shop}-{order}", Ending);
    }

    public async Task<Saga> CancelAsync(string order)
    {
        await db.Sagas.CancelAsync($"{shop}-{order}", Ending);
        return await db.Sagas.WaitAsync($"{shop}-{order}", Ending);
    }

    private static string NameOf(Key key) => key.ToString().Split('/')[^1];

    private string ArticleKey(string sku) => $"{shop}/articles/{sku}";

    private string StockKey(string place) => $"{shop}/stock/{place}";
}
