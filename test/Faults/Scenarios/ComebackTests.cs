using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;
using Xunit;

namespace GrainDb.Faults.Scenarios;

/// <summary>
/// One node after the other is away until the others have declared it dead. Each comes back in its own process.
/// </summary>
public sealed class ComebackTests
{
    /// <summary>So many sagas end before the first fault.</summary>
    private const int WarmSagas = 30;

    private static readonly TimeSpan OthersAnswerWithin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ServesAgainWithin = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long a node is away. Zero in a short run, which ends the fault as soon as the node is declared dead.
    /// </summary>
    private static readonly TimeSpan AwayFor = TimeSpan.FromSeconds(
        FaultRun.Duration is null && !Promised.IsMeasured ? 0 : 10
    );

    /// <summary>TCP repeats a lost packet after about 13 s, and then not before 26 s.</summary>
    private static readonly TimeSpan BetweenRetransmissions = TimeSpan.FromSeconds(16);

    /// <summary>
    /// Requests may take longer than a node is away, so that none is cut short by its own time limit.
    /// </summary>
    private static readonly WorkloadOptions Patient = new()
    {
        Patience = new ClientPatience(TimeSpan.FromSeconds(15), TimeSpan.FromSeconds(30)),
    };

    [LongFact]
    public async Task Nodes_that_are_cut_off_in_turn_come_back_in_their_processes()
    {
        var network = CutNetworkTests.NewNetwork();
        await using var run = await FaultRun.StartAsync(
            new WorkloadOptions(),
            network,
            null,
            TestContext.Current.CancellationToken
        );
        (string What, Action<ClusterNode, ClusterNode> Cut)[] cuts =
        [
            ("hears nobody", network.Deafen),
            ("is cut off both ways", network.Cut),
            ("is heard by nobody", (victim, other) => network.Deafen(other, victim)),
        ];
        foreach (var round in run.Rounds(few: 2))
        {
            var victim = run.Cluster.Nodes[round % FaultRun.Nodes];
            // Every node meets every cut.
            var (what, cut) = cuts[(round - 1 + ((round - 1) / FaultRun.Nodes)) % cuts.Length];
            await AwayAsync(
                run,
                victim,
                what,
                () => run.Cluster.Others(victim).ToList().ForEach(other => cut(victim, other)),
                () => network.Heal(run.Cluster.Nodes)
            );
        }

        await FinishAsync(run);
    }

    [LongFact]
    public async Task Nodes_that_are_paused_in_turn_come_back_in_their_processes()
    {
        await using var run = await FaultRun.StartAsync(
            Patient,
            new LoopbackNetwork(),
            null,
            TestContext.Current.CancellationToken
        );
        var pauses = await PauseInTurnAsync(run);
        await FinishAsync(run);

        // A request at the paused node itself waits in its kernel.
        var slowest = run
            .History.Operations.Where(operation =>
                operation.Outcome is OperationOutcome.Applied or OperationOutcome.ConditionFailed
            )
            .Where(operation =>
                !pauses.Exists(pause =>
                    pause.Node == operation.Node && operation.Invoked < pause.To && operation.Returned > pause.From
                )
            )
            .MaxBy(operation =>
                operation.Returned - operation.Invoked - run.StalledBetween(operation.Invoked, operation.Returned)
            )!;
        var waited = slowest.Returned - slowest.Invoked;
        Report.Say($"the slowest request that was served took {waited.TotalMilliseconds:0} ms: {slowest}");
        Promised.Within(LongestWait + run.StalledBetween(slowest.Invoked, slowest.Returned), waited, "a request");
    }

    /// <summary>Refusals count here too: a client that waits does not know which answer it will get.</summary>
    [LongFact]
    public async Task Requests_of_every_kind_do_not_wait_until_a_paused_node_is_declared_dead()
    {
        await using var run = await FaultRun.StartAsync(
            Patient with
            {
                Clients = FaultRun.Nodes,
            },
            new LoopbackNetwork(),
            null,
            TestContext.Current.CancellationToken
        );
        await using var load = new EveryRequest(run.History, Patient.Patience);
        await load.StartAsync(run.Cluster.Nodes);
        await run.UntilAsync(
            () => load.Requests.Count(request => request is { Kind: "saga wait", Answer.IsDone: true }) >= WarmSagas,
            "no saga ends"
        );
        var pauses = await PauseInTurnAsync(run);
        await load.StopAsync();
        await FinishAsync(run);

        TimeSpan Waited(TimedRequest request) =>
            request.Returned - request.Invoked - run.StalledBetween(request.Invoked, request.Returned);
        var kinds = load
            .Requests.Where(request =>
                !pauses.Exists(pause =>
                    pause.Node == request.Node && request.Invoked < pause.To && request.Returned > pause.From
                )
            )
            .GroupBy(request => request.Kind)
            .Select(kind => (Slowest: kind.MaxBy(Waited)!, All: kind.ToList()))
            .OrderBy(kind => Waited(kind.Slowest))
            .ToList();
        foreach (var (slowest, all) in kinds)
        {
            var answers = string.Join(
                ", ",
                all.CountBy(request => request.Answer.Said).Select(said => $"{said.Value} x {said.Key}")
            );
            Report.Say(
                $"{slowest.Kind}: at most {Waited(slowest).TotalMilliseconds:0} ms ({slowest.Answer.Said} at "
                    + $"{slowest.Node}, sent at {slowest.Invoked.TotalSeconds:0.0} s); {answers}"
            );
        }

        Assert.All(kinds, kind =>
            Assert.Contains(kind.All, request => request.Answer.IsDone || request.Answer.Said == "404 key_not_found")
        );
        Assert.DoesNotContain(kinds.SelectMany(kind => kind.All), request =>
            request.Answer.Said.StartsWith("500", StringComparison.Ordinal)
        );
        Promised.Within(LongestWait, Waited(kinds[^1].Slowest), kinds[^1].Slowest.Kind);
    }

    /// <summary>
    /// The third node vouches for both, so neither is declared dead. Only a time can show a connection that TCP keeps
    /// silent.
    /// </summary>
    [LongFact]
    public async Task Two_nodes_that_were_cut_off_from_each_other_talk_again_soon()
    {
        var network = CutNetworkTests.NewNetwork();
        await using var run = await FaultRun.StartAsync(
            new WorkloadOptions(),
            network,
            null,
            TestContext.Current.CancellationToken
        );
        network.Cut(run.Cluster.Nodes[0], run.Cluster.Nodes[1]);
        await run.LoadAsync(BetweenRetransmissions);
        network.Heal(run.Cluster.Nodes);
        // As the first node sees it, which has to ask the second.
        await run.WholeAgainAsync("the link is back", ServesAgainWithin);
        await FinishAsync(run);
    }

    private static async Task<List<(string Node, TimeSpan From, TimeSpan To)>> PauseInTurnAsync(FaultRun run)
    {
        var pauses = new List<(string Node, TimeSpan From, TimeSpan To)>();
        foreach (var round in run.Rounds(few: 1))
        {
            // A keyspace that was created while a node was away has no majority to spare until that node has its
            // replicas.
            Assert.True(
                await run.Cluster.SeesHealthyAsync(TestContext.Current.CancellationToken),
                "a range stays unhealthy"
            );
            var victim =
                round == 1
                    ? await run.Cluster.LeaderAsync(TestContext.Current.CancellationToken)
                    : run.Cluster.Nodes[round % FaultRun.Nodes];
            var (from, to) = await AwayAsync(run, victim, "is paused", victim.Pause, victim.Resume);
            Report.Say($"{victim.Name} was paused from {from.TotalSeconds:0.0} s to {to.TotalSeconds:0.0} s");
            pauses.Add((victim.Name, from, to));
        }

        return pauses;
    }

    /// <returns>When the fault began and ended.</returns>
    private static async Task<(TimeSpan From, TimeSpan To)> AwayAsync(
        FaultRun run,
        ClusterNode victim,
        string what,
        Action begin,
        Action end
    )
    {
        what = $"{victim.Name} {what}";
        var comebacks = victim.Comebacks;
        var from = run.History.Now;
        begin();
        try
        {
            await run.WritesAgainAsync(what, run.History.Now, run.Cluster.Others(victim), OthersAnswerWithin);
            Assert.True(
                await run.Cluster.SeesDeadAsync(victim, TestContext.Current.CancellationToken),
                $"{what}, and is not declared dead"
            );
            Report.Say($"{what}: declared dead after {(run.History.Now - from).TotalMilliseconds:0} ms");
            await run.UntilAsync(() => run.History.Now - from >= AwayFor, "the fault does not end");
        }
        finally
        {
            end();
        }

        var to = run.History.Now;
        await run.UntilAsync(() => victim.Comebacks > comebacks, $"{victim.Name} does not say that it is back");
        // Not before: the old silo may still forward a write.
        await run.WritesAgainAsync($"{victim.Name} returns", to, [victim], ServesAgainWithin);
        await run.WholeAgainAsync($"{victim.Name} is back");
        return (from, to);
    }

    /// <summary>Nothing here starts a process again, so one that had ended would fail the audit.</summary>
    private static async Task FinishAsync(FaultRun run)
    {
        await run.FinishAsync();
        Assert.DoesNotContain(run.History.Operations, operation =>
            operation.Answer == KeyClient.NotConnected
            || operation.Answer.StartsWith("broken", StringComparison.Ordinal)
        );
        foreach (var node in run.Cluster.Nodes)
        {
            Assert.Single(node.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries));
            Report.Say($"{node.Name} came back {node.Comebacks} times");
        }
    }
}
