using System.Diagnostics;
using GrainDb.Client;
using Npgsql;
using StackExchange.Redis;

namespace GrainDb.Benchmarks.Client;

/// <summary>
/// The same puts and gets through the .NET clients of GrainDb, PostgreSQL and Redis. Each line of the input asks for a
/// round: client, connection string, work, tasks and seconds. A failed call ends the program.
/// </summary>
internal static class PeerLoads
{
    private static readonly byte[] Value = [.. Enumerable.Repeat((byte)'v', 256)];

    public static async Task RunAsync(int keys, TextReader input, TextWriter output)
    {
        string[] names = [.. Enumerable.Range(0, keys).Select(number => $"k{number:00000000}")];
        var clients = new Dictionary<string, IDisposable>();
        while (
            (await input.ReadLineAsync())?.Split(' ') is [var kind, var connection, var work, var tasks, var seconds]
        )
        {
            if (!clients.TryGetValue(connection, out var client))
                clients[connection] = client = kind switch
                {
                    "postgres" => NpgsqlDataSource.Create(connection),
                    "redis" => await ConnectionMultiplexer.ConnectAsync(connection),
                    _ => new GrainDbClient(connection),
                };
            var call = client switch
            {
                NpgsqlDataSource postgres => CallOf(postgres, work),
                ConnectionMultiplexer redis => CallOf(redis.GetDatabase(), work),
                _ => CallOf(((GrainDbClient)client).Keyspace(work == "partitions" ? work : "default"), work),
            };
            await output.WriteLineAsync(
                work == "fill"
                    ? await FillAsync(call, names, int.Parse(tasks))
                    : await MeasureAsync(call, names, int.Parse(tasks), int.Parse(seconds))
            );
        }
        foreach (var client in clients.Values)
            client.Dispose();
    }

    private static Func<string, Task> CallOf(Keyspace<Blob> keyspace, string work) =>
        work == "get"
            ? async key => Check((await keyspace.GetAsync(key))!.Value.Bytes.Length)
            : key => keyspace.PutAsync(key, Value);

    private static Func<string, Task> CallOf(IDatabase redis, string work) =>
        work == "get"
            ? async key => Check(((byte[]?)await redis.StringGetAsync(key))!.Length)
            : key => Task.WhenAll(redis.StringSetAsync(key, Value), redis.ExecuteAsync("WAIT", 1, 0));

    private static Func<string, Task> CallOf(NpgsqlDataSource postgres, string work) =>
        async key =>
        {
            await using var command = postgres.CreateCommand(
                work == "get"
                    ? "SELECT v FROM kv WHERE k = $1"
                    : "INSERT INTO kv VALUES ($1, $2) ON CONFLICT (k) DO UPDATE SET v = excluded.v"
            );
            command.Parameters.AddWithValue(key);
            if (work == "get")
            {
                Check(((byte[])(await command.ExecuteScalarAsync())!).Length);
                return;
            }
            command.Parameters.AddWithValue(Value);
            await command.ExecuteNonQueryAsync();
        };

    private static void Check(int bytes) => ArgumentOutOfRangeException.ThrowIfNotEqual(bytes, Value.Length);

    private static async Task<string> FillAsync(Func<string, Task> call, string[] keys, int tasks)
    {
        await Parallel.ForEachAsync(keys, new ParallelOptions { MaxDegreeOfParallelism = tasks }, (key, _) =>
            new(call(key))
        );
        return "filled";
    }

    private static async Task<string> MeasureAsync(Func<string, Task> call, string[] keys, int tasks, int seconds)
    {
        var clock = Stopwatch.StartNew();
        var ofTasks = await Task.WhenAll(
            Enumerable
                .Range(0, tasks)
                .Select(async _ =>
                {
                    var took = new List<double>();
                    while (clock.Elapsed is var began && began.TotalSeconds < seconds)
                    {
                        await call(keys[Random.Shared.Next(keys.Length)]);
                        took.Add((clock.Elapsed - began).TotalMilliseconds);
                    }
                    return took;
                })
        );
        clock.Stop();
        var all = ofTasks.SelectMany(took => took).ToList();
        all.Sort();
        return $"rate={all.Count / clock.Elapsed.TotalSeconds:0} p50={all[all.Count / 2]:0.000} "
            + $"p99={all[(int)(all.Count * 0.99)]:0.000} errors=0";
    }
}
