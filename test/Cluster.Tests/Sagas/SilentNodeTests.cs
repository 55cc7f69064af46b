using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Sagas;
using GrainDb.Interfaces.Sagas;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Sagas;

/// <summary>
/// Sagas go on while a node is silent, although it has their grains.
/// </summary>
public sealed class SilentNodeTests : IAsyncLifetime
{
    /// <summary>The silent node runs about a third of them.</summary>
    private const int Sagas = 20;

    private const string Signalled =
        """{"steps":[{"name":"released","service":"recorded","action":"do","kind":"pivot","waitFor":"go"}]}""";
    private const string Slow =
        """{"steps":[{"name":"slow","service":"recorded","action":"do","kind":"pivot","timeout":"10m"}]}""";

    private readonly UnburiedCluster _nodes = new();
    private readonly RecordedService _service = new();
    private readonly TaskCompletionSource<SagaCallResult?> _slow = new(
        TaskCreationOptions.RunContinuationsAsynchronously
    );
    private SagaClient _client = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        await _nodes.StartAsync(3, services => services.AddSingleton<ISagaService>(_service));
        _client = new SagaClient(_nodes.Cluster);
        _service.Scripts["slow"] = (_, cancellation) => _slow.Task.WaitAsync(cancellation);
        await _client.DefineAsync("signalled", Signalled);
        await _client.DefineAsync("slow", Slow);
    }

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [LongTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Sagas_start_take_signals_and_end(bool isKilled)
    {
        await EachAsync(async index =>
            Assert.Null((await _client.StartAsync(index % 3, $"old{index}", "signalled")).Failure)
        );
        Assert.Null(
            (await _client.StartAsync(2, await _nodes.Cluster.PlaceSagaAsync("stranded", node: 2), "slow")).Failure
        );
        await _nodes.Cluster.UntilAsync(() => Task.FromResult(_service.Calls.Contains("stranded/slow")));
        _service.Scripts.Clear();
        var waiting = _client.EndAsync(0, "stranded");

        _nodes.Silence(2, isKilled);

        await EachAsync(async index =>
        {
            Assert.Null((await _client.StartAsync(0, $"new{index}", "signalled")).Failure);
            foreach (var id in new[] { $"old{index}", $"new{index}" })
            {
                var ending = _client.EndAsync(0, id);
                Assert.Null((await _client.ActAsync(1, id, SagaCommandKind.Signal, "go")).Failure);
                Assert.Equal("completed", (await ending).Summary.Status);
                Assert.Equal(
                    [
                        "started",
                        "signalReceived",
                        "stepScheduled released",
                        "stepCompleted released",
                        "pivotPassed",
                        "ended",
                    ],
                    await _client.HistoryAsync(1, id)
                );
            }
        });
        Assert.Equal("completed", (await waiting).Summary.Status);
    }

    /// <summary>The old leader still runs the step. The step has one attempt.</summary>
    [LongFact]
    public async Task A_change_of_leader_costs_a_slow_step_no_attempt()
    {
        var calls = 0;
        _service.Scripts["slow"] = (_, cancellation) =>
            Interlocked.Increment(ref calls) == 1 || _slow.Task.IsCompleted
                ? _slow.Task.WaitAsync(cancellation)
                : Task.FromResult<SagaCallResult?>(new(SagaCallStatus.Unknown, default, "409") { IsInProgress = true });
        await _client.DefineAsync(
            "once",
            """
            {"steps":[{"name":"slow","service":"recorded","action":"do","compensation":"undo",
                       "timeout":"10m","retry":{"forwardAttempts":1}}]}
            """
        );
        Assert.Null((await _client.StartAsync(2, await _nodes.Cluster.PlaceSagaAsync("cut", node: 2), "once")).Failure);
        await _nodes.Cluster.UntilAsync(() => Task.FromResult(calls > 0));
        await _nodes.Cluster.PlaceSagaAsync("cut", node: 0);
        var ending = _client.EndAsync(0, "cut");

        await _nodes.Cluster.UntilAsync(() => Task.FromResult(calls > 3 || ending.IsCompleted));

        _slow.SetResult(null);

        Assert.Equal("completed", (await ending).Summary.Status);
    }

    /// <summary>
    /// The rows are appended behind the grain's back, as by an old activation whose node dies before it can tell.
    /// </summary>
    [LongFact]
    public async Task A_grain_decides_by_rows_that_another_activation_has_appended()
    {
        Assert.Null((await _client.StartAsync(0, "shared", "slow")).Failure);
        await _nodes.Cluster.UntilAsync(() => Task.FromResult(_service.Calls.Count > 0));
        var own = _nodes.Cluster.Service<IGrainFactory>(0).GetGrain<ISagaGrain>("shared");

        await PauseBehindItsBackAsync("shared");
        Assert.Null((await _client.ActAsync(0, "shared", SagaCommandKind.Resume)).Failure);
        Assert.False((await _client.FindAsync(1, "shared")).Summary.IsPaused);

        await PauseBehindItsBackAsync("shared");
        Assert.True((await own.WaitAsync(int.MaxValue, TimeSpan.Zero, Token)).Saga!.Summary.IsPaused);
    }

    [LongFact]
    public async Task A_saga_follows_the_leader_of_its_log_and_the_old_activation_finishes_its_call()
    {
        var (cluster, calls) = (_nodes.Cluster, 0);
        _service.Scripts["slow"] = (_, cancellation) =>
            Interlocked.Increment(ref calls) == 1
                ? _slow.Task.WaitAsync(cancellation)
                : new TaskCompletionSource<SagaCallResult?>().Task.WaitAsync(cancellation);
        var id = await cluster.PlaceSagaAsync("handed", node: 2);
        Assert.Null((await _client.StartAsync(0, id, "slow")).Failure);
        await cluster.UntilAsync(() => Task.FromResult(calls > 0));
        Assert.Equal(["Silo_2"], await cluster.NodesOfSagaAsync(id));
        var ending = _client.EndAsync(0, id);

        await cluster.PlaceSagaAsync(id, node: 1);
        await cluster.UntilAsync(async () => (await cluster.NodesOfSagaAsync(id)).Contains("Silo_1"));
        _slow.SetResult(null);

        Assert.Equal("completed", (await ending).Summary.Status);
        await cluster.UntilAsync(async () => !(await cluster.NodesOfSagaAsync(id)).Contains("Silo_2"));
    }

    [LongFact]
    public async Task A_signal_reaches_an_idle_saga_for_which_somebody_waits()
    {
        Assert.Null((await _client.StartAsync(0, "idle", "signalled")).Failure);
        await _nodes.Cluster.UntilAsync(async () => await _nodes.Cluster.NodesOfSagaAsync("idle") is []);
        var grain = _nodes.Cluster.Service<IGrainFactory>(0).GetGrain<ISagaGrain>("idle");
        var waiting = grain.WaitAsync(int.MaxValue, SagaClient.Wait, Token);
        Assert.Null((await grain.WaitAsync(0, TimeSpan.Zero, Token)).Failure); // the log is read

        Assert.Null((await _client.ActAsync(1, "idle", SagaCommandKind.Signal, "go")).Failure);

        Assert.True((await waiting).Saga!.Summary.HasEnded);
    }

    [LongFact]
    public async Task Sagas_go_on_when_their_ranges_are_split_between_buckets()
    {
        var cluster = _nodes.Cluster;
        await EachAsync(async index => Assert.Null((await _client.StartAsync(0, $"split{index}", "slow")).Failure));

        foreach (var range in cluster.Service<CatalogCache>(0).Current!.FindActive(SystemKeyspaces.Sagas)!.Ranges)
            await cluster.View(0).SplitAsync(range.Id, null, Token);
        _slow.SetResult(null);

        await EachAsync(async index =>
            Assert.Equal("completed", (await _client.EndAsync(1, $"split{index}")).Summary.Status)
        );
        var view = await cluster.Service<MetaRequests>(0).RefreshAsync(Token);
        Assert.Equal(
            "2468ace"u8.ToArray(),
            view.FindActive(SystemKeyspaces.Sagas)!.Ranges.SelectMany(range => range.Start)
        );
    }

    private static Task EachAsync(Func<int, Task> act) => Task.WhenAll(Enumerable.Range(0, Sagas).Select(act));

    private async Task PauseBehindItsBackAsync(string id)
    {
        var (log, now) = (_nodes.Cluster.Service<SagaLog>(1), DateTimeOffset.UtcNow);
        var read = await log.ReadAsync(id, GrainDbCluster.Timeout, Token);
        var row = new SagaEvent.Operator(now, SagaOperatorAction.Pause, null, "tester", "because", default);
        var before = SagaState.Of(read.Definition!, read.Rows.Select(each => SagaJson.Decode(each.Span)));
        var (outcome, _) = await log.AppendAsync(
            new SagaEffect.Append(read.Rows.Count, [SagaJson.Encode(row)], before.Apply(row), null) { Before = before },
            GrainDbCluster.Timeout,
            default
        );
        Assert.Equal(SagaAppendOutcome.Appended, outcome);
    }
}
