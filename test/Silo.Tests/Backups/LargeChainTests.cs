using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace GrainDb.Silo.Tests.Backups;

/// <summary>What backups and restores cost after a day of work.</summary>
public sealed class LargeChainTests : BucketTestBase
{
    [LongFact]
    public async Task A_day_of_backups_with_ten_times_the_budget_restores_in_a_small_heap()
    {
        const int Backups = 288,
            Batches = 3,
            KeysOfBatch = 390;
        using var directory = new TemporaryDirectory();
        Variables["GrainDb__Backups"] = directory.Path;
        await StartAsync("one node", Variables);
        await SendAsync("PUT", "/v1/keyspaces/log", "{}");
        var (needed, sinceHalf) = (0L, new Stopwatch());
        for (var backup = 0; backup < Backups; backup++)
        {
            // The keys of all files interleave, and are nearly all of their bytes.
            var writes = Enumerable
                .Range(0, Batches * KeysOfBatch)
                .Select(index => new
                {
                    put = new
                    {
                        keyspace = "log",
                        key = $"{index:D4}-{backup:D3}".PadRight(1000, 'k'),
                        value = "v",
                    },
                });
            foreach (var batch in writes.Chunk(KeysOfBatch))
                await SendAsync("POST", "/v1/transact", JsonSerializer.Serialize(new { writes = batch }));
            if (backup == Backups / 2)
                sinceHalf.Start();
            if (backup == Backups - 1)
            {
                // At least half of the keys are older than the retention, so each may hide earlier versions.
                await UntilAsync(() => Task.FromResult(sinceHalf.Elapsed.TotalMinutes > 1));
                await SendAsync("PATCH", "/v1/keyspaces/log", """{"retention":"1m"}""");
            }

            needed += await SaveAsync($"b{backup}", backup == 0 ? null : $"b{backup - 1}");
        }

        await KillAsync();
        await using var store = await StartStoreAsync(("MemoryMegabytes", "32"));
        (Variables["DOTNET_GCHeapHardLimit"], store.Relay.OneIn) = ($"0x{192 << 20:X}", 1000);
        foreach (var file in Directory.GetFiles(directory.Path))
            await store.PutAsync($"shop/{Path.GetFileName(file)}", await File.ReadAllBytesAsync(file, Token));
        await ReplaceClusterAsync();

        var job = await RunAsync(0, "restore", "latest", "--json");

        TestContext.Current.TestOutputHelper!.WriteLine($"{store.Relay.Downloaded} bytes for {needed}: {job}");
        Assert.InRange(needed, 320 << 20, store.Relay.Downloaded);
        Assert.InRange(store.Relay.Downloaded, needed, 2 * needed);
        Assert.Equal($"{Backups * Batches * KeysOfBatch}", (await RunAsync(0, "count", "-k", "log")).Trim());
        await AssertNeverOutOfMemoryAsync();
    }

    [LongFact]
    public async Task The_backup_of_one_order_does_not_grow_with_the_orders_before_it()
    {
        Variables["GrainDb__Backups"] = "backups";
        await StartAsync("one node", Variables);
        await SendAsync("PUT", "/v1/inventory/apple", """{"available":100000,"price":"1.00"}""");
        await SendAsync("PUT", "/v1/payments/accounts/ada", """{"balance":"100000.00"}""");
        var placed = 0;

        await OrderAsync(100);
        await SaveAsync("few", since: null);
        await OrderAsync(1);
        var early = await SaveAsync("early", since: "few");
        await OrderAsync(10_000 - placed);
        await SaveAsync("many", since: "early");
        await OrderAsync(1);
        var late = await SaveAsync("late", since: "many");

        TestContext.Current.TestOutputHelper!.WriteLine($"{early} bytes after 100 orders, {late} after 10000");
        Assert.InRange(late, 1, 2 * early);
        await ReplaceClusterAsync();
        await RunAsync(0, "restore", "late");
        foreach (var id in (int[])[1, 101, 5000, placed])
            await AssertCompletedAsync(id);

        Task OrderAsync(int count) =>
            Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 64 }, async (_, _) =>
            {
                var id = Interlocked.Increment(ref placed);
                await SendAsync(
                    "POST",
                    "/v1/orders",
                    $$"""
                    {"id":"o-{{id}}","customer":"Ada","payment":{"account":"ada"},
                     "lines":[{"sku":"apple","quantity":1}]}
                    """
                );
                await AssertCompletedAsync(id);
            });

        async Task AssertCompletedAsync(int id) =>
            Assert.Equal(
                "completed",
                (string?)JsonNode.Parse(await SendAsync("GET", $"/v1/orders/o-{id}?wait=50s"))!["status"]
            );
    }
}
