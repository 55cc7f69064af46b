using System.Globalization;
using GrainDb.Faults.Checking;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Scenarios;

/// <summary>A cluster under load, to which a scenario does harm, and what is promised about it.</summary>
internal sealed class FaultRun : IAsyncDisposable
{
    public const int Nodes = 3;

    /// <summary>
    /// Promised: writes again in every range after a fault, whether it ended a process or made it silent.
    /// </summary>
    private static readonly TimeSpan WritesAgainWithin = TimeSpan.FromSeconds(3);

    /// <summary>Promised: a replica that was away, or was lost, is whole again. The scenarios write little.</summary>
    private static readonly TimeSpan WholeAgainWithin = TimeSpan.FromSeconds(20);

    /// <summary>A node that could not be reached has lost every lease by then.</summary>
    public static readonly TimeSpan LeaseSurelyOver = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan WorthTelling = TimeSpan.FromMilliseconds(100);

    private const int LogLines = 25;
    private const int LogLineLength = 300;
    private const int WarmOperations = 300;

    private static readonly TimeSpan WarmTime = TimeSpan.FromSeconds(Promised.IsMeasured ? 2 : 0);

    private readonly StallProbe _stalls;
    private readonly CancellationToken _cancellationToken;
    private bool _isFinished;

    private FaultRun(FaultCluster cluster, History history, Workload workload, CancellationToken cancellationToken)
    {
        Cluster = cluster;
        History = history;
        Workload = workload;
        _stalls = new StallProbe(() => history.Now);
        _cancellationToken = cancellationToken;
    }

    public FaultCluster Cluster { get; }

    public History History { get; }

    public Workload Workload { get; }

    /// <summary>How long a scenario that repeats itself goes on; null for a few rounds.</summary>
    public static TimeSpan? Duration =>
        Environment.GetEnvironmentVariable("GRAINDB_FAULTS_SECONDS") is { Length: > 0 } text
            ? TimeSpan.FromSeconds(int.Parse(text, CultureInfo.InvariantCulture))
            : null;

    /// <summary>Starts a cluster and its clients, and lets them run warm.</summary>
    public static async Task<FaultRun> StartAsync(
        WorkloadOptions options,
        INodeNetwork network,
        Action<ClusterNode>? prepare,
        CancellationToken cancellationToken
    ) =>
        await StartAsync(
            await FaultCluster.StartAsync(Nodes, network, prepare, cancellationToken),
            options,
            cancellationToken
        );

    /// <summary>The same on a cluster that runs. It belongs to the run from here on.</summary>
    public static async Task<FaultRun> StartAsync(
        FaultCluster cluster,
        WorkloadOptions options,
        CancellationToken cancellationToken
    )
    {
        var history = new History();
        var run = new FaultRun(
            cluster,
            history,
            Workload.Start(cluster.Nodes, history, options, cancellationToken),
            cancellationToken
        );
        while (history.Operations.Count < WarmOperations || history.Now < WarmTime)
            await Task.Delay(50, cancellationToken); // the load itself is the time that passes here
        return run;
    }

    public static Task<FaultRun> StartAsync(CancellationToken cancellationToken) =>
        StartAsync(new WorkloadOptions(), new LoopbackNetwork(), null, cancellationToken);

    /// <summary>
    /// The rounds of a scenario that repeats itself: this many, and more until the time is over that was asked for.
    /// </summary>
    public IEnumerable<int> Rounds(int few)
    {
        for (var round = 1; round <= few || History.Now < Duration; round++)
            yield return round;
    }

    /// <summary>Lets the load go on.</summary>
    public Task LoadAsync(TimeSpan time) => Task.Delay(time, _cancellationToken);

    /// <summary>
    /// Waits until every range takes writes after a fault; says when. What is promised leaves out the time that the
    /// machine stood still.
    /// </summary>
    public async Task WritesAgainAsync(
        string what,
        TimeSpan fault,
        IReadOnlyList<ClusterNode> through,
        TimeSpan? within = null,
        IReadOnlyList<string>? prefixes = null
    )
    {
        var again = await new WriteProbe(through, History, prefixes).MeasureAsync(
            fault,
            Hanging.Limit,
            _cancellationToken
        );
        Assert.True(
            again is not null,
            $"{what}: after {Hanging.Limit.TotalSeconds} s some range still takes no writes"
        );
        var stalled = _stalls.Between(fault, fault + again.Value);
        Report.Say($"{what}: writes again after {again.Value.TotalMilliseconds:0} ms{AndStalled(stalled)}");
        Promised.Within((within ?? WritesAgainWithin) + stalled, again.Value, $"{what}: writing again");
    }

    /// <summary>
    /// Waits until all nodes run, and all replicas of all ranges are there and up to date; says when.
    /// </summary>
    public async Task WholeAgainAsync(string what, TimeSpan? within = null)
    {
        var since = History.Now;
        var missing = await Cluster.WholeAsync(_cancellationToken);
        var took = History.Now - since;
        Report.Say(
            $"{what}: all replicas up to date after {took.TotalMilliseconds:0} ms{AndStalled(StalledSince(since))}"
        );
        Assert.True(missing is null, $"{what}: after {took.TotalSeconds:0} s still not up to date: {missing}");
        Promised.Within((within ?? WholeAgainWithin) + StalledSince(since), took, $"{what}: being whole again");
    }

    /// <summary>Waits until such an operation is done; says when.</summary>
    public async Task<OperationSight> DoneAsync(Func<OperationSight, bool> which)
    {
        var since = History.Now;
        var done = await Cluster.FindOperationAsync(
            operation => which(operation) && operation.State == "done",
            _cancellationToken
        );
        Assert.True(done is not null, "the ranges do not arrive");
        Report.Say(
            $"{done.Kind}: {done.Moves.Count} ranges moved in {(History.Now - since).TotalMilliseconds:0} ms, "
                + $"with {done.MovedBytes} bytes of {done.ForecastBytes} forecast"
        );
        return done;
    }

    /// <summary>Waits until the load has brought something about.</summary>
    public async Task UntilAsync(Func<bool> happened, string what)
    {
        var since = History.Now;
        while (!happened())
        {
            Assert.True(History.Now - since < Hanging.Limit, $"after {Hanging.Limit.TotalSeconds} s: {what}");
            await Task.Delay(20, _cancellationToken); // the load itself is the time that passes here
        }
    }

    /// <summary>How long the machine stood still since then.</summary>
    public TimeSpan StalledSince(TimeSpan from) => _stalls.Between(from, History.Now);

    public TimeSpan StalledBetween(TimeSpan from, TimeSpan to) => _stalls.Between(from, to);

    /// <summary>
    /// Acknowledged operations per second of a window, without the time that the machine stood still.
    /// </summary>
    public double Rate(TimeSpan from, TimeSpan to) => Rate(from, to, _ => true);

    /// <summary>The same of those operations that are asked for.</summary>
    public double Rate(TimeSpan from, TimeSpan to, Func<Operation, bool> which) =>
        History.Count(from, to, which) / (to - from - _stalls.Between(from, to)).TotalSeconds;

    private static string AndStalled(TimeSpan stalled) =>
        stalled < WorthTelling ? "" : $", {stalled.TotalMilliseconds:0} ms of them the machine stood still";

    /// <summary>Ends the load and holds everything that was recorded against what is there.</summary>
    public async Task FinishAsync(params IReadOnlyCollection<string> alsoExpected)
    {
        await Workload.StopAsync();
        await new Audit(Cluster, History).AssertAsync(alsoExpected, _cancellationToken);
        _isFinished = true;
    }

    /// <summary>
    /// The same, and no request failed. A refused connection is no request: the client asks the next node, as a load
    /// balancer does.
    /// </summary>
    public async Task FinishWithoutFailedRequestAsync()
    {
        await Workload.StopAsync();
        var failed = History
            .Operations.Where(operation =>
                operation.Outcome is OperationOutcome.NotApplied or OperationOutcome.Unknown
                && operation.Answer != KeyClient.NotConnected
            )
            .ToList();
        Assert.True(failed.Count == 0, $"{failed.Count} failed requests:\n{string.Join('\n', failed.Take(20))}");
        await FinishAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await using var cluster = Cluster; // its processes end also if the logs cannot be written
        await Workload.DisposeAsync();
        await _stalls.DisposeAsync();
        if (!_isFinished)
        {
            Report.Say(History.Summary());
            TellLogs(Cluster);
        }
        else
        {
            KeepLogs(Cluster);
        }
    }

    /// <summary>
    /// A scenario that failed shows what its nodes had to say. Orleans complains at length about every call to a node
    /// that is gone; the whole logs go to a directory when one is named.
    /// </summary>
    public static void TellLogs(FaultCluster cluster)
    {
        KeepLogs(cluster);
        foreach (var node in cluster.Nodes)
        {
            var log = node.Log;
            var lines = log.TrimEnd('\n')
                .Split('\n')
                .Where(line =>
                    !line.Contains(" warn: Orleans.", StringComparison.Ordinal)
                    && !line.Contains(" fail: Orleans.", StringComparison.Ordinal)
                )
                .Select(line => line.Length <= LogLineLength ? line : line[..LogLineLength])
                .ToList();
            Report.Say(
                $"---- {node.Name}, {(node.IsRunning ? "running" : "not running")}, the last of {lines.Count} lines:\n"
                    + $"{string.Join('\n', lines.TakeLast(LogLines))}"
            );
        }
    }

    private static void KeepLogs(FaultCluster cluster)
    {
        if (Environment.GetEnvironmentVariable("GRAINDB_FAULTS_LOGS") is not { Length: > 0 } directory)
            return;
        Directory.CreateDirectory(directory);
        foreach (var node in cluster.Nodes)
            File.WriteAllText(
                Path.Combine(directory, $"{TestContext.Current.TestMethod?.MethodName}.{node.Name}.log"),
                node.Log
            );
    }
}
