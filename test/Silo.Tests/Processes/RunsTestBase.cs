using System.Diagnostics;
using System.Text.Json.Nodes;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>Fills three processes beyond their memory, and reads all back.</summary>
public abstract class RunsTestBase : MemoryTestBase
{
    private protected const string Cluster = "three processes";
    private protected const int ValueBytes = 50_000;

    private protected static async Task AwaitAsync(Func<Task<bool>> isDone, TimeSpan? within = null)
    {
        using var limit = new CancellationTokenSource(within ?? Hanging.Limit);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (!await isDone())
            await timer.WaitForNextTickAsync(limit.Token);
    }

    private protected async Task<List<JsonNode>> ListAsync(string name) =>
        [.. JsonNode.Parse(await GetAsync($"/v1/{name}"))![name]!.AsArray().OfType<JsonNode>()];

    private protected async Task<bool> AreAllReplicasSoundAsync() =>
        (await ListAsync("ranges")).TrueForAll(range =>
            range["replicas"]!.AsArray().Count(replica => (string?)replica!["state"] is "member" or "idle") == 3
        );

    /// <summary>A writer may be told to slow down, or lose its answer to an election. Memory is never full.</summary>
    private protected async Task<List<Written>> FillAsync(string keyspace, bool isOneKey, long bytes)
    {
        var written = new Written[(bytes / ValueBytes) + 1];
        await Parallel.ForAsync(
            0,
            written.Length,
            new ParallelOptions { MaxDegreeOfParallelism = 16, CancellationToken = Token },
            async (number, token) =>
            {
                var path = $"/v1/kv/{keyspace}/{KeyOf(isOneKey ? 0 : number)}";
                for (var watch = Stopwatch.StartNew(); written[number] is null; )
                {
                    using var content = new ByteArrayContent(ValueOf(number, ValueBytes));
                    using var answer = await Http.PutAsync(
                        UrlOf(number, keyspace == "cache" ? $"{path}?consistency=all" : path),
                        content,
                        token
                    );
                    if (answer.IsSuccessStatusCode)
                    {
                        written[number] = new(
                            isOneKey ? $"{path}?asOf={answer.Headers.ETag!.Tag.Trim('"')}" : path,
                            number,
                            ValueBytes
                        );
                        continue;
                    }

                    var problem = await answer.Content.ReadAsStringAsync(token);
                    Assert.True(
                        (string?)JsonNode.Parse(problem)!["code"] is "overloaded" or "unavailable" or "outcome_unknown"
                            && watch.Elapsed < Hanging.Limit,
                        problem
                    );
                }
            }
        );
        return [.. written];
    }

    /// <summary>Not in the order of the numbers, so that all runs overlap.</summary>
    private static string KeyOf(int number) => $"{number % 97:D2}-{number}";

    private protected async Task ReadAllAsync(List<Written> written)
    {
        await Task.WhenAll(written.Chunk((written.Count / 8) + 1).Select(some => ReadBackAsync([.. some])));
        await AssertNeverOutOfMemoryAsync();
    }
}
