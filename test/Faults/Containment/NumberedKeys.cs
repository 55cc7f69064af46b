using System.Globalization;
using System.Net;
using System.Text.Json;
using GrainDb.Faults.Clusters;

namespace GrainDb.Faults.Containment;

/// <summary>Writes and reads many small keys of an eventual keyspace at the default level, in batches.</summary>
internal sealed class NumberedKeys(FaultCluster cluster, string keyspace)
{
    private const int BatchKeys = 200;
    private const int BatchesAtOnce = 4;

    /// <summary>How many keys the tests of large eventual keyspaces have.</summary>
    public static int Count { get; } =
        Environment.GetEnvironmentVariable("GRAINDB_FAULTS_EVENTUAL_KEYS") is { Length: > 0 } count
            ? int.Parse(count, CultureInfo.InvariantCulture)
            : 200_000;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static string KeyOf(int number) => string.Create(CultureInfo.InvariantCulture, $"user/{number:D8}");

    /// <param name="numbers">The keys.</param>
    /// <param name="valueOf">The value of a key; null to delete it.</param>
    public Task WriteAsync(IEnumerable<int> numbers, Func<int, string?> valueOf) =>
        SendAsync(
            numbers,
            number =>
                valueOf(number) is { } value
                    ? new
                    {
                        put = new
                        {
                            keyspace,
                            key = KeyOf(number),
                            value,
                        },
                    }
                    : new { delete = new { keyspace, key = KeyOf(number) } },
            (_, result) => result.GetProperty("status").GetInt32() is >= 200 and < 300
        );

    /// <param name="numbers">The keys.</param>
    /// <param name="valueOf">The value that a key must have; null if it must be absent.</param>
    public Task VerifyAsync(IEnumerable<int> numbers, Func<int, string?> valueOf) =>
        SendAsync(
            numbers,
            number => new { get = new { keyspace, key = KeyOf(number) } },
            (number, result) =>
                valueOf(number) is { } value
                    ? result.TryGetProperty("value", out var found) && found.GetString() == value
                    : result.GetProperty("status").GetInt32() == (int)HttpStatusCode.NotFound
        );

    /// <summary>Sends the batches through the running nodes in turn. No operation is retried.</summary>
    private Task SendAsync(IEnumerable<int> numbers, Func<int, object> operation, Func<int, JsonElement, bool> isRight)
    {
        var nodes = cluster.Nodes.Where(node => node.IsRunning).ToList();
        return Parallel.ForEachAsync(
            numbers.Chunk(BatchKeys).Index(),
            new ParallelOptions { MaxDegreeOfParallelism = BatchesAtOnce, CancellationToken = Token },
            async (batch, token) =>
            {
                var url = new Uri($"{nodes[batch.Index % nodes.Count].Url}/v1/batch");
                using var response = await cluster.Http.PostAsJsonAsync(
                    url,
                    new { ops = batch.Item.Select(operation) },
                    token
                );
                var body = await response.Content.ReadAsStringAsync(token);
                Assert.True(response.IsSuccessStatusCode, body);
                var results = JsonElement.Parse(body).GetProperty("results");
                Assert.Equal(batch.Item.Length, results.GetArrayLength());
                foreach (var (number, result) in batch.Item.Zip(results.EnumerateArray()))
                {
                    if (!isRight(number, result))
                        Assert.Fail($"{KeyOf(number)} through {url}: {result}");
                }
            }
        );
    }
}
