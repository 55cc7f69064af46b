using GrainDb.Client;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Scenarios;

/// <summary>Many tasks share one <see cref="GrainDbClient"/>, which follows leaders and bundles their calls.</summary>
public sealed class BundledCallsTests
{
    [LongFact]
    public async Task Histories_are_linearizable_under_kills_cuts_and_splits()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        var network = ComebackTests.NewNetwork();
        var cluster = await FaultCluster.StartAsync(FaultRun.Nodes, network, null, cancellationToken);
        using var client = new GrainDbClient(
            new GrainDbClientOptions
            {
                Endpoints = [.. cluster.Nodes.Select(node => node.Url)],
                Timeout = ClientPatience.Default.Client,
            }
        );
        var load = new WorkloadOptions
        {
            Clients = 64,
            KeysPerRange = 8,
            KeyTurn = TimeSpan.FromSeconds(1),
            Library = client.Keyspace(FaultCluster.Keyspace),
        };
        await using var run = await FaultRun.StartAsync(cluster, load, cancellationToken);

        foreach (var round in run.Rounds(few: 2))
        {
            var leader = await cluster.LeaderAsync(cancellationToken);
            await leader.KillAsync(cancellationToken);
            leader.Start();
            await leader.ReadyAsync(cancellationToken);
            await run.WholeAgainAsync($"{leader.Name} was killed");

            await SplitRangesTests.SplitAsync(run, round);

            leader = await cluster.LeaderAsync(cancellationToken);
            foreach (var other in cluster.Others(leader))
                network.Cut(leader, other);
            await run.WritesAgainAsync($"{leader.Name} cut off", run.History.Now, cluster.Others(leader));
            await run.LoadAsync(FaultRun.LeaseSurelyOver);
            network.Heal(cluster.Nodes);
            await run.WholeAgainAsync($"{leader.Name} returned");
        }

        var metrics = await Task.WhenAll(
            cluster.Nodes.Select(node => cluster.Http.GetStringAsync(new Uri($"{node.Url}/metrics"), cancellationToken))
        );
        Assert.Contains(metrics, text => text.Contains("/v1/bundle", StringComparison.Ordinal));
        await run.FinishAsync("no_answer", "unavailable", "outcome_unknown", "overloaded", "idempotency_in_progress");
    }
}
