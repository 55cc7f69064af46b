using System.Diagnostics;
using System.Text.Json;
using GrainDb.Benchmarks.Client;
using GrainDb.Client;
using Npgsql;
using NpgsqlTypes;

namespace GrainDb.Benchmarks.Grown;

/// <summary>The chores that a program does through its client. The script has those of an operator.</summary>
internal sealed class GrownChores(GrownOrders orders)
{
    private const string Table = GrownOrders.Table;
    private const int Scanners = 64;

    /// <summary>Keys a second. At this rate, all expiring keys are written before they expire.</summary>
    private const int SlowestLoad = 8_000;

    /// <summary>
    /// Starts when the client is connected, because the start of a program takes longer than some chores.
    /// </summary>
    private readonly Stopwatch _clock = new();

    /// <summary>Prints the chore's result, or why it failed.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(string side, string connection, string chore, TextWriter output)
    {
        try
        {
            var doing = side == "postgres" ? OnPostgresAsync(connection, chore) : OnGrainDbAsync(connection, chore);
            var result = await doing;
            using var self = Process.GetCurrentProcess();
            var cost = $" in {_clock.Elapsed.TotalSeconds:0.00} s, by a client of {self.PeakWorkingSet64 >> 20} MiB";
            await output.WriteLineAsync(chore == "put-expiring" ? result : result + cost);
            return 0;
        }
        catch (Exception failure) when (failure is GrainDbException or NpgsqlException or TimeoutException)
        {
            await output.WriteLineAsync($"{ScheduledCalls.CodeOf(failure)}: {failure.Message}");
            return 1;
        }
    }

    private static async Task<string> ScanAsync(Func<Task> query)
    {
        await Task.WhenAll(Enumerable.Range(0, Scanners).Select(_ => query()));
        return $"{Scanners} queries";
    }

    private static IEnumerable<(Key, Order)> Keyed(IEnumerable<Order> some) =>
        some.Select(order => ((Key)Order.KeyOf(order.Number), order));

    private async Task<string> OnGrainDbAsync(string connection, string chore)
    {
        using var client = new GrainDbClient(connection);
        var table = client.Keyspace<Order>(Table);
        await (chore == "load" ? client.CreateKeyspaceAsync(Table) : (Task)table.GetAsync(Order.KeyOf(0)));
        _clock.Start();
        switch (chore)
        {
            case "count":
                return $"{await table.CountAsync(KeyRange.All)} rows";
            case "filter":
                return $"{await table.Query().Where(order => order.State == "open").CountAsync()} rows";
            case "read":
                return $"{await table.ScanAsync().LongCountAsync()} rows";
            case "index":
                await table.CreateIndexAsync(GrownOrders.SecondIndex, prefix: default, [order => order.Placed]);
                return $"{orders.Rows} rows";
            case "load":
                return $"{await table.PutManyAsync(Keyed(orders.First(orders.Rows)))} rows";
            case "build":
                await table.CreateIndexAsync(GrownOrders.Index, prefix: default, [order => order.Customer]);
                return $"{orders.Rows} rows";
            case "update":
                var moved = orders.First(orders.Fifth).Select(old => old with { Customer = old.Customer + "-moved" });
                return $"{await table.PutManyAsync(Keyed(moved))} rows";
            case "deletion":
                return $"{await table.DeleteRangeAsync(KeyRange.Between("o", Order.KeyOf(orders.Fifth)))} rows";
            case "scans":
                return await ScanAsync(() =>
                    table.Query().Where(order => order.State == "lost").ToListAsync().AsTask()
                );
            case "put-expiring":
                return await PutExpiringAsync(table);
            default:
                throw new ArgumentException($"There is no chore {chore}.", nameof(chore));
        }
    }

    /// <returns>The Unix time in ms at which all these keys expire.</returns>
    private async Task<string> PutExpiringAsync(Keyspace<Order> table)
    {
        var moment = DateTimeOffset.UtcNow.AddSeconds(10 + (orders.Fifth / SlowestLoad));
        foreach (var batch in orders.First(orders.Fifth).Chunk(1000))
        {
            var ttl = moment - DateTimeOffset.UtcNow;
            if (ttl < TimeSpan.FromSeconds(1))
                throw new TimeoutException($"the expiring keys were written slower than {SlowestLoad} a second");
            await table.PutManyAsync(batch.Select(order => ((Key)$"p{order.Number:0000000}", order)), ttl);
        }

        return $"{moment.ToUnixTimeMilliseconds()}";
    }

    private async Task<string> OnPostgresAsync(string connection, string chore)
    {
        await using var source = NpgsqlDataSource.Create($"{connection};CommandTimeout=0");
        var old = $"k < '{Order.KeyOf(orders.Fifth)}'";
        await RunAsync("SELECT 1");
        _clock.Start();
        switch (chore)
        {
            case "count":
                return $"{await CountAsync("true")} rows";
            case "filter":
                return $"{await CountAsync("v ->> 'State' = 'open'")} rows";
            case "read":
                return $"{await ReadAsync(source)} rows";
            case "index":
                await RunAsync($"CREATE INDEX CONCURRENTLY by_time ON {Table} ((v ->> 'Placed'), k)");
                return $"{orders.Rows} rows";
            case "load":
                await RunAsync($"CREATE TABLE {Table} (k text PRIMARY KEY, v jsonb NOT NULL)");
                await CopyAsync(source);
                await RunAsync($"VACUUM ANALYZE {Table}");
                return $"{orders.Rows} rows";
            case "build":
                await RunAsync($"CREATE INDEX CONCURRENTLY by_customer ON {Table} ((v ->> 'Customer'), k)");
                await RunAsync($"ANALYZE {Table}");
                return $"{orders.Rows} rows";
            case "update":
                const string Moved = "jsonb_set(v, '{Customer}', to_jsonb((v ->> 'Customer') || '-moved'))";
                return $"{await RunAsync($"UPDATE {Table} SET v = {Moved} WHERE {old}")} rows";
            case "deletion":
                return $"{await RunAsync($"DELETE FROM {Table} WHERE {old}")} rows";
            case "scans":
                return await ScanAsync(() => RunAsync($"SELECT v FROM {Table} WHERE v ->> 'State' = 'lost'"));
            default:
                throw new ArgumentException($"There is no chore {chore}.", nameof(chore));
        }

        async Task<int> RunAsync(string sql)
        {
            await using var command = source.CreateCommand(sql);
            return await command.ExecuteNonQueryAsync();
        }

        async Task<object?> CountAsync(string condition)
        {
            await using var command = source.CreateCommand($"SELECT count(*) FROM {Table} WHERE {condition}");
            return await command.ExecuteScalarAsync();
        }
    }

    private static async Task<int> ReadAsync(NpgsqlDataSource source)
    {
        await using var command = source.CreateCommand($"SELECT v, k FROM {Table}");
        await using var rows = await command.ExecuteReaderAsync();
        var count = 0;
        for (; await rows.ReadAsync(); count++)
            _ = (JsonSerializer.Deserialize<Order>(rows.GetFieldValue<byte[]>(0)), rows.GetString(1));
        return count;
    }

    private async Task CopyAsync(NpgsqlDataSource source)
    {
        await using var open = await source.OpenConnectionAsync();
        await using var copy = await open.BeginBinaryImportAsync($"COPY {Table} FROM STDIN (FORMAT BINARY)");
        foreach (var order in orders.First(orders.Rows))
        {
            await copy.StartRowAsync();
            await copy.WriteAsync(Order.KeyOf(order.Number), NpgsqlDbType.Text);
            await copy.WriteAsync(JsonSerializer.SerializeToUtf8Bytes(order), NpgsqlDbType.Jsonb);
        }

        await copy.CompleteAsync();
    }
}
