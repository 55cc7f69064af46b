using System.Net;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;
using GrainDb.Faults.Transactions;

namespace GrainDb.Faults.Scenarios;

/// <summary>Ranges are split under load, one after the other, also those that come out of a split.</summary>
public sealed class SplitRangesTests
{
    private static readonly int Splits = Promised.IsMeasured ? 50 : 20;

    [LongFact]
    public async Task Ranges_are_split_under_load_and_no_request_fails()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        await using var run = await FaultRun.StartAsync(
            new WorkloadOptions { Patience = ClientPatience.Unhurried },
            new LoopbackNetwork(),
            null,
            cancellationToken
        );

        for (var split = 0; split < Splits; split++)
            await SplitAsync(run, split);

        await run.WholeAgainAsync("the last split");

        // The load can split a range too.
        Assert.InRange(
            (await run.Cluster.LedRangesAsync(cancellationToken)).Count,
            FaultCluster.Ranges + Splits,
            FaultCluster.Ranges + (2 * Splits)
        );
        await run.FinishWithoutFailedRequestAsync();
    }

    [LongFact]
    public async Task Transactions_over_the_cuts_show_no_anomaly_and_leave_no_intent()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        await using var run = await FaultRun.StartAsync(
            new WorkloadOptions { Clients = 2 },
            new LoopbackNetwork(),
            null,
            cancellationToken
        );
        await using var transactions = await TransactionRun.StartAsync(
            run,
            clients: 16,
            ClientPatience.Unhurried,
            cancellationToken
        );

        for (var split = 0; split < Splits; split++)
            await SplitAsync(run, split, split % 5 == 4 ? TransactionLoad.Lists : TransactionLoad.Bank);

        await transactions.FinishAsync(cancellationToken);
        await run.FinishAsync();
    }

    [LongFact]
    public async Task Nodes_that_are_killed_while_ranges_are_split_lose_nothing_and_the_splits_end()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        await using var run = await FaultRun.StartAsync(cancellationToken);
        foreach (var round in run.Rounds(6))
        {
            // The kill comes at another step of the split each time.
            var victim = run.Cluster.Nodes[(round - 1) % FaultRun.Nodes];
            var splitting = SplitAsync(run, round);
            // What is killed here is the time in a split.
            await Task.Delay(TimeSpan.FromMilliseconds(10 * round), cancellationToken);
            await victim.KillAsync(cancellationToken);
            victim.Start();
            await victim.ReadyAsync(cancellationToken);
            await splitting;
            await run.WholeAgainAsync($"{victim.Name} was killed during a split");
        }

        await run.FinishAsync();
    }

    /// <summary>
    /// Asks for a split of some range until one is split. Another attempt is due when a node is down, or the range has
    /// just been split.
    /// </summary>
    internal static async Task SplitAsync(FaultRun run, int number, string keyspace = FaultCluster.Keyspace)
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        var since = run.History.Now;
        // Between two questions to other processes.
        for (var answer = "nobody answered"; ; await Task.Delay(50, cancellationToken))
        {
            Assert.True(run.History.Now - since < Hanging.Limit, $"no range is split: {answer}");
            if (
                run.Cluster.Nodes.FirstOrDefault(node => node.IsRunning) is not { } through
                || await run.Cluster.LookAsync(through, keyspace, cancellationToken) is not { } ranges
            )
                continue;
            var range = ranges[number % ranges.Count];
            try
            {
                using var split = await run.Cluster.Http.PostAsync(
                    new Uri($"{through.Url}/v1/ranges/{range.Id}/split"),
                    content: null,
                    cancellationToken
                );
                answer = await split.Content.ReadAsStringAsync(cancellationToken);
                if (split.StatusCode == HttpStatusCode.Accepted)
                    break;
                number++;
            }
            catch (Exception exception) when (NoAnswer.Is(exception, cancellationToken))
            {
                answer = exception.Message;
            }
        }

        Report.Say($"a range was split after {(run.History.Now - since).TotalMilliseconds:0} ms");
    }
}
