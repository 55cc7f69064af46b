using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Scenarios;

/// <summary>
/// The faults of <see cref="ComebackTests"/>. Each takes a node or a link away, checks what must hold meanwhile, and
/// returns when the cluster is whole again.
/// </summary>
internal sealed class Outages(FaultRun run)
{
    /// <summary>Share of their throughput that the others keep while a node that was away catches up.</summary>
    private const double KeptThroughput = 0.7;

    /// <summary>Longer than any lease.</summary>
    private static readonly TimeSpan Brief = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan OthersAnswerWithin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ServesAgainWithin = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long a node is away. Zero in a short run, which ends the fault as soon as the node is declared dead.
    /// </summary>
    private static readonly TimeSpan AwayFor = TimeSpan.FromSeconds(
        FaultRun.Duration is null && !Promised.IsMeasured ? 0 : 10
    );

    /// <summary>TCP repeats a lost packet after about 13 s, and then not before 26 s.</summary>
    private static readonly TimeSpan BetweenRetransmissions = TimeSpan.FromSeconds(16);

    /// <summary>Over which throughput is measured.</summary>
    private static readonly TimeSpan Window = Promised.IsMeasured ? TimeSpan.FromSeconds(3) : TimeSpan.Zero;

    private readonly List<(string Node, TimeSpan From, TimeSpan To)> _pauses = [];
    private int _cuts;
    private int _isolations;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Whether a request in this time waited in the kernel of a node in a long pause.</summary>
    public bool WasPaused(string node, TimeSpan from, TimeSpan to) =>
        _pauses.Exists(pause => pause.Node == node && from < pause.To && to > pause.From);

    /// <summary>
    /// Requests wait in the kernel, and are then handled by a node that may believe that it still leads.
    /// </summary>
    public async Task PauseBrieflyAsync(bool isLeader)
    {
        var victim = await VictimAsync(isLeader);
        var what = isLeader ? "leader paused" : "another node paused";
        var fault = run.History.Now;
        victim.Pause();
        try
        {
            await run.WritesAgainAsync($"{what} ({victim.Name})", fault, run.Cluster.Others(victim));
            var left = Brief - (run.History.Now - fault);
            await run.LoadAsync(left > TimeSpan.Zero ? left : TimeSpan.Zero);
        }
        finally
        {
            victim.Resume();
        }

        await run.WholeAgainAsync(what);
    }

    public async Task PauseUntilDeadAsync()
    {
        var round = _pauses.Count + 1;
        // A keyspace that was created while a node was away has no majority to spare until that node has its
        // replicas.
        Assert.True(await run.Cluster.SeesHealthyAsync(Token), "a range stays unhealthy");
        var victim = round == 1 ? await run.Cluster.LeaderAsync(Token) : run.Cluster.Nodes[round % FaultRun.Nodes];
        var (from, to) = await AwayAsync(victim, "is paused", victim.Pause, victim.Resume);
        Report.Say($"{victim.Name} was paused from {from.TotalSeconds:0.0} s to {to.TotalSeconds:0.0} s");
        _pauses.Add((victim.Name, from, to));
    }

    /// <summary>Each call takes the next node and the next kind of cut.</summary>
    public async Task CutUntilDeadAsync(NamespaceNetwork network)
    {
        (string What, Action<ClusterNode, ClusterNode> Cut)[] cuts =
        [
            ("hears nobody", network.Deafen),
            ("is cut off both ways", network.Cut),
            ("is heard by nobody", (victim, other) => network.Deafen(other, victim)),
        ];
        var round = ++_cuts;
        var victim = run.Cluster.Nodes[round % FaultRun.Nodes];
        // Every node meets every cut.
        var (what, cut) = cuts[(round - 1 + ((round - 1) / FaultRun.Nodes)) % cuts.Length];
        await AwayAsync(
            victim,
            what,
            () => run.Cluster.Others(victim).ToList().ForEach(other => cut(victim, other)),
            () => network.Heal(run.Cluster.Nodes)
        );
    }

    /// <summary>
    /// The third node vouches for both, so neither is declared dead. Only a time can show a connection that TCP keeps
    /// silent.
    /// </summary>
    public async Task CutOneLinkAsync(NamespaceNetwork network)
    {
        network.Cut(run.Cluster.Nodes[0], run.Cluster.Nodes[1]);
        await run.LoadAsync(BetweenRetransmissions);
        network.Heal(run.Cluster.Nodes);
        // As the first node sees it, which has to ask the second.
        await run.WholeAgainAsync("the link is back", ServesAgainWithin);
    }

    public async Task CutAroundLeaderAsync(NamespaceNetwork network)
    {
        await DisturbAsync("two nodes cut off from each other, not from the third", (leader, others) =>
            network.Cut(leader, others[0])
        );
        await DisturbAsync("a follower does not hear the leader", (leader, others) =>
            network.Deafen(others[0], leader)
        );
        await DisturbAsync("the leader does not hear a follower", (leader, others) =>
            network.Deafen(leader, others[0])
        );
        await DisturbAsync("the leader hears nobody", (leader, others) =>
        {
            network.Deafen(leader, others[0]);
            network.Deafen(leader, others[1]);
        });

        async Task DisturbAsync(string what, Action<ClusterNode, IReadOnlyList<ClusterNode>> cut)
        {
            var leader = await run.Cluster.LeaderAsync(Token);
            var others = run.Cluster.Others(leader);
            var fault = run.History.Now;
            cut(leader, others);
            await run.WritesAgainAsync(what, fault, others);
            await run.LoadAsync(Brief);
            network.Heal(run.Cluster.Nodes);
            await run.WholeAgainAsync($"{what}, healed");
        }
    }

    /// <summary>The <paramref name="clients"/> go on asking the node that is cut off.</summary>
    public async Task IsolateAsync(NamespaceNetwork network, bool isLeader, WorkloadOptions clients)
    {
        var victim = await VictimAsync(isLeader);
        var others = run.Cluster.Others(victim);
        var what = $"{victim.Name}{(isLeader ? " (leader)" : "")} cut off";
        var cut = run.History.Now;
        foreach (var other in others)
            network.Cut(victim, other);
        var leasesOver = run.History.Now + FaultRun.LeaseSurelyOver; // it renews them until the last link is cut
        // The values of a history are told apart by the numbers of their clients.
        clients = clients with { FirstClient = clients.FirstClient + (clients.Clients * _isolations++) };
        await using var faithful = Workload.Start([victim], run.History, clients, Token);
        await run.WritesAgainAsync(what, cut, others);
        await run.LoadAsync(Brief);
        await run.UntilAsync(() => AskedAt(victim, leasesOver).Any(), $"no request at {victim.Name}");
        var before = run.History.Now;
        await run.LoadAsync(Window);
        var healed = run.History.Now;
        network.Heal(run.Cluster.Nodes);
        await run.LoadAsync(Window);
        var after = run.History.Now;
        await faithful.StopAsync();
        AcceptedNothing(victim, leasesOver, healed);

        await run.WholeAgainAsync($"{victim.Name} returned");
        var (rateBefore, rateAfter) = (run.Rate(before, healed), run.Rate(healed, after));
        Report.Say($"{what}: {rateBefore:0}/s while it was away, {rateAfter:0}/s when it returned");
        Promised.That(
            rateAfter >= KeptThroughput * rateBefore,
            $"{rateAfter:0}/s after its return is less than {KeptThroughput:P0} of {rateBefore:0}/s"
        );
    }

    /// <summary>The node that leads most, or the one after it.</summary>
    private async Task<ClusterNode> VictimAsync(bool isLeader)
    {
        var leader = await run.Cluster.LeaderAsync(Token);
        return isLeader ? leader : run.Cluster.Nodes[leader.Number % FaultRun.Nodes];
    }

    /// <returns>When the fault began and ended.</returns>
    private async Task<(TimeSpan From, TimeSpan To)> AwayAsync(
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
            Assert.True(await run.Cluster.SeesDeadAsync(victim, Token), $"{what}, and is not declared dead");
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

    /// <summary>
    /// From the moment that its leases have run out, a node that reaches no other neither writes nor reads for anybody.
    /// </summary>
    private void AcceptedNothing(ClusterNode victim, TimeSpan from, TimeSpan to)
    {
        var there = AskedAt(victim, from).Where(operation => operation.Returned < to).ToList();
        var served = there
            .Where(operation => operation.Outcome is OperationOutcome.Applied or OperationOutcome.ConditionFailed)
            .ToList();
        Report.Say($"{there.Count} requests at {victim.Name} while it was cut off, {served.Count} served");
        Assert.NotEmpty(there);
        Assert.True(
            served.Count == 0,
            $"{victim.Name} was cut off and served {served.Count} requests:\n{string.Join('\n', served.Take(10))}"
        );
    }

    private IEnumerable<Operation> AskedAt(ClusterNode node, TimeSpan from) =>
        run.History.Operations.Where(operation => operation.Node == node.Name && operation.Invoked > from);
}
