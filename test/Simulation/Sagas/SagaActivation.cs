using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Errors;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Sagas;

/// <summary>
/// One activation: does what its driver says, as the grain does, until it crashes. What it had sent goes on without it.
/// </summary>
internal sealed class SagaActivation
{
    private readonly World _world;
    private readonly SagaProfile _profile;
    private readonly SimulatedSagaLog _log;
    private readonly SimulatedServices _services;
    private readonly SimulatedLimiter _limiter;
    private readonly SagaDriver _driver;
    private int _calls;
    private TimeSpan _clock;
    private DateTimeOffset _failedOverAt;
    private bool _isDriving;
    private int _timer;

    public SagaActivation(
        World world,
        SagaProfile profile,
        SimulatedSagaLog log,
        SimulatedServices services,
        SimulatedLimiter limiter,
        Random random
    )
    {
        (_world, _profile, _log, _services) = (world, profile, log, services);
        _limiter = limiter;
        _driver = new SagaDriver(SagaRun.Id, random.NextDouble)
        {
            Permits = new SagaPermits(step => limiter.Request(step, Drive)),
        };
    }

    public bool IsAlive { get; private set; } = true;

    public SagaState? State => _driver.State;

    public DateTimeOffset Now => DateTimeOffset.UnixEpoch + TimeSpan.FromDays(1) + _world.Elapsed + _clock;

    public void Crash()
    {
        IsAlive = false;
        CountCalls(-_calls);
        _driver.Permits.ReleaseAll();
    }

    /// <summary>For a while another node should run the saga. The activation leaves if it may by then.</summary>
    public void Displace(TimeSpan duration, bool leaves)
    {
        Then(() => _driver.IsDisplaced = true);
        _world.Schedule(duration, null, () =>
            Then(leaves && _driver.MayLeave ? Crash : () => _driver.IsDisplaced = false)
        );
    }

    public void JumpClock(TimeSpan by)
    {
        _clock += by;
        Drive();
    }

    /// <summary>
    /// Makes a request; <paramref name="done"/> is told the verdict, or null when the caller gave up and it certainly
    /// did not happen; nothing when it may have.
    /// </summary>
    public void Propose(Func<Action<SagaVerdict>, SagaProposal> make, TimeSpan patience, Action<SagaVerdict?> done)
    {
        var isDecided = false;
        var proposal = make(verdict =>
        {
            isDecided = true;
            if (IsAlive)
                done(verdict);
        });
        if (_driver.Propose(proposal) is not null)
        {
            done(null);
            return;
        }

        Drive();
        _world.Schedule(patience, null, () =>
        {
            if (IsAlive && !isDecided && _driver.Withdraw(proposal))
                done(null);
        });
    }

    public void Drive()
    {
        if (!IsAlive || _isDriving)
            return;
        _isDriving = true;
        if (_failedOverAt != _log.FailedOverAt)
            _driver.FailedOver(_failedOverAt = _log.FailedOverAt);
        foreach (var effect in _driver.Next(Now))
            Perform(effect);
        _isDriving = false;
    }

    private void Perform(SagaEffect effect)
    {
        switch (effect)
        {
            case SagaEffect.Load:
                _log.Read(rows => Then(() => Loaded(rows)));
                break;
            case SagaEffect.Append append:
                _log.Append(append, outcome => Then(() => _driver.Appended(outcome, Now)));
                break;
            case SagaEffect.Call call:
                Call(call.Step);
                _world.Schedule(TimeSpan.Zero, null, Drive);
                break;
            case SagaEffect.Wait wait:
                SetTimer(wait.Until);
                break;
        }
    }

    /// <summary>There is one: a later one takes its place.</summary>
    private void SetTimer(DateTimeOffset? until)
    {
        var timer = ++_timer;
        if (until is not { } moment)
            return;
        var left = moment - Now;
        _world.Schedule(left < TimeSpan.FromMilliseconds(1) ? TimeSpan.FromMilliseconds(1) : left, null, () =>
        {
            if (timer == _timer)
                Drive();
        });
    }

    private void Then(Action happened)
    {
        if (!IsAlive)
            return;
        happened();
        Drive();
    }

    private void Loaded(IReadOnlyList<ReadOnlyMemory<byte>>? rows)
    {
        if (rows is null)
            _driver.LoadFailed(Now);
        else
            _driver.Loaded(rows.Count == 0 ? null : _profile.DefinitionAfter(rows), rows);
    }

    private void Call(SagaAction.Call call)
    {
        var step = call.Step.Step.Name;
        var isScheduled = _log.Rows.Exists(row =>
            SagaJson.Decode(row.Span) switch
            {
                SagaEvent.StepScheduled scheduled => !call.IsUndo && scheduled.Step == step,
                SagaEvent.UndoScheduled undo => call.IsUndo && undo.Step == step,
                _ => false,
            }
        );
        if (!isScheduled)
            _world.Fail($"{step}{(call.IsUndo ? "/undo" : "")} is called and its schedule is not in the log");
        if (_driver.IsDisplaced || State?.UpdatedAt < _failedOverAt)
            _world.Fail($"{step} is called by a displaced activation, or by a state from before a failover");
        if (State is not { } state)
        {
            _world.Fail($"{step} is called by an activation without a durable state");
            return;
        }

        var isAnswered = false;
        CountCalls(1);
        _services.Send(SagaCall.Of(state, call.Step, call.IsUndo, call.Attempt), call.Step.Step.Kind, Answer);
        _world.Schedule(call.Step.Step.Timeout, null, () =>
            Answer(new SagaCallResult(SagaCallStatus.Unknown, default, "no answer in time"))
        );

        void Answer(SagaCallResult result)
        {
            if (isAnswered)
                return;
            isAnswered = true;
            Then(() =>
            {
                CountCalls(-1);
                _driver.Answered(call, result);
            });
        }
    }

    private void CountCalls(int calls)
    {
        _calls += calls;
        _limiter.Count(calls);
    }

    /// <summary>An operator's decision, which the step's service records before the saga does.</summary>
    public void Settle(SagaOperatorAction action, string step, Action<SagaVerdict?> done)
    {
        if (State is not { } state || SagaMachine.WhyNot(state, action, step) is { } _)
        {
            done(new SagaVerdict.Refused(Failure.NotApplied(ErrorCode.SagaStateConflict, "not now")));
            return;
        }

        var isDone = action == SagaOperatorAction.Skip;
        _services.NoteDecision(step, isDone);
        foreach (var (settled, isUndo) in SagaMachine.ToSettle(state, action, step))
            _services.Settle(SagaCall.Of(state, settled, isUndo, settled.Failed + 1), isDone);
        Propose(
            finished => SagaProposal.Operator(action, step, "person", "because", default, null, finished),
            TimeSpan.FromSeconds(1),
            done
        );
    }
}
