using System.Text.Json;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Runs one saga, such as an order (<see cref="Orders.ProcessOrder"/>): it calls the steps one after the other, and if
/// one fails, their compensations in reverse order. Its <see cref="SagaDriver"/> decides each call, and this grain
/// carries it out. All state is in the saga's log, so after a crash another activation goes on.
/// <para>
/// The activation ends when the saga has ended, or has nothing to do for longer than <see cref="IdleLimit"/>;
/// <see cref="SagaSupervisor"/> wakes it when something is due. The grain is reentrant, because requests must not wait
/// for service calls. The driver allows for that. Another activation may append to the same log, so an answer that
/// appends nothing rests on a look at the log's end.
/// </para>
/// <para>
/// It is pinned to the node that leads the log's range. After a change of leader it finishes the calls that are under
/// way, begins no new ones, and leaves.
/// </para>
/// </summary>
[RingPlacement]
[GrainDirectory(GrainDirectoryName = PinnedGrainDirectory.Name)]
[GrainType(GrainTypes.SagaActivation)]
[Reentrant]
[Immovable]
internal sealed class SagaActivation(
    SagaRoutes routes,
    SagaLog log,
    SagaDefinitions definitions,
    AppendReports reports,
    SagaCalls calls,
    SagaHomes homes,
    MemoryGuard memory,
    IHostApplicationLifetime host,
    DatabaseTime time,
    ILogger<SagaGrain> logger
) : Grain, ISagaGrain, IDisposable
{
    /// <summary>An activation with nothing to do for longer than this ends.</summary>
    private static readonly TimeSpan IdleLimit = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan LogTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long until an unusable log is read again. A person must act first.</summary>
    private static readonly TimeSpan UnusablePause = TimeSpan.FromMinutes(5);

    /// <summary>How often a request that waits checks that the saga still runs here.</summary>
    private static readonly TimeSpan PlaceRound = TimeSpan.FromSeconds(1);

    /// <summary>How long a busy activation ignores wakes after one has made it look at the log's end.</summary>
    private static readonly TimeSpan BusyLookPause = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan ShortestTimer = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan LongestTimer = TimeSpan.FromMinutes(5);

    private readonly CancellationTokenSource _stopping = new();
    private readonly List<TaskCompletionSource> _watchers = [];

    // The steps that the last read of the log showed without an outcome, until this activation has called them.
    private readonly HashSet<string> _foundOpen = [];

    private CancellationToken _stopped;
    private SagaDriver _driver = null!;
    private IGrainTimer? _timer;
    private bool _hasBegun;
    private bool _isDriving;
    private bool _hasWork;
    private int _requests;
    private Failure? _unusable;
    private Timestamp _failedOverAt;
    private DateTimeOffset _nextBusyLook;

    private string Id => field ??= SagaPlace.Parse(this.GetPrimaryKeyString()).Saga;

    private DateTimeOffset Now => time.GetUtcNow();

    public void Dispose() => _stopping.Dispose();

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _driver = calls.CreateDriver(Id, Drive);
        _stopped = _stopping.Token;
        return Task.CompletedTask;
    }

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        await _stopping.CancelAsync();
        _driver.Permits.ReleaseAll();
        foreach (var watcher in _watchers)
            watcher.TrySetResult();
    }

    public Task<SagaAnswer> StartAsync(SagaStart start, TimeSpan timeout) =>
        ServeAsync(() => BeginAsync(start, timeout));

    public Task<SagaAnswer> WaitAsync(int rows, TimeSpan wait, CancellationToken cancellationToken) =>
        ServeAsync(() => WatchAsync(rows, wait, cancellationToken));

    public Task<SagaAnswer> ActAsync(SagaCommand command, IdempotencyStamp? idempotency, TimeSpan timeout) =>
        ServeAsync(() => ObeyAsync(command, idempotency, timeout));

    /// <remarks>
    /// The supervisor also wakes sagas that are in a slow call, or wait for their turn, in each of its rounds. These
    /// only look at the log's end now and then, for the rows of a transaction whose own wake was lost.
    /// </remarks>
    public Task WakeAsync()
    {
        if (_driver.IsIdle)
        {
            _driver.Reread();
        }
        else if (Now >= _nextBusyLook)
        {
            _nextBusyLook = Now + BusyLookPause;
            LookBesideCallsAsync().Ignore();
        }

        Drive();
        return Task.CompletedTask;
    }

    private async Task LookBesideCallsAsync()
    {
        await CatchUpAsync(LogTimeout);
        Drive();
    }

    /// <summary>
    /// Orleans holds new calls back while an activation ends, and it ends only after the running ones. So it must not
    /// begin to end during a request.
    /// </summary>
    private async Task<SagaAnswer> ServeAsync(Func<Task<SagaAnswer>> serve)
    {
        _requests++;
        try
        {
            return routes.CheckPlace(Id) is { } elsewhere ? SagaAnswer.Failed(elsewhere) : await serve();
        }
        finally
        {
            if (--_requests == 0)
                Drive();
        }
    }

    private async Task<SagaAnswer> BeginAsync(SagaStart start, TimeSpan timeout)
    {
        if (homes.CheckRegion(SagaId.RegionOf(Id)) is { } homeless)
            return SagaAnswer.Failed(homeless);
        var budget = new TimeBudget(time, timeout);
        var (failure, definition) = await definitions.FindAsync(start, timeout, CancellationToken.None);
        if (failure is not null)
            return SagaAnswer.Failed(failure);
        if (await CatchUpAsync(budget.Left) is { } unread)
            return SagaAnswer.Failed(unread);

        // The ranges of sagas refuse nothing, so that those which have begun can end.
        if (
            memory.RefusalFrom(MemoryLevel.Full) is { } full
            && await ProposeAsync(SagaProposal.Look, budget.Left) is { Failure.Code: ErrorCode.SagaNotFound }
        )
            return SagaAnswer.Failed(full);
        var input = JsonSerializer.Deserialize<JsonElement>(start.Input.Span);
        return await ProposeAsync(
            done => SagaProposal.Start(Id, definition!, input, start.TraceParent, done),
            budget.Left
        );
    }

    private async Task<SagaAnswer> WatchAsync(int rows, TimeSpan wait, CancellationToken cancellationToken)
    {
        var budget = new TimeBudget(time, wait);
        var look = await ProposeAsync(SagaProposal.Look, LogTimeout);
        if (look.Failure is not null)
            return look;
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, host.ApplicationStopping);
        while (
            _driver.State is { End: null } state
            && state.Rows <= rows
            && budget.CanWait
            && !_stopping.IsCancellationRequested
        )
        {
            var watcher = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _watchers.Add(watcher);
            DelayDeactivation(budget.Left);
            await watcher
                .Task.WaitAsync(budget.AtMost(PlaceRound), time, ending.Token)
                .ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
                );
            _watchers.Remove(watcher);
            cancellationToken.ThrowIfCancellationRequested();
            if (host.ApplicationStopping.IsCancellationRequested)
                return SagaAnswer.Failed(
                    Failure.NotApplied(
                        ErrorCode.Unavailable,
                        "this node is stopping; the saga continues on another node"
                    )
                ); // a waiting call would delay the stop
            if (_driver.State is { End: null } && routes.CheckPlace(Id) is { } elsewhere)
                return SagaAnswer.Failed(elsewhere);
        }

        return _driver.State is { End: null } last && last.Rows <= rows
            ? await LookAsync(LogTimeout)
            : View(isRepeated: false);
    }

    private async Task<SagaAnswer> ObeyAsync(SagaCommand command, IdempotencyStamp? idempotency, TimeSpan timeout)
    {
        var budget = new TimeBudget(time, timeout);
        var look = await LookAsync(timeout);
        if (look.Failure is not null)
            return look;
        var payload = command.Payload.IsEmpty ? default : JsonSerializer.Deserialize<JsonElement>(command.Payload.Span);
        if (idempotency is not null)
        {
            var (failure, isRepeated) = await log.FindRepeatedAsync(Id, idempotency, budget.Left);
            if (failure is not null || isRepeated)
                return failure is null ? Warned(View(isRepeated: true)) : SagaAnswer.Failed(failure);

            // The lookup has found the attempt in time. The saga's log must not refuse it after its steps are settled.
            idempotency = idempotency with { NotAfter = default };
        }

        if (command.Kind == SagaCommandKind.Move)
            return await MoveAsync(look.Saga!.Summary.Definition, command, idempotency, budget);
        if (await SettleAsync(command, payload, budget.Left) is { } unsettled)
            return SagaAnswer.Failed(unsettled);
        return Warned(
            await ProposeAsync(done => SagaCommands.ToProposal(command, payload, idempotency, done), budget.Left)
        );

        SagaAnswer Warned(SagaAnswer answer) =>
            command.Kind == SagaCommandKind.Signal && answer.Failure is null && _driver.State is { } state
                ? answer with
                {
                    Warning = SagaSignals.WarningFor(state, command.Target!, payload),
                }
                : answer;
    }

    private async Task<SagaAnswer> MoveAsync(string name, SagaCommand move, IdempotencyStamp? stamp, TimeBudget budget)
    {
        var (failure, target) = await definitions.FindAsync(name, move.Version, budget.Left, CancellationToken.None);
        return failure is null
            ? await ProposeAsync(done => SagaProposal.Move(target!, move.Actor, move.Reason, stamp, done), budget.Left)
            : SagaAnswer.Failed(failure);
    }

    /// <summary>The saga as its log has it now.</summary>
    private async Task<SagaAnswer> LookAsync(TimeSpan timeout)
    {
        var budget = new TimeBudget(time, timeout);
        return await CatchUpAsync(timeout) is { } unread
            ? SagaAnswer.Failed(unread)
            : await ProposeAsync(SagaProposal.Look, budget.Left);
    }

    /// <summary>Has the driver read the log again if another activation has appended to it.</summary>
    /// <returns>Why that is not known; otherwise null.</returns>
    private async Task<Failure?> CatchUpAsync(TimeSpan timeout)
    {
        if (!_hasBegun || _unusable is not null || _driver.State is { End: not null })
            return null;
        var known = _driver.State?.Rows ?? 0;
        try
        {
            var (failure, rest, _) = await log.ReadRowsAsync(Id, known, int.MaxValue, timeout, _stopped);
            if (known + rest.Count > (_driver.State?.Rows ?? 0))
                _driver.Reread();
            return failure;
        }
        catch (InvalidDataException)
        {
            _driver.Reread(); // that read reports what is wrong
            return null;
        }
    }

    /// <summary>Proposes a request to the driver, and waits until it is committed, refused or out of time.</summary>
    private async Task<SagaAnswer> ProposeAsync(Func<Action<SagaVerdict>, SagaProposal> make, TimeSpan timeout)
    {
        var decided = new TaskCompletionSource<SagaVerdict>(TaskCreationOptions.RunContinuationsAsynchronously);
        var proposal = make(verdict => decided.TrySetResult(verdict));
        if (_unusable is { } unusable)
            return SagaAnswer.Failed(unusable);
        if (_driver.Propose(proposal) is { } full)
            return SagaAnswer.Failed(full);
        Drive();
        if (timeout > TimeSpan.Zero)
            await ((Task)decided.Task)
                .WaitAsync(timeout, time, _stopped)
                .ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
                );
        if (!decided.Task.IsCompleted)
        {
            var isCertain = _driver.Withdraw(proposal);
            return SagaAnswer.Failed(
                isCertain
                    ? _unusable
                        ?? Failure.NotApplied(ErrorCode.Unavailable, $"the log of saga {Id} did not respond in time")
                    : Failure.Unknown(
                        ErrorCode.OutcomeUnknown,
                        $"the request may have taken effect, or may still do so; see the history of saga {Id}"
                    )
            );
        }

        return await decided.Task switch
        {
            SagaVerdict.Refused refused => SagaAnswer.Failed(refused.Why),
            SagaVerdict.Already already => View(already.IsRepeated),
            _ => View(isRepeated: false),
        };
    }

    /// <summary>
    /// Settles a step at its service before the saga records it, so that delayed calls have no effect.
    /// </summary>
    private async Task<Failure?> SettleAsync(SagaCommand command, JsonElement output, TimeSpan timeout)
    {
        var budget = new TimeBudget(time, timeout);
        foreach (var (step, isUndo) in SagaCommands.ToSettle(command, _driver.State!))
        {
            if (
                await calls.SettleAsync(
                    _driver.State!,
                    step,
                    isUndo,
                    command.Kind == SagaCommandKind.Skip,
                    output,
                    budget.Left
                ) is
                { } why
            )
                return Failure.Unknown(
                    ErrorCode.OutcomeUnknown,
                    $"step '{step.Step.Name}' may be settled at service '{step.Step.Service}' but not in the saga: "
                        + $"{why}; retry the request"
                );
        }

        return null;
    }

    private SagaAnswer View(bool isRepeated) =>
        _driver.State is { } state
            ? new SagaAnswer { Saga = SagaViews.ToView(state, Now, _driver.WaitReason), IsRepeated = isRepeated }
            : SagaAnswer.Failed(
                _unusable ?? Failure.NotApplied(ErrorCode.Unavailable, $"the log of saga {Id} is being read")
            );

    /// <summary>
    /// Lets the driver continue from its present state. Calls that are under way continue by themselves.
    /// </summary>
    private void Drive()
    {
        _hasBegun = _hasWork = true;
        if (!_isDriving && !_stopping.IsCancellationRequested)
            _ = DriveAsync();
    }

    private async Task DriveAsync()
    {
        _isDriving = true;
        try
        {
            while (_hasWork && !_stopping.IsCancellationRequested)
            {
                _hasWork = false;
                _driver.IsDisplaced = routes.CheckPlace(Id) is not null;
                if (_driver.State is null && TryLeave())
                    return;
                NoteFailover();
                foreach (var effect in _driver.Next(Now))
                    await PerformAsync(effect);
            }
        }
        catch (Exception exception)
        {
            SagasLog.DriveFailed(logger, exception, Id);
            DeactivateOnIdle(); // the next activation reads the state from the log
        }
        finally
        {
            _isDriving = false;
        }
    }

    private void NoteFailover()
    {
        if (homes.FailedOverAt(Id) is var at && at == _failedOverAt)
            return;
        _failedOverAt = at;
        _driver.FailedOver(at.ToTime());
    }

    private async Task PerformAsync(SagaEffect effect)
    {
        switch (effect)
        {
            case SagaEffect.Load:
                await LoadAsync();
                _hasWork = true;
                break;
            case SagaEffect.Append append:
                await AppendAsync(append);
                _hasWork = true;
                break;
            case SagaEffect.Call call:
                _ = CallAsync(call.Step);
                _hasWork = true; // other work may be due
                break;
            case SagaEffect.Wait wait:

                if (!TryLeave())
                    SetTimer(wait.Until);
                break;
        }
    }

    /// <summary>
    /// Ends the activation if another node leads, and nothing is under way here. A wait that ends at once makes the
    /// successor look at the log's end. If that call fails, the supervisor wakes the saga.
    /// </summary>
    private bool TryLeave()
    {
        if (_requests > 0 || _hasWork || !_driver.MayLeave)
            return false;
        DeactivateOnIdle();
        if (_driver.State is { Id: var id })
            Task.Run(() =>
                    routes.CallAsync(
                        id,
                        next => next.WaitAsync(int.MaxValue, TimeSpan.Zero, CancellationToken.None),
                        new(time, LogTimeout),
                        CancellationToken.None
                    )
                )
                .Ignore();
        return true;
    }

    private async Task LoadAsync()
    {
        try
        {
            var read = await log.ReadAsync(Id, LogTimeout, _stopped);
            if (read.Failure is null)
            {
                _driver.Loaded(read.Definition, read.Rows);
                _unusable = null;
                _foundOpen.UnionWith(
                    _driver
                        .State?.Steps.Where(step => step.Status is SagaStepStatus.Scheduled or SagaStepStatus.Undoing)
                        .Select(step => step.Step.Name)
                        ?? []
                );
                NotifyWatchers();
                return;
            }
        }
        catch (Exception exception) when (exception is InvalidDataException or JsonException)
        {
            SagasLog.Unusable(logger, exception, Id);
            _unusable = Failure.NotApplied(
                ErrorCode.Internal,
                $"the log of saga {Id} cannot be used: {exception.Message}"
            );
        }

        if (_unusable is null)
            _driver.LoadFailed(Now);
        else
            _driver.Unusable(Now + UnusablePause);
    }

    private async Task AppendAsync(SagaEffect.Append append)
    {
        var (outcome, failure) = await log.AppendAsync(append, LogTimeout, _failedOverAt);
        _driver.Appended(outcome, Now);
        // A repeated start is harmless.
        if (outcome == SagaAppendOutcome.Unknown || (outcome == SagaAppendOutcome.Lost && append.From > 0))
        {
            SagaInstruments.Lost.Add(1);
            SagasLog.ReadAgain(logger, Id, SagaJson.NameOf(outcome), failure?.Detail);
        }

        if (outcome != SagaAppendOutcome.Appended)
            return;
        reports.Report(append);
        NotifyWatchers();
    }

    private async Task CallAsync(SagaAction.Call call)
    {
        var (step, state) = (call.Step.Step, _driver.State!);
        DelayDeactivation((2 * step.Timeout) + LogTimeout);

        try
        {
            var result = await (
                _foundOpen.Contains(step.Name)
                    ? calls.JoinAsync(() => _driver.State ?? state, call, _stopped)
                    : calls.CallAsync(state, call, _stopped)
            );
            _foundOpen.Remove(step.Name);
            _driver.Answered(call, result);
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The next activation repeats the call with the same key.
            _stopped.ThrowIfCancellationRequested();
        }

        Drive();
    }

    private void NotifyWatchers()
    {
        foreach (var watcher in _watchers)
            watcher.TrySetResult();
    }

    private void SetTimer(DateTimeOffset? until)
    {
        var left = until - Now;
        _timer?.Dispose();
        _timer = null;
        if (_requests == 0 && _driver.IsIdle && _unusable is null && (left is null || left > IdleLimit))
        {
            DeactivateOnIdle();
            return;
        }

        if (left is not { } pause)
            return;
        var due =
            pause > LongestTimer ? LongestTimer
            : pause > ShortestTimer ? pause
            : ShortestTimer;
        _timer = this.RegisterGrainTimer(
            static (self, _) => self.TickAsync(),
            this,
            new GrainTimerCreationOptions(due, Timeout.InfiniteTimeSpan) { Interleave = true }
        );
    }

    private Task TickAsync()
    {
        Drive();
        return Task.CompletedTask;
    }
}
