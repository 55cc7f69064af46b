using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Scenarios;

/// <summary>
/// Nodes are paused and cut off, briefly or until they are declared dead, and come back in their own processes. Each
/// test is one load on one cluster, with the <see cref="Outages"/> that it meets in turn. Clients reach all nodes, so a
/// node that is cut off is asked and must refuse. No process ends, and no connection is refused or broken.
/// </summary>
public sealed class ComebackTests
{
    /// <summary>So many sagas end before the first fault.</summary>
    private const int WarmSagas = 30;

    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Requests may take longer than a node is away, so that none is cut short by its own time limit.
    /// </summary>
    private static readonly WorkloadOptions Patient = new()
    {
        Patience = new ClientPatience(TimeSpan.FromSeconds(15), TimeSpan.FromSeconds(30)),
    };

    /// <summary>Clients wait for longer than a brief pause, so that they get the answers of the paused node.</summary>
    private static readonly WorkloadOptions Waiting = new()
    {
        Patience = new ClientPatience(TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(10)),
    };

    private static readonly WorkloadOptions Busy = new()
    {
        Clients = 16,
        LongestPause = TimeSpan.Zero,
        KeyTurn = TimeSpan.FromSeconds(1),
    };

    /// <summary>Clients that go on asking the node that was cut off.</summary>
    private static readonly WorkloadOptions Faithful = new() { Clients = 8, FirstClient = Busy.Clients };

    [LongFact]
    public Task Briefly_paused_nodes_are_replaced_and_serve_nothing_stale_when_they_go_on() =>
        RunAsync(
            Waiting,
            new LoopbackNetwork(),
            outages => outages.PauseBrieflyAsync(isLeader: true),
            outages => outages.PauseBrieflyAsync(isLeader: false)
        );

    [LongFact]
    public Task Isolated_nodes_accept_nothing_and_catch_up_when_they_return()
    {
        var network = NewNetwork();
        return RunAsync(
            Busy,
            network,
            outages => outages.IsolateAsync(network, isLeader: true, Faithful),
            outages => outages.IsolateAsync(network, isLeader: false, Faithful)
        );
    }

    [LongFact]
    public Task Cuts_of_every_kind_are_survived_and_healed()
    {
        var network = NewNetwork();
        return RunAsync(
            new WorkloadOptions(),
            network,
            outages => outages.CutOneLinkAsync(network),
            outages => outages.CutUntilDeadAsync(network),
            outages => outages.CutUntilDeadAsync(network),
            outages => outages.CutAroundLeaderAsync(network)
        );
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
        var outages = await PauseInTurnAsync(run);
        await FinishAsync(run);

        // A request at the paused node itself waits in its kernel.
        var slowest = run
            .History.Operations.Where(operation =>
                operation.Outcome is OperationOutcome.Applied or OperationOutcome.ConditionFailed
            )
            .Where(operation => !outages.WasPaused(operation.Node, operation.Invoked, operation.Returned))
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
        var outages = await PauseInTurnAsync(run);
        await load.StopAsync();
        await FinishAsync(run);

        TimeSpan Waited(TimedRequest request) =>
            request.Returned - request.Invoked - run.StalledBetween(request.Invoked, request.Returned);
        var kinds = load
            .Requests.Where(request => !outages.WasPaused(request.Node, request.Invoked, request.Returned))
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

    internal static NamespaceNetwork NewNetwork()
    {
        var reason = NamespaceNetwork.WhyNot();
        Assert.SkipWhen(reason is not null, reason ?? "");
        return NamespaceNetwork.Create(FaultRun.Nodes);
    }

    private static async Task RunAsync(WorkloadOptions load, INodeNetwork network, params Func<Outages, Task>[] faults)
    {
        await using var run = await FaultRun.StartAsync(load, network, null, TestContext.Current.CancellationToken);
        var outages = new Outages(run);
        foreach (var round in run.Rounds(few: faults.Length))
            await faults[(round - 1) % faults.Length](outages);
        await FinishAsync(run);
    }

    private static async Task<Outages> PauseInTurnAsync(FaultRun run)
    {
        var outages = new Outages(run);
        foreach (var _ in run.Rounds(few: 1))
            await outages.PauseUntilDeadAsync();
        return outages;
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
