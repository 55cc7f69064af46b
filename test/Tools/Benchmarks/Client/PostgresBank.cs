using System.Text.Json;
using Npgsql;
using NpgsqlTypes;

namespace GrainDb.Benchmarks.Client;

/// <summary>Locks rows in their order, so nothing runs twice. The connection string has statements prepared.</summary>
internal sealed class PostgresBank(string connection) : IBank
{
    private readonly NpgsqlDataSource _source = NpgsqlDataSource.Create(connection);

    public Task CreateAsync(string table, int rows) =>
        RunAsync(
            Statement(
                $"CREATE TABLE {table} (id serial PRIMARY KEY, balance bigint CHECK (balance >= {int.MinValue}))"
            ),
            Statement($"INSERT INTO {table} SELECT generate_series(0, {rows - 1}), 0")
        );

    public async Task<long[]> ReadAsync(string table)
    {
        await using var command = _source.CreateCommand($"SELECT array(SELECT balance FROM {table} ORDER BY id)");
        return (long[])(await command.ExecuteScalarAsync())!;
    }

    public async Task<int> ReadAndTransferAsync(string table, int from, int to, bool namesKeys)
    {
        await using var open = await _source.OpenConnectionAsync();
        await using var transaction = await open.BeginTransactionAsync();
        var (low, high, by) = from < to ? (from, to, -1) : (to, from, 1);
        var (read, write) = (
            $"SELECT balance FROM {table} WHERE id = $1 FOR UPDATE",
            $"UPDATE {table} SET balance = $2 WHERE id = $1"
        );
        var (first, second) = ((long)(await AskAsync(read, low))!, (long)(await AskAsync(read, high))!);
        await AskAsync(write, low, first + by);
        await AskAsync(write, high, second - by);
        await transaction.CommitAsync();
        return 1;

        async Task<object?> AskAsync(string sql, params long[] values)
        {
            await using var batch = new NpgsqlBatch(open) { BatchCommands = { Statement(sql, values) } };
            return await batch.ExecuteScalarAsync();
        }
    }

    public Task TransferAsync(string table, int from, int to) =>
        from < to
            ? RunAsync(Add(table, from, -1), Add(table, to, 1))
            : RunAsync(Add(table, to, 1), Add(table, from, -1));

    public Task DepositAsync(int account, int teller, int branch) =>
        RunAsync(
            Add("accounts", account, 1),
            Add("tellers", teller, 1),
            Add("branches", branch, 1),
            Statement("INSERT INTO history (balance) VALUES (1)")
        );

    public Task CreateOrdersAsync(string table) =>
        RunAsync(Statement($"CREATE TABLE {table} (k text PRIMARY KEY, v jsonb NOT NULL)"));

    public Task PutAsync(string table, Order order) =>
        RunAsync(
            new NpgsqlBatchCommand($"INSERT INTO {table} VALUES ($1, $2) ON CONFLICT (k) DO UPDATE SET v = excluded.v")
            {
                Parameters =
                {
                    new NpgsqlParameter<string> { TypedValue = Order.KeyOf(order.Number) },
                    new NpgsqlParameter<byte[]>
                    {
                        TypedValue = JsonSerializer.SerializeToUtf8Bytes(order),
                        NpgsqlDbType = NpgsqlDbType.Jsonb,
                    },
                },
            }
        );

    public async Task<Order> GetAsync(string table, int number) =>
        (await SelectAsync($"SELECT v FROM {table} WHERE k = $1", Order.KeyOf(number)))[0];

    public async Task<IReadOnlyList<Order>> ScanAsync(string table, int first, int count) =>
        await SelectAsync($"SELECT v, k FROM {table} WHERE k >= $1 ORDER BY k LIMIT {count}", Order.KeyOf(first));

    public Task IndexOrdersAsync(string table) =>
        RunAsync(Statement($"CREATE INDEX ON {table} ((v ->> 'Customer'), k)"));

    public async Task<IReadOnlyList<Order>> QueryAsync(string table, string customer, int count) =>
        await SelectAsync($"SELECT v, k FROM {table} WHERE v ->> 'Customer' = $1 ORDER BY k LIMIT {count}", customer);

    public void Dispose() => _source.Dispose();

    private async Task<List<Order>> SelectAsync(string sql, string parameter)
    {
        await using var command = _source.CreateCommand(sql);
        command.Parameters.Add(new NpgsqlParameter<string> { TypedValue = parameter });
        await using var rows = await command.ExecuteReaderAsync();
        var orders = new List<Order>();
        while (await rows.ReadAsync())
            orders.Add(JsonSerializer.Deserialize<Order>(rows.GetFieldValue<byte[]>(0))!);
        return orders;
    }

    private static NpgsqlBatchCommand Add(string table, int row, int amount) =>
        Statement($"UPDATE {table} SET balance = balance + $2 WHERE id = $1 RETURNING balance", row, amount);

    private static NpgsqlBatchCommand Statement(string sql, params long[] values)
    {
        var command = new NpgsqlBatchCommand(sql);
        foreach (var value in values)
            command.Parameters.Add(new NpgsqlParameter<long> { TypedValue = value });
        return command;
    }

    /// <summary>A batch is one transaction and one round trip.</summary>
    private async Task RunAsync(params NpgsqlBatchCommand[] statements)
    {
        await using var batch = _source.CreateBatch();
        foreach (var statement in statements)
            batch.BatchCommands.Add(statement);
        await batch.ExecuteNonQueryAsync();
    }
}
