using GrainDb.Client;

namespace GrainDb.Faults.Chores;

/// <summary>
/// One client of the application. Nobody else writes its customers' orders, and it makes one call at a time, so it
/// knows the exact answer to each. It often asks for what its last put has changed, where a late index would show.
/// </summary>
internal sealed class OrderClient
{
    private readonly Keyspace<Order> _orders;
    private readonly Random _random;
    private readonly bool _queries;
    private readonly Order[] _loaded;
    private readonly Dictionary<int, Order> _now;
    private readonly List<Order> _puts = [];
    private (Order Before, Order After) _last;
    private volatile int _acknowledged;

    /// <param name="orders">The keyspace.</param>
    /// <param name="loaded">All orders of its customers.</param>
    /// <param name="queries">A client that waits for an index makes no other calls, so some must not query.</param>
    /// <param name="seed">Chooses its calls.</param>
    public OrderClient(Keyspace<Order> orders, Order[] loaded, bool queries, int seed)
    {
        _orders = orders;
        _loaded = loaded;
        _queries = queries;
        _random = new(seed);
        _now = loaded.ToDictionary(order => order.Number);
        _last = (loaded[0], loaded[0]);
    }

    public int Acknowledged => _acknowledged;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private Order Any => _now[_loaded[_random.Next(_loaded.Length)].Number];

    public bool Owns(Order order) => _now.ContainsKey(order.Number);

    /// <summary>Its orders after so many of its puts. The client must have stopped.</summary>
    public IEnumerable<Order> After(int puts) =>
        _puts.Take(puts).Reverse().Concat(_loaded).DistinctBy(row => row.Number);

    public Task CallAsync() =>
        _random.Next(20) switch
        {
            0 when _queries => QueryAsync(_last.Before.Customer),
            1 when _queries => QueryAsync(_last.After.Customer),
            < 6 => PutAsync(),
            < 10 => GetAsync(_last.After),
            _ => GetAsync(Any),
        };

    private async Task PutAsync()
    {
        var before = Any;
        var after = before with { Customer = Any.Customer, Revision = _puts.Count + 1 };
        await _orders.PutAsync(Order.KeyOf(after.Number), after, null, Ending);
        _now[after.Number] = after;
        _puts.Add(after);
        _last = (before, after);
        _acknowledged = _puts.Count;
    }

    private async Task GetAsync(Order expected) =>
        Assert.Equal(expected, (await _orders.GetAsync(Order.KeyOf(expected.Number), Ending))?.Value);

    private async Task QueryAsync(string customer)
    {
        var found = await _orders.Query().Where(order => order.Customer == customer).ToListAsync(Ending);
        Assert.Equal(
            _now.Values.Where(order => order.Customer == customer).OrderBy(order => order.Number),
            found.Select(entry => entry.Value).OrderBy(order => order.Number)
        );
    }
}
