using System.Collections.Frozen;
using System.Diagnostics;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Grains.Node;
using GrainDb.Grains.Sagas.Participants;
using GrainDb.Interfaces.Errors;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Calls services within the step's timeout, and measures and traces the calls. Failures are results, not exceptions.
/// A saga comes here with a call only when the node's <see cref="CallLimiter"/> has given it its turn.
/// </summary>
internal sealed class SagaCalls(
    SagaServiceRegistry services,
    CallRecords records,
    CallLimiter limiter,
    NodeOptions node,
    TimeProvider time,
    ILogger<SagaCalls> logger
) : IDisposable
{
    /// <summary>
    /// A service may ignore its cancellation token. The saga waits this much longer than the timeout and then abandons
    /// the call.
    /// </summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(500);

    private static readonly Backoff JoinPauses = new(TimeSpan.FromMilliseconds(50), TimeSpan.FromSeconds(1));

    private readonly LivingGauges _meter = CreateMeter(node.Name, limiter);

    public void Dispose() => _meter.Dispose();

    /// <summary>Creates a driver whose calls wait for their turns on this node.</summary>
    /// <param name="id">The saga's id.</param>
    /// <param name="drive">Is called in the saga's grain when a turn has come.</param>
    public SagaDriver CreateDriver(string id, Action drive) =>
        new(id, Random.Shared.NextDouble)
        {
            Permits = new SagaPermits(step => RequestPermit(step, drive)),
            LongestPause = node.LongestSagaPause,
        };

    /// <summary>Whether a call is due that may have to wait for its turn. Only the saga's activation knows.</summary>
    public bool MayWaitForTurn(SagaState state, DateTimeOffset now) =>
        SagaMachine
            .Next(state, now, FrozenSet<string>.Empty)
            .OfType<SagaAction.Call>()
            .Any(call => KindOf(call.Step.Step) != SagaCallKind.BuiltIn);

    public async Task<SagaCallResult> CallAsync(SagaState state, SagaAction.Call call, CancellationToken stopping)
    {
        var step = call.Step.Step;
        var action = call.IsUndo ? step.Compensation! : step.Action;
        using var activity = Begin(state, call, action);
        var started = time.GetTimestamp();
        var request = SagaCall.Of(state, call.Step, call.IsUndo, call.Attempt);
        var result = services.Find(step.Service) is { } service
            ? await CallAsync(service, request, stopping)
            : request.MissingOn(node.Name, step.Service);
        SagaInstruments.Called(step, call.IsUndo, result.Status, time.GetElapsedTime(started));
        activity?.SetTag("graindb.saga.result", SagaJson.NameOf(result.Status));
        if (result.Status != SagaCallStatus.Completed)
            activity?.SetStatus(ActivityStatusCode.Error);
        return result;
    }

    /// <summary>
    /// Makes a call that another activation may have under way. While the service says so, the call is repeated as the
    /// same attempt, for at most the step's timeout. Otherwise a slow step would lose all its attempts while it
    /// succeeds.
    /// </summary>
    /// <param name="state">The saga as it is now.</param>
    /// <param name="call">The call.</param>
    /// <param name="stopping">The activation ends.</param>
    public async Task<SagaCallResult> JoinAsync(Func<SagaState> state, SagaAction.Call call, CancellationToken stopping)
    {
        var step = call.Step.Step;
        var budget = new TimeBudget(time, step.Timeout);
        for (var asked = 1; ; asked++)
        {
            var result = await CallAsync(state(), call, stopping);
            if (!result.IsInProgress || !await budget.TryPauseAsync(JoinPauses.After(asked), stopping))
                return result;
            if (
                state() is var now
                && (
                    now.End is not null
                    || now.IsPaused
                    || now.IsBackward != call.IsUndo
                    || now.Find(step.Name).Status != call.Step.Status
                )
            )
                return result;
        }
    }

    /// <summary>
    /// Records an operator's decision at the step's service, so that later calls of it have no effect.
    /// </summary>
    /// <returns>Null if the step is settled; otherwise the reason why not.</returns>
    public async Task<string?> SettleAsync(
        SagaState state,
        SagaStepState step,
        bool isUndo,
        bool isDone,
        System.Text.Json.JsonElement output,
        TimeSpan timeout
    )
    {
        using var ending = new CancellationTokenSource(timeout, time);
        try
        {
            // A service that this node lacks is not built in, and other nodes may still call it.
            var call = SagaCall.Of(state, step, isUndo, step.Failed + 1);
            var settling = services.Find(step.Step.Service) is { } service
                ? service.SettleAsync(call, isDone, output, ending.Token)
                : records.SettleAsync(call, isDone, output, ending.Token);
            return await settling.WaitAsync(timeout + Grace, time, CancellationToken.None);
        }
        catch (Exception exception) when (exception is OperationCanceledException or TimeoutException)
        {
            return "the service did not respond in time";
        }
        catch (Exception exception)
        {
            SagasLog.ServiceThrew(logger, exception, state.Id, step.Step.Service, "settle");
            return exception.WithCauses();
        }
    }

    private static LivingGauges CreateMeter(string node, CallLimiter limiter)
    {
        var meter = ProcessMeter.OfNode(node);
        meter.CreateObservableGauge(
            "graindb.saga.calls.waiting",
            () => limiter.Waiting,
            "{call}",
            "Calls of steps that wait on this node for their turn at a service."
        );
        return meter;
    }

    /// <summary>A call of a service that this node lacks fails at once, so it needs no bound.</summary>
    private SagaCallKind KindOf(SagaStep step) => services.Find(step.Service)?.KindOf(step) ?? SagaCallKind.BuiltIn;

    private CallLimiter.Permit? RequestPermit(SagaStep step, Action drive)
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var permit = limiter.Request(step, KindOf(step), turn.SetResult);
        if (permit is { IsGranted: false })
            _ = DriveAtTurnAsync();
        return permit;

        // Another saga grants the turn. The await returns to this saga's grain, and never inside the driver.
        async Task DriveAtTurnAsync()
        {
            await turn.Task.ConfigureAwait(
                ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.ForceYielding
            );
            drive();
        }
    }

    /// <summary>A span has neither the saga's id nor a service's reason, because both can be a user's data.</summary>
    private static Activity? Begin(SagaState state, SagaAction.Call call, string action)
    {
        if (!ActivityContext.TryParse(state.TraceParent, traceState: null, isRemote: true, out var parent))
            parent = default;
        var activity = SagaInstruments.Source.StartActivity(
            $"saga {state.Definition.Name}/{call.Step.Step.Name}",
            ActivityKind.Internal,
            parent
        );
        activity?.SetTag("graindb.saga.definition", $"{state.Definition.Name}/{state.Definition.Version}");
        activity?.SetTag("graindb.saga.step", call.Step.Step.Name);
        activity?.SetTag("graindb.saga.service", call.Step.Step.Service);
        activity?.SetTag("graindb.saga.action", action);
        activity?.SetTag("graindb.saga.attempt", call.Attempt);
        return activity;
    }

    /// <summary>Calls a service, and abandons the call after its timeout or when the activation ends.</summary>
    public async Task<SagaCallResult> CallAsync(ISagaService service, SagaCall call, CancellationToken stopping)
    {
        try
        {
            return await RunAsync(service, call, stopping).WaitAsync(call.Timeout + Grace, time, stopping);
        }
        catch (Exception exception)
            when (exception is TimeoutException
                || (exception is OperationCanceledException && !stopping.IsCancellationRequested)
            )
        {
            return new SagaCallResult(
                SagaCallStatus.Unknown,
                default,
                $"the service did not respond within {call.Timeout.TotalSeconds} s"
            );
        }
        catch (Exception exception) when (exception is not OperationCanceledException)
        {
            SagasLog.ServiceThrew(logger, exception, call.Saga, service.Name, call.Action);
            return new SagaCallResult(SagaCallStatus.Unknown, default, "the service failed; see the node's log");
        }
    }

    /// <summary>
    /// The sources of the token live as long as the call. If the saga disposed them when it abandons the call, the
    /// token might never be cancelled.
    /// </summary>
    private async Task<SagaCallResult> RunAsync(ISagaService service, SagaCall call, CancellationToken stopping)
    {
        using var timeout = new CancellationTokenSource(call.Timeout, time);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stopping);
        return await service.CallAsync(call, ending.Token);
    }
}
