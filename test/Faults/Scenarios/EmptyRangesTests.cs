using System.Collections.Concurrent;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;
using GrainDb.Faults.Transactions;

namespace GrainDb.Faults.Scenarios;

/// <summary>
/// Empty ranges go, with the product's times. That begins about 90 s after their splits. Nodes are killed meanwhile,
/// and writes land in the ranges' intervals. No acknowledged write may be lost, and no deleted key may return.
/// </summary>
public sealed class EmptyRangesTests : IDisposable
{
    private const string Keyspace = "window";
    private const int Ranges = 40;
    private const int Kills = 2;

    /// <summary>A new leader waits for a minute before it collects, and a kill makes many.</summary>
    private static readonly TimeSpan GoneWithin = TimeSpan.FromMinutes(5);

    private readonly TransactionCalls _calls = new() { Patience = ClientPatience.Unhurried };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _calls.Dispose();

    [LongFact]
    public async Task Nodes_that_are_killed_while_empty_ranges_go_lose_no_write_and_bring_no_key_back()
    {
        await using var cluster = await FaultCluster.StartAsync(FaultRun.Nodes, new LoopbackNetwork(), null, Token);
        var (history, first) = (new History(), cluster.Nodes[0]);
        await RequireAsync(HttpMethod.Put, first, $"keyspaces/{Keyspace}", """{"retention":"1m"}""");
        for (var number = 0; number < Ranges; number++)
        {
            await RequireAsync(HttpMethod.Put, first, $"kv/{Keyspace}/{number:00}-deleted", "old");
            await UntilAsync(history, "a split", async () =>
                await cluster.LookAsync(first, Keyspace, Token) is [.., var last]
                && (
                    last.Start == $"{number:00}"
                    || (
                        await SendAsync(
                            HttpMethod.Post,
                            first,
                            $"ranges/{last.Id}/split",
                            $$"""{"at":"{{number:00}}"}"""
                        )
                    ).IsDone
                )
            );
            await RequireAsync(HttpMethod.Delete, first, $"kv/{Keyspace}/{number:00}-deleted", body: null);
        }

        // Each kill follows a merge, when others are under way. The writes go to intervals before, in and after theirs.
        var (written, outcomes) = (0, new ConcurrentDictionary<string, OperationOutcome>());
        for (var kill = 0; kill < Kills; kill++)
        {
            var (victim, other) = (cluster.Nodes[kill], cluster.Nodes[(kill + 1) % FaultRun.Nodes]);
            var before = Math.Min(await CountAsync(other) ?? 0, Ranges + 1);
            await UntilAsync(history, "a merge", async () =>
                await CountAsync(other) is { } count && (count < before || count <= written + 2)
            );
            var writing = Task.WhenAll(
                Enumerable
                    .Range(0, 3)
                    .Select(place => PutAsync(other, $"{(kill * 4) + (place * 2):00}-late{written++}"))
            );
            await victim.KillAsync(Token);
            await writing;
            victim.Start();
            await victim.ReadyAsync(Token);
            Report.Say($"{victim.Name} was killed at {before} ranges, and {await CountAsync(other)} are left");
        }

        // A scan wakes the ranges that nobody has led since a kill.
        await UntilAsync(history, "the last merge", async () =>
            await CountAsync(first) <= written + 2
            || (
                (await SendAsync(HttpMethod.Get, first, $"kv/{Keyspace}", body: null)).IsDone
                && await CountAsync(first) <= written + 2
            )
        );
        await PutAsync(first, "30-after");
        foreach (var node in cluster.Nodes)
        {
            var page = await RequireAsync(HttpMethod.Get, node, $"kv/{Keyspace}", body: null);
            var keys = page
                .Body.GetProperty("items")
                .EnumerateArray()
                .Select(row => row.GetProperty("key").GetString()!)
                .ToHashSet();
            Assert.Superset(KeysWith(outcome => outcome == OperationOutcome.Applied), keys);
            Assert.Subset(KeysWith(outcome => outcome != OperationOutcome.NotApplied), keys);
        }

        Assert.True(
            KeysWith(outcome => outcome == OperationOutcome.Applied).Count > Kills,
            "few writes were acknowledged"
        );

        async Task<int?> CountAsync(ClusterNode through) => (await cluster.LookAsync(through, Keyspace, Token))?.Count;

        async Task PutAsync(ClusterNode through, string key) =>
            outcomes[key] = (await SendAsync(HttpMethod.Put, through, $"kv/{Keyspace}/{key}", "new")).Outcome;

        HashSet<string> KeysWith(Func<OperationOutcome, bool> which) =>
            [.. outcomes.Where(each => which(each.Value)).Select(each => each.Key)];
    }

    private static async Task UntilAsync(History clock, string what, Func<Task<bool>> happened)
    {
        // Between two questions to other processes.
        for (var since = clock.Now; !await happened(); await Task.Delay(100, Token))
            Assert.True(clock.Now - since < GoneWithin, $"waited in vain for {what}");
    }

    private Task<Answer> SendAsync(HttpMethod method, ClusterNode node, string path, string? body) =>
        _calls.SendAsync(method, node, path, body, idempotencyKey: null, Token);

    private async Task<Answer> RequireAsync(HttpMethod method, ClusterNode node, string path, string? body)
    {
        var answer = await SendAsync(method, node, path, body);
        Assert.True(answer.IsDone, $"{method} {path}: {answer}");
        return answer;
    }
}
