using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Scenarios;

/// <summary>
/// A rolling upgrade from the last release, under load. The nodes keep their own membership, and requests of every kind
/// run.
/// </summary>
public sealed class UpgradeTests
{
    private static readonly WorkloadOptions Unhurried = new() { Patience = ClientPatience.Unhurried };

    /// <summary>How long after a node's end the others may still take it for a member.</summary>
    private static readonly TimeSpan Noticing = TimeSpan.FromSeconds(5);

    /// <summary>The last request of each client of <see cref="EveryRequest"/>.</summary>
    private static readonly string[] LastRequests =
    [
        "transact",
        "txn find",
        "txn rollback",
        "order wait",
        "saga wait",
        "eventual read",
        "regions",
        "keyspace delete",
    ];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>The <c>graindb</c> of the last release. Skips the test without one.</summary>
    internal static string Release()
    {
        var program = Environment.GetEnvironmentVariable("GRAINDB_FAULTS_RELEASE");
        Assert.SkipWhen(string.IsNullOrEmpty(program), "only if GRAINDB_FAULTS_RELEASE names the graindb of a release");
        return program;
    }

    [LongFact]
    public async Task Nodes_upgraded_one_after_the_other_fail_no_request()
    {
        var (release, network) = (Release(), new LoopbackNetwork { HasOwnMembership = true });
        await using var run = await FaultRun.StartAsync(Unhurried, network, node => node.Program = release, Token);
        await using var load = new EveryRequest(run.History, Unhurried.Patience);
        await load.StartAsync(run.Cluster.Nodes);
        await EveryKindServedAsync(run, load);
        var stops = new List<(TimeSpan From, TimeSpan To)>();

        foreach (var node in run.Cluster.Nodes)
        {
            stops.Add(await UpgradeAsync(run, node));

            await EveryKindServedAsync(run, load);
        }

        await load.StopAsync();
        // What ended before the first stop met only the release, which was still compiling its code.
        var refused = load.Requests.Where(request => request.Returned >= stops[0].From && IsRefused(request)).ToList();
        var ended = refused.FindAll(request => IsOfEndedTransaction(request, stops));
        var failed = refused.Except(ended).ToList();
        Report.Say($"{load.Requests.Count} other requests, {ended.Count} of ended transactions");

        foreach (var slow in load.Requests.OrderByDescending(request => request.Returned - request.Invoked).Take(5))
            Report.Say($"slow: {slow.Kind} at {slow.Node}, from {slow.Invoked} to {slow.Returned}");
        var examples = failed.DistinctBy(request => (request.Kind, request.Answer.Said));
        Assert.True(failed.Count == 0, $"{failed.Count} failed requests, such as:\n{string.Join('\n', examples)}");

        await run.FinishWithoutFailedRequestAsync();
    }

    /// <summary>
    /// A load balancer would send nothing to a node that does not listen or still starts. Some reads are for keys that
    /// nobody has written.
    /// </summary>
    private static bool IsRefused(TimedRequest request) =>
        request switch
        {
            { Answer.IsDone: true } or { Answer.Said: KeyClient.NotConnected } => false,
            { Answer.Said: "503 unavailable" } => request.Answer.Text("detail")
                != $"node {request.Node} is still starting",
            { Kind: "txn get" or "eventual read", Answer.Said: "404 key_not_found" } => false,
            _ => true,
        };

    /// <summary>
    /// An open transaction ends with its node, in any restart, and its commit is told so for certain. While that node
    /// stops, the others cannot yet tell a read or a write whether it is gone or only slow.
    /// </summary>
    private static bool IsOfEndedTransaction(TimedRequest request, List<(TimeSpan From, TimeSpan To)> stops) =>
        (request.Kind, request.Answer.Said) switch
        {
            ("txn get" or "txn put" or "txn commit", "410 txn_expired") => request.Answer.Outcome
                == OperationOutcome.NotApplied
                && stops.Exists(stop => request.Returned >= stop.From),
            ("txn get", "503 unavailable") or ("txn put", "504 outcome_unknown") => BlamesCoordinator(request)
                && stops.Exists(stop => request.Returned >= stop.From && request.Invoked <= stop.To + Noticing),
            _ => false,
        };

    /// <summary>The last release ends these words with "answer", and this one with "respond".</summary>
    private static bool BlamesCoordinator(TimedRequest request) =>
        request.Answer.Text("detail")?.StartsWith("the transaction's node did not ", StringComparison.Ordinal) ?? false;

    /// <summary>Waits until the nodes, in their present mix of versions, have served clients of every kind.</summary>
    private static async Task EveryKindServedAsync(FaultRun run, EveryRequest load)
    {
        var since = run.History.Now;
        foreach (var kind in LastRequests)
        {
            await run.UntilAsync(
                () =>
                    load.Requests.Any(request =>
                        request.Kind == kind && request.Invoked > since && request.Answer.IsDone
                    ),
                $"no {kind} succeeds"
            );
        }
    }

    private static async Task<(TimeSpan From, TimeSpan To)> UpgradeAsync(FaultRun run, ClusterNode node)
    {
        node.Program = GrainDbProcess.Binary;
        var stop = await StoppedNodesTests.RestartAsync(run, node);
        Report.Say($"{node.Name} ended at {stop.To}, and was back at {run.History.Now}");
        await run.WholeAgainAsync($"{node.Name} restarted");
        await run.WritesAgainAsync($"{node.Name} is upgraded", run.History.Now, [node]);
        return stop;
    }
}
