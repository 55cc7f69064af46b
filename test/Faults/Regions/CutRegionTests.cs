using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;
using GrainDb.Faults.Sagas;

namespace GrainDb.Faults.Regions;

/// <summary>
/// The region us is cut off, and one of its nodes is killed and started meanwhile. No request for the region's own
/// keys, sagas and eventual keys may fail, bounded reads keep their promise, and conflicts and counters are exact
/// afterwards.
/// </summary>
public sealed class CutRegionTests
{
    private const string Definition =
        """{"steps":[{"name":"charge","service":"bank","action":"charge","compensation":"refund","input":"""
        + """{"amount":"1.00"}}]}""";
    private const int Sagas = 5;
    private const int FirstClientAtHome = 100;

    private static readonly TimeSpan CutFor = TimeSpan.FromSeconds(Promised.IsMeasured ? 30 : 0);
    private static readonly TimeSpan AnsweredWithin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AgreedWithin = TimeSpan.FromSeconds(10);

    private static readonly WorkloadOptions Roaming = new()
    {
        Clients = 9,
        FirstClient = 10,
        Prefixes = [RegionRun.InEu, RegionRun.InUs, RegionRun.Everywhere],
        LongestPause = TimeSpan.FromMilliseconds(200),
        Patience = new ClientPatience(TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(20)),
    };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task A_region_that_is_cut_off_goes_on_with_what_it_has_and_all_agree_afterwards()
    {
        var network = RegionRun.NewNetwork();
        await using var bank = new Bank(network.HostAddressIn(region: 1));
        var first = Roaming with
        {
            Clients = 3,
            FirstClient = 0,
            Prefixes = [RegionRun.InEu],
            LongestPause = TimeSpan.FromMilliseconds(50),
        };
        await using var regions = await RegionRun.StartAsync(network, first, node => node.Environment = bank.Settings);
        var (run, rivals) = (regions.Run, new RivalWrites(regions));
        await regions.DoAsync(HttpMethod.Put, regions.In("eu")[0], "saga-definitions/pay/1", Definition);
        await rivals.CreateAsync();
        await Distances.MeasureAsync(regions);
        Distances.AssertFiles(regions);

        await using var roaming = Workload.Start(regions.Cluster.Nodes, run.History, Roaming, Token);
        var victim = await regions.LeaderAsync(RegionRun.InUs, "us");
        IReadOnlyList<ClusterNode> staying = [.. regions.In("us").Where(node => node != victim)];
        await RunSagaAsync(regions, staying[0]);
        await using var stale = new StaleReads(
            [
                (regions.In("eu")[1], RegionRun.InUs),
                (staying[0], RegionRun.InEu),
                (regions.In("ap")[0], RegionRun.InEu),
            ],
            run.History,
            Roaming
        );
        await using var inUs = AtHome(regions, staying, RegionRun.InUs, FirstClientAtHome);
        await using var inEu = AtHome(regions, regions.In("eu"), RegionRun.InEu, 2 * FirstClientAtHome);
        await run.UntilAsync(() => stale.ServedNearby >= 100, "readers serve no reads");

        var cut = run.History.Now;
        regions.CutOff("us");
        await run.WritesAgainAsync(
            "us is cut off, survive: region",
            cut,
            regions.Outside("us"),
            TimeSpan.FromSeconds(5),
            [RegionRun.Everywhere]
        );
        await Task.WhenAll(
            rivals.WriteAsync(regions.In("eu")),
            rivals.WriteAsync(regions.In("us")),
            RunSagasAsync(regions, staying)
        );
        var killed = run.History.Now;
        await victim.KillAsync(Token);
        victim.Start();
        await victim.ReadyAsync(Token);
        await run.WritesAgainAsync(
            $"{victim.Name} is killed and starts in the cut",
            killed,
            [victim],
            Hanging.Limit,
            [RegionRun.InUs]
        );
        await RunSagasAsync(regions, [victim]);
        var restart = (killed, run.History.Now);
        await run.UntilAsync(() => run.History.Now - cut >= CutFor, "the cut does not end");

        var healed = run.History.Now;
        regions.Heal();
        await run.WritesAgainAsync("the link is back", healed, regions.In("us"), AgreedWithin, Roaming.Prefixes);
        await rivals.AgreeAsync();
        await ReadersFollowAsync(regions, staying[0]);
        Report.Say(
            $"cut for {(healed - cut).TotalSeconds:0.0} s; "
                + $"everything agrees {(run.History.Now - healed).TotalMilliseconds:0} ms after the link"
        );
        Promised.Within(AgreedWithin, run.History.Now - healed, "agreeing");

        await Task.WhenAll(inUs.StopAsync(), inEu.StopAsync(), roaming.StopAsync(), run.Workload.StopAsync());
        await rivals.AssertAsync();
        await stale.AssertAsync();
        Assert.Equal(((2 * Sagas) + 1) * 100, bank.Charged);
        AssertAnswers(regions, (cut, healed), restart);
        await run.FinishAsync(RegionRun.Unreachable);
    }

    private static Workload AtHome(
        RegionRun regions,
        IReadOnlyList<ClusterNode> nodes,
        string prefix,
        int firstClient
    ) =>
        Workload.Start(
            nodes,
            regions.Run.History,
            Roaming with
            {
                Clients = 3,
                FirstClient = firstClient,
                Prefixes = [prefix],
                Patience = ClientPatience.Unhurried,
            },
            Token
        );

    private static async Task RunSagasAsync(RegionRun regions, IReadOnlyList<ClusterNode> nodes)
    {
        for (var saga = 0; saga < Sagas; saga++)
            await RunSagaAsync(regions, nodes[saga % nodes.Count]);
    }

    private static async Task RunSagaAsync(RegionRun regions, ClusterNode node)
    {
        var id = (await regions.DoAsync(HttpMethod.Post, node, "sagas", """{"definition":"pay","input":{}}"""))
            .Json.GetProperty("id")
            .GetString()!;
        Assert.Equal(
            "completed",
            (await regions.DoAsync(HttpMethod.Get, node, $"sagas/{Uri.EscapeDataString(id)}?wait=60s"))
                .Json.GetProperty("status")
                .GetString()
        );
    }

    private static async Task ReadersFollowAsync(RegionRun regions, ClusterNode inUs)
    {
        foreach (
            var (prefix, home, reader) in new[]
            {
                (RegionRun.InUs, inUs, regions.In("eu")[0]),
                (RegionRun.InEu, regions.In("eu")[0], inUs),
            }
        )
        {
            await regions.DoAsync(HttpMethod.Put, home, $"kv/{FaultCluster.Keyspace}/{prefix}healed", "yes");
            await regions.ReadsAtHomeAsync(reader, $"{FaultCluster.Keyspace}/{prefix}healed");
        }
    }

    /// <summary>No request for keys at home failed, none crossed the cut, and the refusals came soon.</summary>
    private static void AssertAnswers(
        RegionRun regions,
        (TimeSpan From, TimeSpan To) cut,
        (TimeSpan From, TimeSpan To) restart
    )
    {
        var operations = regions
            .Run.History.Operations.Where(operation => operation.Client < WriteProbe.FirstClient)
            .ToList();
        Assert.DoesNotContain(operations, operation =>
            operation.Client >= FirstClientAtHome
            && operation.Outcome is OperationOutcome.NotApplied or OperationOutcome.Unknown
        );

        bool IsInUs(Operation operation) => regions.In("us").Any(node => node.Name == operation.Node);
        var across = operations.FindAll(operation =>
            operation.Returned > cut.From
            && operation.Invoked < cut.To
            && IsInUs(operation) != operation.Key.StartsWith(RegionRun.InUs, StringComparison.Ordinal)
            && (IsInUs(operation) || !operation.Key.StartsWith(RegionRun.Everywhere, StringComparison.Ordinal))
        );
        Assert.Contains(across, operation => operation.Answer == RegionRun.Unreachable);
        Assert.DoesNotContain(across, operation =>
            operation is { IsWrite: true, Outcome: OperationOutcome.Applied }
            && operation.Invoked > cut.From + RegionRun.OneWay
            && operation.Returned < cut.To
        );

        // No node can refuse before the cut, so the time of an earlier request counts from the cut.
        TimeSpan WaitOf(Operation operation) =>
            operation.Returned - (operation.Invoked > cut.From ? operation.Invoked : cut.From);
        var slowest = across
            .Where(operation =>
                !IsInUs(operation) || operation.Returned < restart.From || operation.Invoked > restart.To
            )
            .Where(operation => operation.Returned < cut.To)
            .MaxBy(WaitOf)!;
        Report.Say(
            $"{operations.Count(operation => operation.Client >= FirstClientAtHome)} requests at home, none failed; "
                + $"{across.Count} across the cut at {cut.From.TotalSeconds:0.000}, the slowest: {slowest}"
        );
        Promised.Within(
            AnsweredWithin + regions.Run.StalledBetween(slowest.Invoked, slowest.Returned),
            WaitOf(slowest),
            "a refusal"
        );
    }
}
