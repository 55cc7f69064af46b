using GrainDb.Client;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Eventual;

namespace GrainDb.Faults.Chores;

/// <summary>
/// The calls beside a chore, up to 500 a second. A wrong answer or a failed call ends it, and so fails the test. The
/// exception is <c>index_not_ready</c> during a build or an expiry, which have no writer that waits for the index.
/// </summary>
internal sealed class Application : IAsyncDisposable
{
    private const int Writers = 9;
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(20);

    private readonly Keyspace<Order> _orders;
    private readonly bool _mayLackIndex;
    private readonly List<Task> _loops;
    private volatile Milestone _milestone = new(Writers + 1, times: 1);
    private volatile bool _stops;
    private int _calls;
    private int _refusedQueries;

    public Application(Keyspace<Order> orders, bool mayLackIndex, int seed)
    {
        _orders = orders;
        _mayLackIndex = mayLackIndex;
        Clients =
        [
            .. Order
                .All.Where(order => !Order.IsOld(order.Number))
                .GroupBy(order => order.Number % Order.CustomersOfKind % Writers)
                .Select(own => new OrderClient(orders, [.. own], own.Key % 2 == 0, seed + own.Key)),
        ];
        var random = new Random(seed);
        _loops =
        [
            .. Clients.Select((client, number) => RepeatAsync(number, Pace, client.CallAsync)),
            RepeatAsync(Writers, Pace * 5, () => QueryOldOrdersAsync(random.Next(Order.CustomersOfKind))),
        ];
    }

    public IReadOnlyList<OrderClient> Clients { get; }

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    /// <summary>Waits for a task, and fails as soon as the application does.</summary>
    public async Task BesideAsync(Task task) =>
        await await Task.WhenAny([.. _loops, task]).WaitAsync(Hanging.Limit, Ending);

    /// <summary>Waits until every client has got further answers.</summary>
    public Task AnsweredAsync()
    {
        _milestone = new(Writers + 1, times: 20);
        return BesideAsync(_milestone.Reached);
    }

    public async Task StopAsync()
    {
        _stops = true;
        await Task.WhenAll(_loops).WaitAsync(Hanging.Limit, Ending);
        Report.Say(
            $"{_calls} right answers, {Clients.Sum(client => client.Acknowledged)} of them to puts; "
                + $"{_refusedQueries} queries got index_not_ready"
        );
    }

    /// <summary>Ignores failed calls, which would hide the failure that has ended the test.</summary>
    public async ValueTask DisposeAsync()
    {
        _stops = true;
        await Task.WhenAll(_loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RepeatAsync(int client, TimeSpan pace, Func<Task> call)
    {
        using var timer = new PeriodicTimer(pace);
        while (await timer.WaitForNextTickAsync(Ending) && !_stops)
        {
            await StartingNodes.GiveWayAsync();
            try
            {
                await call();
                Interlocked.Increment(ref _calls);
                _milestone.Count(client);
            }
            catch (GrainDbException refused) when (_mayLackIndex && refused.Code == "index_not_ready")
            {
                Interlocked.Increment(ref _refusedQueries);
            }
        }
    }

    /// <summary>
    /// A chore only takes old orders away from their customer. So a query has no order that the reads before it lack,
    /// and every order that the reads after it have.
    /// </summary>
    private async Task QueryOldOrdersAsync(int first)
    {
        var customer = Order.Loaded(Order.FirstOld + first).Customer;
        Key[] keys =
        [
            .. Enumerable
                .Range(0, Order.OfCustomer)
                .Select(nth => Order.KeyOf(Order.FirstOld + first + (nth * Order.CustomersOfKind))),
        ];

        var before = await ReadAsync();
        var found = await _orders.Query().Where(order => order.Customer == customer).ToListAsync(Ending);
        var after = await ReadAsync();

        Assert.Distinct(found.Select(entry => entry.Key));
        Assert.Subset(before, found.Select(entry => entry.Value).ToHashSet());
        Assert.Superset(after, found.Select(entry => entry.Value).ToHashSet());

        async Task<HashSet<Order>> ReadAsync() =>
            [
                .. (await _orders.GetManyAsync(keys, Ending))
                    .Select(entry => entry?.Value)
                    .OfType<Order>()
                    .Where(order => order.Customer == customer),
            ];
    }
}
