using System.Diagnostics;

namespace GrainDb.Benchmarks.Client;

/// <summary>
/// Transactions, gets, puts, scans and queries through the .NET clients of GrainDb and PostgreSQL. Each line of the
/// input asks for a round: client, connection string, work, table, tasks, seconds, and whether it has the table alone.
/// A failed call, a wrong order or a wrong balance ends the program.
/// </summary>
/// <param name="orders">How many orders there are. It is a multiple of <see cref="OrdersOfQuery"/>.</param>
internal sealed class TransactionLoads(int orders)
{
    private const int RewrittenOrders = 10_000;
    private const int VersionsOfOrder = 12;
    private const int OrdersOfScan = 100;
    private const int OrdersOfQuery = 20;

    private static readonly Dictionary<string, int> Rows = new(StringComparer.Ordinal)
    {
        ["many"] = 10_000,
        ["whole"] = 10_000,
        ["few"] = 20,
        ["accounts"] = 10_000,
        ["tellers"] = 100,
        ["branches"] = 10,
        ["history"] = 0,
    };

    private int Customers => orders / OrdersOfQuery;

    public async Task RunAsync(TextReader input, TextWriter output)
    {
        var banks = new Dictionary<string, IBank>(StringComparer.Ordinal);
        while (
            (await input.ReadLineAsync())?.Split(' ')
                is [var kind, var connection, var work, var table, var tasks, var seconds, var use]
        )
        {
            if (!banks.TryGetValue(connection, out var bank))
                banks[connection] = bank =
                    kind == "postgres" ? new PostgresBank(connection) : new GrainDbBank(connection);
            var (many, lasting) = (int.Parse(tasks), int.Parse(seconds));
            await output.WriteLineAsync(
                work switch
                {
                    "fill" => await FillAsync(bank),
                    "index" => await IndexAsync(bank, table),
                    "query" => await MeasureAsync(() => QueryAsync(bank, table), many, lasting),
                    "reread" or "requery" or "watched" => await ReadsAfterCommits.MeasureAsync(
                        ((GrainDbBank)bank).Any,
                        work,
                        call => MeasureAsync(call, tasks: 1, lasting)
                    ),
                    "get" or "put" or "scan" => await MeasureAsync(() => CallAsync(bank, work, table), many, lasting),
                    _ => await RoundAsync(bank, work, table, many, lasting, isAlone: use == "alone"),
                }
            );
        }

        foreach (var bank in banks.Values)
            bank.Dispose();
    }

    /// <summary>Puts have a table of their own, so that the orders which are read keep their versions.</summary>
    private async Task<string> FillAsync(IBank bank)
    {
        foreach (var (name, rows) in Rows)
            await bank.CreateAsync(name, rows);
        await bank.CreateOrdersAsync("orders");
        await bank.CreateOrdersAsync("drafts");
        await bank.PutManyAsync("orders", Enumerable.Range(0, orders).Select(OrderOf));
        await Parallel.ForAsync(
            0,
            RewrittenOrders * (VersionsOfOrder - 1),
            new ParallelOptions { MaxDegreeOfParallelism = 64 },
            (i, _) => new(bank.PutAsync("orders", OrderOf(i % RewrittenOrders)))
        );
        return "filled";
    }

    private Order OrderOf(int number) => Order.Of(number) with { Customer = CustomerOf(number) };

    private string CustomerOf(int number) => $"customer-{number % Customers}";

    private static async Task<string> IndexAsync(IBank bank, string table)
    {
        await bank.IndexOrdersAsync(table);
        return "indexed";
    }

    private async Task<int> QueryAsync(IBank bank, string table)
    {
        var first = Random.Shared.Next(Customers);
        var found = await bank.QueryAsync(table, CustomerOf(first), OrdersOfQuery);
        if (found.Count != OrdersOfQuery || found[^1].Number != first + orders - Customers)
            throw new InvalidOperationException($"the query of {CustomerOf(first)} gave other orders");
        return 1;
    }

    private async Task<int> CallAsync(IBank bank, string work, string table)
    {
        var number = Random.Shared.Next(orders - OrdersOfScan);
        if (work == "put")
            await bank.PutAsync(table, OrderOf(number));
        else if (
            work == "get"
                ? (await bank.GetAsync(table, number)).Number != number
                : (await bank.ScanAsync(table, number, OrdersOfScan))[^1].Number != number + OrdersOfScan - 1
        )
            throw new InvalidOperationException($"the {work} of order {number} gave another one");
        return 1;
    }

    private static async Task<string> RoundAsync(
        IBank bank,
        string work,
        string table,
        int tasks,
        int seconds,
        bool isAlone
    )
    {
        var expected = new Dictionary<string, long[]>(StringComparer.Ordinal);
        foreach (var name in work == "tpcb" ? ["accounts", "tellers", "branches"] : new[] { table })
            expected[name] = await bank.ReadAsync(name);
        var report = await MeasureAsync(work == "tpcb" ? DepositAsync : TransferAsync, tasks, seconds);
        foreach (var (name, balances) in expected)
        {
            var found = await bank.ReadAsync(name);
            if (isAlone ? !found.SequenceEqual(balances) : found.Sum() != balances.Sum())
                throw new InvalidOperationException($"the balances of {name} are not those of the commits");
        }

        return report;

        int Add(string name, int row, int amount)
        {
            Interlocked.Add(ref expected[name][row], amount);
            return row;
        }

        async Task<int> DepositAsync()
        {
            await bank.DepositAsync(
                Add("accounts", Any("accounts"), 1),
                Add("tellers", Any("tellers"), 1),
                Add("branches", Any("branches"), 1)
            );
            return 1;
        }

        // In a table that the script has split, even and odd rows lie in different ranges.
        async Task<int> TransferAsync()
        {
            var from = Add(table, Any(table), -1);
            var to = Add(table, (Any(table) & ~1) | (~from & 1), 1);
            if (work != "transfer")
                return await bank.ReadAndTransferAsync(table, from, to, namesKeys: work == "named");
            await bank.TransferAsync(table, from, to);
            return 1;
        }
    }

    private static int Any(string table) => Random.Shared.Next(Rows[table]);

    /// <returns>Commits, commits a second, the p99 and the slowest in ms, and runs for a commit.</returns>
    private static async Task<string> MeasureAsync(Func<Task<int>> transact, int tasks, int seconds)
    {
        var (clock, runs) = (Stopwatch.StartNew(), 0);
        var ofTasks = await Task.WhenAll(
            Enumerable
                .Range(0, tasks)
                .Select(async _ =>
                {
                    var took = new List<double>();
                    while (clock.Elapsed is var began && began.TotalSeconds < seconds)
                    {
                        var ran = await transact();
                        Interlocked.Add(ref runs, ran);
                        took.Add((clock.Elapsed - began).TotalMilliseconds);
                    }

                    return took;
                })
        );
        clock.Stop();
        var all = ofTasks.SelectMany(took => took).Order().ToList();
        return $"{all.Count} {all.Count / clock.Elapsed.TotalSeconds:0} {all[(int)(all.Count * 0.99)]:0} "
            + $"{all[^1]:0} {(double)runs / all.Count:0.00}";
    }
}
