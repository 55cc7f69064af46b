using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using GrainDb.Client;

namespace GrainDb.Benchmarks.Client;

/// <summary>A keyspace for each table. The script has created them, and split some at <c>k1</c>.</summary>
/// <param name="connections">Separated by <c>|</c>. Each transaction takes any of them.</param>
internal sealed class GrainDbBank(string connections) : IBank
{
    private readonly GrainDbClient[] _clients = [.. connections.Split('|').Select(Connect)];
    private readonly ConcurrentDictionary<string, Keyspace<long>> _tables = new(StringComparer.Ordinal);

    public GrainDbClient Any => _clients[Random.Shared.Next(_clients.Length)];

    public async Task CreateAsync(string table, int rows)
    {
        foreach (var some in Enumerable.Range(0, rows).Chunk(1000))
            await Any.TransactAsync(
                some.Aggregate(new TransactionRequest(), (all, row) => all.Put(Of(table), KeyOf(row), 0))
            );
    }

    public async Task<long[]> ReadAsync(string table) =>
        await Of(table)
            .ScanAsync()
            .OrderBy(entry => entry.Key.ToString()[2..], StringComparer.Ordinal)
            .Select(entry => entry.Value)
            .ToArrayAsync();

    public async Task<int> ReadAndTransferAsync(string table, int from, int to, bool namesKeys)
    {
        var (balances, source, target, runs) = (Of(table), KeyOf(from), KeyOf(to), 0);
        await Any.TransactAsync(
            async txn =>
            {
                runs++;
                var (had, has) = (await txn.GetAsync(balances, source), await txn.GetAsync(balances, target));
                await txn.PutAsync(balances, source, had!.Value - 1);
                await txn.PutAsync(balances, target, has!.Value + 1);
            },
            namesKeys ? Claiming(table, source, target) : null
        );
        return runs;
    }

    public Task TransferAsync(string table, int from, int to) =>
        Any.TransactAsync(
            new TransactionRequest()
                .CheckAtLeast(Of(table), KeyOf(from), int.MinValue)
                .Increment(Of(table), KeyOf(from), -1)
                .Increment(Of(table), KeyOf(to), 1)
        );

    public Task DepositAsync(int account, int teller, int branch) =>
        Any.TransactAsync(
            new TransactionRequest()
                .Increment(Of("accounts"), KeyOf(account), 1)
                .Increment(Of("tellers"), KeyOf(teller), 1)
                .Increment(Of("branches"), KeyOf(branch), 1)
                .Put(Of("history"), $"{Guid.NewGuid():N}", 1)
        );

    public Task CreateOrdersAsync(string table) => Task.CompletedTask;

    public Task PutAsync(string table, Order order) =>
        Any.Keyspace<Order>(table).PutAsync(Order.KeyOf(order.Number), order);

    public Task PutManyAsync(string table, IEnumerable<Order> orders) =>
        Any.Keyspace<Order>(table).PutManyAsync(orders.Select(order => ((Key)Order.KeyOf(order.Number), order)));

    public async Task<Order> GetAsync(string table, int number) =>
        (await Any.Keyspace<Order>(table).GetAsync(Order.KeyOf(number)))!.Value;

    public async Task<IReadOnlyList<Order>> ScanAsync(string table, int first, int count)
    {
        var page = await Any.Keyspace<Order>(table).ScanPageAsync(KeyRange.Between(Order.KeyOf(first), null), count);
        return [.. page.Items.Select(entry => entry.Value)];
    }

    public Task IndexOrdersAsync(string table) =>
        Any.Keyspace<Order>(table).CreateIndexAsync("by-customer", prefix: default, [order => order.Customer]);

    public async Task<IReadOnlyList<Order>> QueryAsync(string table, string customer, int count)
    {
        var page = await Any.Keyspace<Order>(table).Query().Where(order => order.Customer == customer).PageAsync(count);
        return page.Index is null
            ? throw new InvalidOperationException("the query did not use its index")
            : [.. page.Items.Select(entry => entry.Value)];
    }

    public void Dispose() => Array.ForEach(_clients, client => client.Dispose());

    /// <summary>Apart, so that the other loads also run on the client of 0.4.0.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static TransactionOptions Claiming(string table, Key source, Key target) =>
        new() { Claim = [new(table, source), new(table, target)] };

    private static GrainDbClient Connect(string connection) =>
        connection.StartsWith(OneName.Prefix, StringComparison.Ordinal) ? OneName.Connect(connection) : new(connection);

    private static Key KeyOf(int row) => $"k{row % 2}{row:0000000}";

    private Keyspace<long> Of(string table) =>
        _tables.GetOrAdd(table, static (name, client) => client.Keyspace<long>(name), _clients[0]);
}
