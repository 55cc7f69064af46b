using System.Globalization;
using System.Text.Json;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;
using GrainDb.Faults.Transactions;
using GrainDb.Histories.Isolation;

namespace GrainDb.Faults.Scenarios;

/// <summary>
/// Transactions beside the load of a scenario, with a reader of the change feed, and what is promised about them.
/// </summary>
internal sealed class TransactionRun(FaultRun run, TransactionLoad load, FeedReader feed) : IAsyncDisposable
{
    private const int ShownViolations = 10;
    private const int Parallel = 4;

    /// <summary>How requests failed, other than by a conflict or another fault of the caller.</summary>
    public IEnumerable<string> Failures => load.Answers.Where(answer => answer[0] is not ('2' or '4'));

    public static Task<TransactionRun> StartAsync(
        FaultRun run,
        int clients,
        ClientPatience patience,
        CancellationToken cancellationToken
    ) => StartAsync(run, clients, patience, configuration: null, cancellationToken);

    /// <summary>The same with another configuration of the keyspaces, as JSON.</summary>
    public static async Task<TransactionRun> StartAsync(
        FaultRun run,
        int clients,
        ClientPatience patience,
        string? configuration,
        CancellationToken cancellationToken
    )
    {
        var load = new TransactionLoad(run.Cluster.Nodes, run.History, cancellationToken);
        load.Calls.Patience = ClientPatience.Unhurried;
        await load.PrepareAsync(configuration);
        load.Calls.Patience = patience;
        var feed = await FeedReader.StartAsync(
            run.Cluster.Nodes,
            TransactionLoad.Lists,
            run.History,
            cancellationToken
        );
        load.Start(clients);
        return new TransactionRun(run, load, feed);
    }

    /// <summary>Sets the longest pause of a client between two transactions, and returns the one before.</summary>
    public TimeSpan PauseUpTo(TimeSpan longest)
    {
        (var before, load.LongestPause) = (load.LongestPause, longest);
        return before;
    }

    /// <summary>Waits until the money was counted once more, which needs every range.</summary>
    public Task GoesOnAsync()
    {
        var counted = load.Counted.Count;
        return run.UntilAsync(() => load.Counted.Count > counted + 2, "nobody counts the money");
    }

    /// <summary>
    /// Ends the transactions. No intent is left, no money is made, no anomaly was seen, and the feed had every change
    /// once.
    /// </summary>
    public async Task FinishAsync(CancellationToken cancellationToken)
    {
        await run.UntilAsync(() => !load.Counted.IsEmpty, "nobody has counted the money");
        await run.UntilAsync(
            () => load.History.Snapshot().Any(transaction => transaction.Outcome == Histories.OperationOutcome.Ok),
            "no transaction over lists has committed"
        );
        await load.StopAsync();
        await SettledAsync(run.History.Now, cancellationToken);
        await JudgeAsync(cancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        await feed.DisposeAsync();
        await load.DisposeAsync();
    }

    /// <summary>Waits until no transaction stands undecided in any range.</summary>
    private async Task SettledAsync(TimeSpan stopped, CancellationToken cancellationToken)
    {
        while (true)
        {
            var undecided = (
                await Task.WhenAll(run.Cluster.Nodes.Select(node => UndecidedAsync(node, cancellationToken)))
            ).Sum();
            if (undecided == 0)
                break;
            Assert.True(
                run.History.Now - stopped < Hanging.Limit,
                $"{undecided} transactions are still undecided {(run.History.Now - stopped).TotalSeconds:0} "
                    + "s after the load"
            );
            await Task.Delay(100, cancellationToken); // between two questions to other processes
        }

        Report.Say($"no intent is left {(run.History.Now - stopped).TotalMilliseconds:0} ms after the load");
        Promised.Within(
            TransactionLoad.ToldWithin + run.StalledSince(stopped),
            run.History.Now - stopped,
            "deciding every transaction"
        );
    }

    private async Task<int> UndecidedAsync(ClusterNode node, CancellationToken cancellationToken)
    {
        var metrics = await run.Cluster.Http.GetStringAsync(new Uri($"{node.Url}/metrics"), cancellationToken);
        var lines = metrics
            .Split('\n')
            .Where(line => line.StartsWith("graindb_txn_undecided", StringComparison.Ordinal))
            .ToList();
        Assert.NotEmpty(lines);
        return lines.Sum(line => int.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture));
    }

    private async Task JudgeAsync(CancellationToken cancellationToken)
    {
        var transactions = load.History.Snapshot();
        var committed = transactions
            .Where(transaction => transaction.Outcome == Histories.OperationOutcome.Ok)
            .ToList();
        Report.Say(
            $"{transactions.Count} transactions over lists, {committed.Count} committed, "
                + $"{transactions.Count(transaction => transaction.Outcome == Histories.OperationOutcome.Unknown)} "
                + $"never told; {load.Counted.Count} counts; longest unknown {load.LongestUnknown.TotalSeconds:0.0} s; "
                + $"answers {load.Summary}"
        );
        Assert.NotEmpty(committed);
        Assert.NotEmpty(load.Counted);
        Assert.DoesNotContain(transactions, transaction => transaction.Outcome == Histories.OperationOutcome.Unknown);
        Promised.Within(TransactionLoad.ToldWithin, load.LongestUnknown, "telling what became of a transaction");
        Assert.Empty(
            AccountsChecker
                .Check(load.Counted, load.Accounts, load.Accounts.Count * TransactionLoad.Balance)
                .Take(ShownViolations)
        );
        var anomalies = AppendChecker.Check(transactions, isRealTime: true);
        Assert.True(
            anomalies.Count == 0,
            $"{anomalies.Count} anomalies:\n{string.Join('\n', anomalies.Take(ShownViolations))}"
        );
        await JudgeFeedAsync(committed, cancellationToken);
    }

    /// <summary>Exactly what the histories of the keys have, each once and in order.</summary>
    private async Task JudgeFeedAsync(List<ClientTransaction> committed, CancellationToken cancellationToken)
    {
        var last = committed.Max(transaction => transaction.CommitTimestamp).ToString();
        var waited = run.History.Now;
        while (string.CompareOrdinal(feed.Complete, last) < 0 && !feed.HasEnded)
        {
            Assert.True(
                run.History.Now - waited < Hanging.Limit,
                $"the feed is complete up to {feed.Complete}, the last commit was at {last}"
            );
            await Task.Delay(50, cancellationToken); // between two questions to other processes
        }

        var (changes, wrong) = await feed.StopAsync();
        Report.Say($"feed: {changes.Count} changes, {feed.Repeated} of them again after {feed.Restarts} restarts");
        Assert.True(wrong.Count == 0, string.Join('\n', wrong.Take(ShownViolations)));
        var keys = committed.SelectMany(transaction => transaction.Steps).Select(step => step.Key).ToHashSet();
        var there = new System.Collections.Concurrent.ConcurrentBag<(string Key, string Version)>();
        await System.Threading.Tasks.Parallel.ForEachAsync(
            keys,
            new ParallelOptions { MaxDegreeOfParallelism = Parallel, CancellationToken = cancellationToken },
            async (key, token) =>
            {
                var url = $"{run.Cluster.Nodes[0].Url}/v1/history/{TransactionLoad.Lists}/{key}";
                var query = "";
                do
                {
                    using var page = JsonDocument.Parse(
                        await run.Cluster.Http.GetStringAsync(new Uri(url + query), token)
                    );
                    foreach (var version in page.RootElement.GetProperty("versions").EnumerateArray())
                        there.Add((key, version.GetProperty("version").GetString()!));
                    query = page.RootElement.TryGetProperty("cursor", out var cursor)
                        ? $"?cursor={Uri.EscapeDataString(cursor.GetString()!)}"
                        : "";
                } while (query.Length > 0);
            }
        );
        Assert.Equal(changes.Count, changes.Distinct().Count());
        Assert.Empty(there.Except(changes).Take(ShownViolations));
        Assert.Empty(changes.Except(there).Take(ShownViolations));
    }
}
