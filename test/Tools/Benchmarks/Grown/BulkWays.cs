using System.Diagnostics;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using GrainDb.Benchmarks.Client;
using GrainDb.Benchmarks.Server;
using GrainDb.Client;
using GrainDb.Grains.Node;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Benchmarks.Grown;

/// <summary>
/// Work on all rows of a keyspace, through the client, over plain HTTP and in silos of its own. It finds the database
/// as the command does, by the environment, and uses only what the client of 0.7.0 has too.
/// </summary>
internal static class BulkWays
{
    private const string Table = GrownOrders.Table;
    private const long ScatteringPrime = 1_000_003;
    private const int LargeBytes = 20_000;

    /// <summary>Prints the chore's number of rows, and its seconds without the program's start.</summary>
    public static Task RunAsync(string shape, int rows, string way, string chore)
    {
        var numbers = Enumerable
            .Range(0, rows)
            .Select(place => shape == "random" ? (int)(place * ScatteringPrime % rows) : place);
        return shape switch
        {
            "tiny" => WithValuesAsync(number => new Tiny(1_000_000 + number)),
            "large" => WithValuesAsync(number => new Large(number, TextOf(number))),
            _ => WithValuesAsync(new GrownOrders(rows).Of),
        };

        Task WithValuesAsync<T>(Func<int, T> valueOf)
        {
            var all = numbers.Select(number => (Order.KeyOf(number), valueOf(number)));
            return way == "silo" ? RunInSiloAsync(all, isHashed: shape == "hashed") : RunAsync(all, way, chore);
        }
    }

    /// <summary>Random letters, because a repeated text would compress to nothing.</summary>
    private static string TextOf(int number) => new Random(number).GetString("abcdefghijklmnop", LargeBytes);

    /// <summary>Runs all chores. Each prints its name, rows and seconds, and the process's µs for a row.</summary>
    private static async Task RunInSiloAsync<T>(IEnumerable<(string Key, T Value)> rows, bool isHashed)
    {
        await using var silos = await Silos.StartAsync(_ => { });
        var silo = silos[Silos.Nodes[0]];
        using var http = new HttpClient { BaseAddress = new(silo.GetRequiredService<NodeOptions>().HttpEndpoint!) };
        var settings = new { partitioning = isHashed ? "hash" : "range" };
        (await http.PutAsJsonAsync($"/v1/keyspaces/{Table}", settings)).EnsureSuccessStatusCode();
        var table = silo.GetRequiredService<GrainDbClient>().Keyspace<T>(Table);
        await table.GetAsync(Order.KeyOf(0));
        foreach (var chore in new[] { "load", "count", "read", "delete" })
        {
            var (clock, used) = (Stopwatch.StartNew(), Environment.CpuUsage.TotalTime);
            var done = await ByClientAsync(table, rows, chore);
            var cost = (Environment.CpuUsage.TotalTime - used).TotalMicroseconds / done;
            Console.WriteLine($"{chore} {done} {clock.Elapsed.TotalSeconds:0.00} {cost:0.00}");
        }
    }

    private static async Task<long> ByClientAsync<T>(
        Keyspace<T> table,
        IEnumerable<(string Key, T Value)> rows,
        string chore
    ) =>
        chore switch
        {
            "load" => await table.PutManyAsync(rows.Select(row => ((Key)row.Key, row.Value))),
            "count" => await table.CountAsync(KeyRange.All),
            "read" => await table.ScanAsync().LongCountAsync(),
            "delete" => await table.DeleteRangeAsync(KeyRange.All),
            _ => throw new ArgumentException($"There is no chore {chore}.", nameof(chore)),
        };

    private static async Task RunAsync<T>(IEnumerable<(string Key, T Value)> rows, string way, string chore)
    {
        var endpoints = Variable("ENDPOINT");
        using var client = new GrainDbClient($"{endpoints};Key={Variable("KEY")};CA={Variable("CA")}");
        using var http = Connect(new(endpoints.Split(',')[0]));
        var table = client.Keyspace<T>(Table);
        await table.GetAsync(Order.KeyOf(0));
        (await http.GetAsync("/health/live")).EnsureSuccessStatusCode();

        var clock = Stopwatch.StartNew();
        var done = (way, chore) switch
        {
            ("client", _) => await ByClientAsync(table, rows, chore),
            ("http", "load") => await PostAsync(http, rows, perRequest: typeof(T) == typeof(Large) ? 50 : 1_000),
            ("http", "count") => await AddPagesAsync(http, HttpMethod.Get, $"count/{Table}?", "count"),
            ("http", "read") => await AddPagesAsync(http, HttpMethod.Get, $"kv/{Table}?limit=4000&", "items"),
            ("http", "delete") => await AddPagesAsync(http, HttpMethod.Post, $"delete/{Table}?all=true&", "deleted"),
            ("command", "file") => WriteLines(rows, Variable("ROWS_FILE")),
            _ => throw new ArgumentException($"There is no chore {chore} for {way}.", nameof(chore)),
        };
        Console.WriteLine($"{done} {clock.Elapsed.TotalSeconds:0.00}");
    }

    private static string Variable(string name) => Environment.GetEnvironmentVariable($"GRAINDB_{name}")!;

    private static HttpClient Connect(Uri node)
    {
        var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.CertificateChainPolicy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        handler.SslOptions.CertificateChainPolicy.CustomTrustStore.ImportFromPemFile(Variable("CA"));
        var http = new HttpClient(handler) { BaseAddress = node };
        http.DefaultRequestHeaders.Authorization = new("Bearer", Variable("KEY"));
        return http;
    }

    private static async Task<long> PostAsync<T>(HttpClient http, IEnumerable<(string, T)> rows, int perRequest)
    {
        var stored = 0L;
        foreach (var batch in rows.Chunk(perRequest))
        {
            var writes = batch.Select(row => new { put = new Put<T>(Table, row.Item1, row.Item2) });
            using var answer = await http.PostAsJsonAsync("/v1/transact", new { writes });
            var result = await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>();
            stored += result.GetProperty("committed").GetBoolean() ? batch.Length : 0;
        }

        return stored;
    }

    /// <summary>Follows the cursor, and adds up a member that is a number or a list.</summary>
    private static async Task<long> AddPagesAsync(HttpClient http, HttpMethod method, string route, string member)
    {
        var (sum, query) = (0L, "");
        while (true)
        {
            using var request = new HttpRequestMessage(method, $"/v1/{route}{query}".TrimEnd('?', '&'));
            using var answer = await http.SendAsync(request);
            using var page = JsonDocument.Parse(await answer.EnsureSuccessStatusCode().Content.ReadAsStreamAsync());
            var found = page.RootElement.GetProperty(member);
            sum += found.ValueKind == JsonValueKind.Array ? found.GetArrayLength() : found.GetInt64();
            if (!page.RootElement.TryGetProperty("cursor", out var cursor))
                return sum;
            query = $"cursor={cursor}";
        }
    }

    private static long WriteLines<T>(IEnumerable<(string, T)> rows, string path)
    {
        using var file = File.CreateText(path);
        var written = 0L;
        foreach (var (key, json) in rows)
        {
            file.WriteLine(JsonSerializer.Serialize(new { key, json }));
            written++;
        }

        return written;
    }

    /// <summary>Twenty bytes of JSON.</summary>
    private sealed record Tiny(int Quantity);

    private sealed record Large(int Number, string Text);

    private sealed record Put<T>(string Keyspace, string Key, T Json);
}
