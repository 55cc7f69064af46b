using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Scenarios;

/// <summary>
/// SIGKILL under transactions over six ranges, with a reader of the change feed that is restarted every second. The sum
/// of all accounts is right in every snapshot, the only anomaly is write skew under snapshot isolation, no intent is
/// left, and the feed has exactly what the histories have.
/// </summary>
public sealed class KilledTransactionsTests
{
    private const int Clients = 32;

    private static readonly TimeSpan BetweenKills = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Downtime = TimeSpan.FromSeconds(1);

    [LongFact]
    public async Task No_money_is_made_no_anomaly_is_seen_and_the_feed_has_every_change_once()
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
            Clients,
            ClientPatience.Default,
            cancellationToken
        );
        foreach (var round in run.Rounds(2))
        {
            var began = run.History.Now;
            await run.LoadAsync(Downtime);
            var victim = run.Cluster.Nodes[round % FaultRun.Nodes];
            var fault = run.History.Now;
            await victim.KillAsync(cancellationToken);
            await run.WritesAgainAsync($"{victim.Name} killed", fault, run.Cluster.Others(victim));
            await run.LoadAsync(Downtime);
            victim.Start();
            await victim.ReadyAsync(cancellationToken);
            await run.WholeAgainAsync($"{victim.Name} killed");
            if (began + BetweenKills - run.History.Now is { Ticks: > 0 } rest)
                await run.LoadAsync(rest);
        }

        await transactions.FinishAsync(cancellationToken);
        await run.FinishAsync();
    }
}
