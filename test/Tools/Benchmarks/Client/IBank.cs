namespace GrainDb.Benchmarks.Client;

/// <summary>
/// The same calls on each database. A table has orders, or balances by number that all begin at zero.
/// </summary>
internal interface IBank : IDisposable
{
    Task CreateAsync(string table, int rows);

    Task<long[]> ReadAsync(string table);

    /// <summary>Reads two balances, and writes them back with one unit moved. Returns how often that ran.</summary>
    Task<int> ReadAndTransferAsync(string table, int from, int to, bool namesKeys);

    /// <summary>Moves one unit in one round trip.</summary>
    Task TransferAsync(string table, int from, int to);

    /// <summary>TPC-B in one round trip: adds one unit to three balances, and a row to the history.</summary>
    Task DepositAsync(int account, int teller, int branch);

    Task CreateOrdersAsync(string table);

    Task PutAsync(string table, Order order);

    Task PutManyAsync(string table, IEnumerable<Order> orders) =>
        Parallel.ForEachAsync(orders, new ParallelOptions { MaxDegreeOfParallelism = 64 }, (order, _) =>
            new(PutAsync(table, order))
        );

    Task<Order> GetAsync(string table, int number);

    Task<IReadOnlyList<Order>> ScanAsync(string table, int first, int count);

    /// <summary>Indexes the orders by their customer, and waits until the index can serve.</summary>
    Task IndexOrdersAsync(string table);

    /// <summary>Finds the first orders of a customer by that index, in the order of their keys.</summary>
    Task<IReadOnlyList<Order>> QueryAsync(string table, string customer, int count);
}
