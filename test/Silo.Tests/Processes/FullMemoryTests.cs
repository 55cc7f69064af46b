using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Text.Json;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>The program under more writes than its memory holds, while it cannot write runs.</summary>
public sealed class FullMemoryTests : MemoryTestBase
{
    private const int Writers = 32;

    /// <summary>The load goes on after the first refusal, because late writes still need memory.</summary>
    private const int EnoughRefusals = 200;

    private const string MemoryFull = "memory_full";

    private static readonly Dictionary<string, string> SmallHeap = new()
    {
        ["DOTNET_GCHeapHardLimit"] = "0x10000000",
        ["GRAINDB_TESTS_RUNS"] = "Never",
    };
    private static readonly Dictionary<string, string> SmallBudget = new()
    {
        ["GrainDb__MemoryMegabytes"] = "4",
        ["GRAINDB_TESTS_RUNS"] = "Never",
    };

    [LongTheory]
    [InlineData("one node", "default", false, 100_000)]
    [InlineData("one node", "default", true, 100_000)]
    [InlineData("one node", "default", false, 1_000_000)]
    [InlineData("one node", "default", false, 1000)]
    [InlineData("one node", "cache", false, 100_000)]
    [InlineData("three nodes in one process", "default", false, 100_000)]
    [InlineData("three processes", "default", false, 100_000)]
    [InlineData("three processes", "default", true, 100_000)]
    [InlineData("three processes", "cache", false, 100_000)]
    public async Task With_a_heap_of_256_MiB_each_write_is_refused_or_survives_a_kill(
        string cluster,
        string keyspace,
        bool isOneKey,
        int valueBytes
    )
    {
        await StartAsync(cluster, SmallHeap);
        var written = await FillAsync(keyspace, isOneKey, valueBytes);
        var fewestMebibytes = IsHeapShared ? 12 : 20; // each of these has a budget of 16
        Assert.InRange((long)written.Count * valueBytes, fewestMebibytes << 20, 110 << 20);
        await ReadBackAsync(written);
        await AssertNeverOutOfMemoryAsync();

        await KillAsync();
        await StartAsync(cluster, SmallHeap);

        await ReadBackAsync(written);
        await AssertNeverOutOfMemoryAsync();
    }

    [LongFact]
    public async Task Open_transactions_cannot_exhaust_a_heap_of_256_MiB()
    {
        await StartAsync("one node", SmallHeap);
        var (written, refused) = (new ConcurrentQueue<Written>(), 0);

        await Task.WhenAll(
            Enumerable
                .Range(0, Writers)
                .Select(async writer =>
                {
                    using var begun = await Http.PostAsync(UrlOf(0, "/v1/txn"), null, Token);
                    var id = (await begun.Content.ReadFromJsonAsync<JsonElement>(Token)).GetProperty("id").GetString();
                    var puts = new List<Written>();
                    for (var number = writer * 15; number < (writer + 1) * 15; number++)
                    {
                        using var content = new ByteArrayContent(ValueOf(number, 1_000_000));
                        using var put = await Http.PutAsync(
                            UrlOf(0, $"/v1/txn/{id}/kv/default/k{number}"),
                            content,
                            Token
                        );
                        if (put.IsSuccessStatusCode)
                            puts.Add(new($"/v1/kv/default/k{number}", number, 1_000_000));
                        else if (await RefusalOfAsync(put) == "overloaded")
                            Interlocked.Increment(ref refused);
                    }

                    using var commit = await Http.PostAsync(UrlOf(0, $"/v1/txn/{id}/commit"), null, Token);
                    if (commit.IsSuccessStatusCode)
                        puts.ForEach(written.Enqueue);
                    else
                        await RefusalOfAsync(commit);
                })
        );

        Assert.InRange(written.Count, 1, 110);
        Assert.NotEqual(0, refused);
        await ReadBackAsync([.. written]);
        await AssertNeverOutOfMemoryAsync();
    }

    [LongFact]
    public async Task A_full_node_says_so_and_goes_on_reading()
    {
        await StartAsync("one node", SmallBudget);
        var written = await FillAsync("default", isOneKey: false, 50_000);

        // A range without requests would leave memory, and then the node has room.
        using var asking = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var reading = Task.Run(
            async () =>
            {
                while (!asking.IsCancellationRequested)
                    await ReadBackAsync([written[0]]);
            },
            Token
        );
        const string Sentence = "is full: its data takes";
        Assert.Contains(
            Sentence,
            await GetAsync("/health/ready", HttpStatusCode.ServiceUnavailable),
            StringComparison.Ordinal
        );
        await GetAsync("/health/ready?exclude=memory");
        await GetAsync("/health/ready?exclude=disk");
        await GetAsync("/health/may-stop");
        using var nodes = JsonDocument.Parse(await GetAsync("/v1/nodes"));
        Assert.Contains(Sentence, nodes.RootElement.GetProperty("warnings")[0].GetString(), StringComparison.Ordinal);
        Assert.Matches(@"graindb_memory_budget_bytes\{.*\} 4194304", await GetAsync("/metrics"));
        using var order = await Http.PostAsJsonAsync(
            UrlOf(0, "/v1/orders"),
            new
            {
                id = "o-1",
                customer = "Ada",
                lines = new[] { new { sku = "apple", quantity = 2 } },
                payment = new { account = "ada" },
            },
            Token
        );
        Assert.Equal(MemoryFull, await RefusalOfAsync(order));
        await asking.CancelAsync();
        await reading;
    }

    [LongFact]
    public async Task Keyspaces_that_do_not_fit_together_take_turns()
    {
        await StartAsync("one node", SmallBudget);
        var strong = await FillAsync("default", isOneKey: false, 50_000);
        await GetAsync("/health/ready"); // the idle range has left memory
        var eventual = await FillAsync("cache", isOneKey: false, 50_000);

        await ReadBackAsync(strong);
        await ReadBackAsync(eventual);

        Assert.All([strong, eventual], written => Assert.InRange(written.Count, 60, 120));
    }

    /// <summary>The code of an answer, which must say that nothing was applied.</summary>
    private async Task<string?> RefusalOfAsync(HttpResponseMessage answer)
    {
        var problem = await answer.Content.ReadFromJsonAsync<JsonElement>(Token);
        Assert.True(
            answer.StatusCode is HttpStatusCode.ServiceUnavailable or HttpStatusCode.TooManyRequests
                && problem.GetProperty("outcome").GetString() == "notApplied"
                && answer.Headers.RetryAfter is not null,
            problem.ToString()
        );

        // The sums must stop the writes, long before the size of the heap does. Three nodes in one process have no such
        // margin: they take 90 MB when empty and 165 MB when full, and the copies of writes under way come on top.
        if (!IsHeapShared)
            Assert.DoesNotContain("near its limit", problem.ToString(), StringComparison.Ordinal);
        return problem.GetProperty("code").GetString();
    }

    /// <summary>Writes through all processes until many writes have been refused for lack of memory.</summary>
    private async Task<List<Written>> FillAsync(string keyspace, bool isOneKey, int valueBytes)
    {
        var written = new ConcurrentQueue<Written>();
        var (next, refused, watch) = (0, 0, Stopwatch.StartNew());
        await Parallel.ForAsync(
            0,
            Writers,
            new ParallelOptions { MaxDegreeOfParallelism = Writers, CancellationToken = Token },
            async (_, token) =>
            {
                while (Volatile.Read(ref refused) < EnoughRefusals)
                {
                    Assert.True(
                        watch.Elapsed < Hanging.Limit,
                        $"{written.Count} writes passed, and {refused} were refused"
                    );
                    var number = Interlocked.Increment(ref next);
                    var path = $"/v1/kv/{keyspace}/k{(isOneKey ? 0 : number)}";
                    using var content = new ByteArrayContent(ValueOf(number, valueBytes));
                    using var answer = await Http.PutAsync(UrlOf(number, path), content, token);
                    if (answer.IsSuccessStatusCode)
                        written.Enqueue(
                            new(
                                isOneKey ? $"{path}?asOf={answer.Headers.ETag!.Tag.Trim('"')}" : path,
                                number,
                                valueBytes
                            )
                        );
                    else if (await RefusalOfAsync(answer) == MemoryFull)
                        Interlocked.Increment(ref refused);
                }
            }
        );
        return [.. written];
    }
}
