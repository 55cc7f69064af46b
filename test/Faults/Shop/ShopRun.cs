using System.Globalization;
using System.Net;
using GrainDb.Client;
using GrainDb.Faults.Clusters;

namespace GrainDb.Faults.Shop;

/// <summary>The sample <c>Shop</c>, its partners and a cluster as processes, with an audit of all three.</summary>
internal sealed class ShopRun : IAsyncDisposable
{
    /// <summary>What a piece of any article costs. The bank declines more than 100.</summary>
    public const decimal Price = 2.5m;

    private readonly SampleProcess _shop = new("Shop");
    private readonly SampleProcess _partners = new("Shop.Partners");
    private readonly HttpClient _http = new() { Timeout = Hanging.Limit };
    private readonly Dictionary<string, long> _delivered = [];
    private FaultCluster? _cluster;

    public FaultCluster Cluster => _cluster!;

    /// <summary>The idempotency key of each call that the partners have got.</summary>
    public IEnumerable<string> PartnerCalls =>
        _partners.Output.Split('\n').Where(line => line.StartsWith("call ", StringComparison.Ordinal));

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Connection => $"{string.Join(',', Cluster.Nodes.Select(node => node.Url))};Timeout=60";

    /// <summary>The number of orders that <c>GRAINDB_FAULTS_ORDERS</c> names, or else the usual one.</summary>
    public static int OrdersOr(int usual) =>
        Environment.GetEnvironmentVariable("GRAINDB_FAULTS_ORDERS") is { Length: > 0 } orders
            ? int.Parse(orders, CultureInfo.InvariantCulture)
            : usual;

    public async Task StartAsync(int nodes, TimeSpan paymentTime = default)
    {
        var settings = new Dictionary<string, string>
        {
            ["GrainDb__SagaTargets__0"] = _shop.Url,
            ["GrainDb__SagaTargets__1"] = _partners.Url,
            ["GrainDb__SagaServices__shop__Url"] = $"{_shop.Url}/saga",
            ["GrainDb__SagaServices__mail__Url"] = $"{_partners.Url}/mails",
            ["GrainDb__SagaServices__bank__Url"] = $"{_partners.Url}/payments",
            ["GrainDb__SagaServices__carrier__Url"] = $"{_partners.Url}/parcels",
        };
        var network = new LoopbackNetwork { HasOwnMembership = false };
        _cluster = await FaultCluster.StartEmptyAsync(nodes, network, node => node.Environment = settings, Token);
        await Task.WhenAll(_partners.RestartAsync($"PaymentTime={paymentTime}"), RestartShopAsync());
    }

    public Task RestartShopAsync() => _shop.RestartAsync($"ConnectionStrings:graindb={Connection}");

    public async Task DeliverAsync(IReadOnlyList<string> items, int pieces)
    {
        await EachAsync(items, atOnce: 32, async item =>
        {
            var path = string.Create(CultureInfo.InvariantCulture, $"articles/{item}?add={pieces}&price={Price}");
            Assert.Equal(HttpStatusCode.OK, await SendAsync(HttpMethod.Post, path));
        });
        foreach (var item in items)
            _delivered[item] = _delivered.GetValueOrDefault(item) + pieces;
    }

    /// <summary>Sends one request. Returns null if the shop was down, or died before it responded.</summary>
    public async Task<HttpStatusCode?> SendAsync(HttpMethod method, string path, Basket? basket = null)
    {
        using var request = new HttpRequestMessage(method, $"{_shop.Url}/{path}");
        request.Content = basket is null ? null : JsonContent.Create(basket);
        try
        {
            using var response = await _http.SendAsync(request, Token);
            return response.StatusCode;
        }
        catch (Exception exception) when (NoAnswer.Is(exception, Token))
        {
            return null;
        }
    }

    /// <summary>Places and confirms each order, and may wait for its end. No request may fail.</summary>
    public Task OrderAsync(string name, IEnumerable<string> items, int atOnce, bool waits) =>
        EachAsync(items.Index(), atOnce, async order =>
        {
            var path = $"orders/{name}-{order.Index}";
            var basket = new Basket($"customer{order.Index % 100}", order.Item, Quantity: 2, "1 Main Street");
            Assert.Equal(HttpStatusCode.Created, await SendAsync(HttpMethod.Put, path, basket));
            Assert.Equal(HttpStatusCode.OK, await SendAsync(HttpMethod.Post, $"{path}/confirm"));
            if (waits)
                Assert.Equal(HttpStatusCode.OK, await SendAsync(HttpMethod.Get, $"{path}?wait=true"));
        });

    /// <summary>
    /// Waits until all sagas have ended. Then orders and sagas must be the same ones, and stock, money and parcels must
    /// be what the completed orders say. Returns the orders by their ids.
    /// </summary>
    public async Task<Dictionary<string, Order>> AuditAsync()
    {
        using var db = new GrainDbClient(Connection);
        var sagas = new List<SagaListItem>();

        // A list wakes no saga, so the database must do that by itself.
        await Cluster.UntilAsync("all sagas end", async () =>
        {
            var live = new SagaFilter { Status = "pending,running,waiting,compensating,stuck" };
            if (await db.Sagas.ListAsync(live, Token).AnyAsync(Token))
                return false;
            sagas = await db.Sagas.ListAsync(null, Token).ToListAsync(Token);
            return sagas.TrueForAll(saga => saga.Status is "completed" or "compensated");
        });
        var orders = await db.Keyspace<Order>("shop")
            .ScanAsync(KeyRange.Prefix("orders/"))
            .Select(entry => entry.Value)
            .ToDictionaryAsync(order => order.Id, StringComparer.Ordinal, Token);
        AssertSame(
            orders.Values.Select(order => $"{order.Id} {order.Status}"),
            sagas.Select(saga => $"{saga.Id} {(saga.Status == "compensated" ? "cancelled" : saga.Status)}")
        );

        var paid = orders.Values.Where(order => order.Status == "completed").ToList();
        var sold = paid.ToLookup(order => order.Basket.Item, order => order.Basket.Quantity, StringComparer.Ordinal);
        var articles = await db.Keyspace<Article>("shop").ScanAsync(KeyRange.Prefix("articles/")).ToListAsync(Token);
        AssertSame(
            _delivered.Select(item => $"articles/{item.Key} {item.Value - sold[item.Key].Sum()}"),
            articles.Select(article => $"{article.Key} {article.Value.Left}")
        );

        var charges = (await ReadPartnerAsync<Payment>("payments")).Where(payment => payment.Value.Status == "charged");
        AssertSame(
            paid.Select(order => $"{order.Id}/pay {order.Basket.Customer} {order.Basket.Quantity * Price:0.00}"),
            charges.Select(charge => $"{charge.Key} {charge.Value.Account} {charge.Value.Amount:0.00}")
        );
        AssertSame(
            paid.Where(order => order.Basket.Address is not null).Select(order => $"{order.Id}/ship {order.Basket}"),
            (await ReadPartnerAsync<Basket>("parcels")).Select(parcel => $"{parcel.Key} {parcel.Value}")
        );
        return orders;
    }

    public async ValueTask DisposeAsync()
    {
        await _shop.DisposeAsync();
        await _partners.DisposeAsync();
        if (_cluster is not null)
            await _cluster.DisposeAsync();
        _http.Dispose();
    }

    private static void AssertSame(IEnumerable<string> expected, IEnumerable<string> actual) =>
        Assert.Equal(expected.Order(StringComparer.Ordinal), actual.Order(StringComparer.Ordinal));

    private static Task EachAsync<T>(IEnumerable<T> items, int atOnce, Func<T, Task> action) =>
        Parallel.ForEachAsync(
            items,
            new ParallelOptions { MaxDegreeOfParallelism = atOnce, CancellationToken = Token },
            async (item, _) => await action(item)
        );

    private async Task<Dictionary<string, T>> ReadPartnerAsync<T>(string path) =>
        (await _http.GetFromJsonAsync<Dictionary<string, T>>(new Uri($"{_partners.Url}/{path}"), Token))!;

    internal sealed record Basket(string Customer, string Item, int Quantity, string? Address);

    internal sealed record Order(string Id, Basket Basket, string Status, string? Reason);

    private sealed record Article(long Left);

    private sealed record Payment(string Account, decimal Amount, string Status);
}
