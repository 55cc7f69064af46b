using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Scenarios;

/// <summary>
/// Ranges, bytes and leaders follow the weights of the nodes, while 32 clients read, write and transact.
/// </summary>
public sealed class SharesTests
{
    private const string Stock = "stock";

    /// <summary>Divides by four equal weights, and by 1, 2 and 0.5.</summary>
    private const int Ranges = 28;

    private const int Clients = 16;
    private const double Tolerance = 0.1;
    private const double KeptThroughput = 0.8;

    /// <summary>Where throughput is measured, the nodes compile their hot methods first.</summary>
    private static readonly TimeSpan WarmTime = TimeSpan.FromSeconds(Promised.IsMeasured ? 30 : 0);

    private static CancellationToken CancellationToken => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task A_fourth_node_gets_a_quarter_and_a_node_that_leaves_gives_its_quarter_away()
    {
        var (rate, took) = await JoinAndLeaveAsync();
        if (!Promised.IsMeasured)
            return;

        // The control run: a fourth process starts, and gets no ranges.
        await using var run = await StartAsync(replicas: 3);
        await using var transactions = await TransactionRun.StartAsync(
            run,
            Clients,
            ClientPatience.Unhurried,
            CancellationToken
        );
        await SendAsync(run, HttpMethod.Patch, "admin/balancer", new { enabled = false });
        await run.LoadAsync(WarmTime);
        var since = run.History.Now;
        run.Cluster.Add().Start();
        await run.LoadAsync(took);
        var control = run.Rate(since, run.History.Now);
        Report.Say($"{rate:0} operations/s while the node joined, {control:0} in the control run: {rate / control:P0}");
        await transactions.FinishAsync(CancellationToken);
        await run.FinishAsync();
        Promised.That(rate >= KeptThroughput * control, $"less than {KeptThroughput:P0} of the control run");
    }

    /// <summary>With one replica of each range: with three, each of three nodes would hold everything.</summary>
    [LongFact]
    public async Task Data_and_leaders_follow_the_weights_1_2_and_a_half()
    {
        await using var run = await StartAsync(replicas: 1);

        await SendAsync(run, HttpMethod.Patch, "nodes/node2", new { weight = 2 });
        await SendAsync(run, HttpMethod.Patch, "nodes/node3", new { weight = 0.5 });

        var following = UntilSharesAsync(run, 1, 2, 0.5);
        var written = 0;
        using var rate = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        for (; !following.IsCompleted && await rate.WaitForNextTickAsync(CancellationToken); written++)
            await SendAsync(run, HttpMethod.Put, $"kv/{Stock}/{written % Ranges:00}-later{written}", written);
        await following;
        for (var key = 0; key < written; key++)
            Assert.Equal(
                key,
                await run.Cluster.Http.GetFromJsonAsync<int>(
                    $"{run.Cluster.Nodes[2].Url}/v1/kv/{Stock}/{key % Ranges:00}-later{key}",
                    CancellationToken
                )
            );
        await run.FinishWithoutFailedRequestAsync();
    }

    private static async Task<(double Rate, TimeSpan Took)> JoinAndLeaveAsync()
    {
        await using var run = await StartAsync(replicas: 3);
        await using var transactions = await TransactionRun.StartAsync(
            run,
            Clients,
            ClientPatience.Unhurried,
            CancellationToken
        );
        await run.LoadAsync(WarmTime);
        var since = run.History.Now;
        var newcomer = run.Cluster.Add();
        newcomer.Start();
        var joined = await run.DoneAsync(operation => operation.Moves.Any(move => move.To.Contains(newcomer.Name)));
        var meanwhile = (run.Rate(since, run.History.Now), run.History.Now - since);
        AssertAsForecast(joined);
        await UntilSharesAsync(run, 1, 1, 1, 1);

        var leaving = run.Cluster.Nodes[1];
        var id = await run.Cluster.BeginAsync(newcomer, $"/v1/nodes/{leaving.Name}/decommission", CancellationToken);
        AssertAsForecast(await run.DoneAsync(operation => operation.Id == id));
        await transactions.FinishAsync(CancellationToken);
        Assert.Empty(transactions.Failures);
        await leaving.StopAsync(CancellationToken);
        run.Cluster.Remove(leaving);
        await UntilSharesAsync(run, 1, 1, 1);
        await run.FinishWithoutFailedRequestAsync();
        return meanwhile;
    }

    /// <summary>What clients write meanwhile is copied besides, so this depends on speed.</summary>
    private static void AssertAsForecast(OperationSight done) =>
        Promised.That(
            Math.Abs(done.MovedBytes - done.ForecastBytes) <= Tolerance * done.ForecastBytes,
            $"{done.MovedBytes} bytes moved, {done.ForecastBytes} were forecast"
        );

    /// <summary>A cluster under load, with a keyspace of equally large ranges.</summary>
    private static async Task<FaultRun> StartAsync(int replicas)
    {
        var run = await FaultRun.StartAsync(
            new WorkloadOptions { Clients = Clients, Patience = ClientPatience.Unhurried },
            new LoopbackNetwork(),
            null,
            CancellationToken
        );
        try
        {
            await SendAsync(
                run,
                HttpMethod.Put,
                $"keyspaces/{Stock}",
                new
                {
                    replicationFactor = replicas,
                    splitKeys = Enumerable.Range(1, Ranges - 1).Select(range => $"{range:00}"),
                }
            );
            for (var key = 0; key < Ranges * 4; key++)
                await SendAsync(run, HttpMethod.Put, $"kv/{Stock}/{key % Ranges:00}-{key}", new string('v', 500_000));
            return run;
        }
        catch
        {
            await run.DisposeAsync();
            throw;
        }
    }

    private static async Task SendAsync(FaultRun run, HttpMethod method, string path, object body)
    {
        using var request = new HttpRequestMessage(method, $"{run.Cluster.Nodes[0].Url}/v1/{path}")
        {
            Content = JsonContent.Create(body),
        };
        using var answer = await run.Cluster.Http.SendAsync(request, CancellationToken);
        Assert.True(answer.IsSuccessStatusCode, $"{path}: {await answer.Content.ReadAsStringAsync(CancellationToken)}");
    }

    /// <summary>Leaders follow when their ranges have arrived, so this waits.</summary>
    private static async Task UntilSharesAsync(FaultRun run, params double[] weights)
    {
        var since = run.History.Now;
        while (true)
        {
            var ranges = await run.Cluster.LookAsync(run.Cluster.Nodes[0], Stock, CancellationToken) ?? [];
            var held = run
                .Cluster.Nodes.Select(node =>
                    ranges.Where(range => range.Replicas.Any(replica => replica.Node == node.Name)).ToList()
                )
                .ToList();
            double[][] figures =
            [
                [.. held.Select(own => own.Count)],
                [.. held.Select(own => own.Sum(range => range.Bytes ?? 0))],
                [.. run.Cluster.Nodes.Select(node => ranges.Count(range => range.Leader == node.Name))],
            ];
            var said =
                "ranges, bytes and leaders of the nodes: "
                + $"{string.Join("; ", figures.Select(figure => string.Join(' ', figure)))}";
            if (ranges.All(range => range.Leader is not null) && figures.All(MatchesWeights))
            {
                Report.Say(said);
                return;
            }

            Assert.True(run.History.Now - since < Hanging.Limit, said);
            await Task.Delay(200, CancellationToken); // between two questions to other processes
        }

        bool MatchesWeights(double[] figure) =>
            figure
                .Zip(weights, (own, weight) => own / figure.Sum() * weights.Sum() / weight)
                .All(ratio => Math.Abs(ratio - 1) <= Tolerance);
    }
}
