using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Sagas;
using GrainDb.Interfaces.Sagas;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Sagas;

/// <summary>
/// Sagas go on while a node is silent, although it has their grains or their entries in the grain directory.
/// </summary>
public sealed class SilentNodeTests : IAsyncLifetime
{
    /// <summary>The silent node has the directory's entries of about a third of them.</summary>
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
        Assert.Null((await _client.StartAsync(2, "stranded", "slow")).Failure);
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

    [LongFact]
    public async Task A_saga_that_runs_on_a_node_that_answers_is_found_there()
    {
        await EachAsync(async index => Assert.Null((await _client.StartAsync(0, $"busy{index}", "slow")).Failure));
        await _nodes.Cluster.UntilAsync(() => Task.FromResult(_service.Calls.Count >= Sagas));

        _nodes.Silence(2);

        var grains = _nodes.Cluster.Service<IGrainFactory>(1);
        await EachAsync(async index =>
        {
            // On a busy machine node 0 may be suspected for a moment too, and a stand-in then takes the request.
            var own = grains.GetGrain<ISagaGrain>($"busy{index}");
            await _nodes.Cluster.UntilAsync(async () =>
                (await _client.ActAsync(1, $"busy{index}", SagaCommandKind.Pause)).Failure is null
                && _nodes.Cluster.Service<GrainSearch>(1).IsCached(own.GetGrainId())
            );
            Assert.True(
                (await own.WaitAsync(int.MaxValue, TimeSpan.Zero, Token).WaitAsync(Hanging.Limit, Token))
                    .Saga!
                    .Summary
                    .IsPaused
            );
        });
    }

    /// <summary>Node 0 takes the saga's node for silent, which still runs the step. The step has one attempt.</summary>
    [LongFact]
    public async Task A_cut_between_two_nodes_costs_a_slow_step_no_attempt()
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
        Assert.Null((await _client.StartAsync(2, "cut", "once")).Failure);
        await _nodes.Cluster.UntilAsync(() => Task.FromResult(calls > 0));
        _nodes.Network.Cut("Silo_0", "Silo_2", CutKind.BlackHole);
        var ending = _client.EndAsync(0, "cut");

        await _nodes.Cluster.UntilAsync(() => Task.FromResult(calls > 3 || ending.IsCompleted));
        _nodes.Network.Heal(); // node 0 may need node 2 for the log
        _slow.SetResult(null);

        Assert.Equal("completed", (await ending).Summary.Status);
    }

    /// <summary>
    /// The rows are appended behind the grain's back, as by a stand-in whose node dies before it can tell.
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
    public async Task A_stand_in_tells_the_own_grain_what_it_has_appended_and_leaves()
    {
        Assert.Null((await _client.StartAsync(0, "handed", "slow")).Failure);
        await _nodes.Cluster.UntilAsync(() => Task.FromResult(_service.Calls.Count > 0));
        var grains = _nodes.Cluster.Service<IGrainFactory>(1);
        var standIn = new StandInKey("handed", "Silo_1").ToGrainId();
        var pause = new SagaCommand(SagaCommandKind.Pause, null, "tester", "because", default);

        Assert.Null((await grains.GetGrain<ISagaGrain>(standIn).ActAsync(pause, null, GrainDbCluster.Timeout)).Failure);

        await _nodes.Cluster.UntilAsync(async () =>
            (await grains.GetGrain<ISagaGrain>("handed").WaitAsync(0, TimeSpan.Zero, Token)).Saga!.Summary.IsPaused
        );
        await _nodes.Cluster.UntilAsync(async () =>
            (await grains.GetGrain<IManagementGrain>(0).GetDetailedGrainStatistics()).All(grain =>
                grain.GrainId != standIn
            )
        );
    }

    [Fact]
    public async Task A_signal_reaches_an_idle_saga_for_which_somebody_waits()
    {
        Assert.Null((await _client.StartAsync(0, "idle", "signalled")).Failure);
        await _nodes.Cluster.UntilAsync(() =>
            Task.FromResult(!_nodes.Cluster.Service<RunningSagas>(0).Contains("idle"))
        );
        var grain = _nodes.Cluster.Service<IGrainFactory>(0).GetGrain<ISagaGrain>("idle");
        var waiting = grain.WaitAsync(int.MaxValue, SagaClient.Wait, Token);
        Assert.Null((await grain.WaitAsync(0, TimeSpan.Zero, Token)).Failure); // the log is read

        Assert.Null((await _client.ActAsync(1, "idle", SagaCommandKind.Signal, "go")).Failure);

        Assert.True((await waiting).Saga!.Summary.HasEnded);
    }

    private static Task EachAsync(Func<int, Task> act) => Task.WhenAll(Enumerable.Range(0, Sagas).Select(act));

    private async Task PauseBehindItsBackAsync(string id)
    {
        var (log, now) = (_nodes.Cluster.Service<SagaLog>(1), DateTimeOffset.UtcNow);
        var read = await log.ReadAsync(id, GrainDbCluster.Timeout, Token);
        var row = new SagaEvent.Operator(now, SagaOperatorAction.Pause, null, "tester", "because", default);
        var after = SagaState.Of(read.Definition!, read.Rows.Select(each => SagaJson.Decode(each.Span))).Apply(row);
        var (outcome, _) = await log.AppendAsync(
            new SagaEffect.Append(read.Rows.Count, [SagaJson.Encode(row)], after, null),
            GrainDbCluster.Timeout,
            default
        );
        Assert.Equal(SagaAppendOutcome.Appended, outcome);
    }
}
