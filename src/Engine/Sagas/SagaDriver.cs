using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// Runs one activation of a saga. It asks <see cref="SagaMachine"/> what is next, and tells its host what to do, with
/// at most one read or append of the log at a time. One append contains everything that has arrived meanwhile: answers
/// of services, requests, and the rows that follow from them, up to the next service call.
/// <para>
/// Invariant: the state never contains more than the log, and only a durable state calls services. If an append finds
/// an existing row, another activation was first. If its outcome is unknown, the rows may exist or may still appear. In
/// both cases the driver reads the log again and decides anew. Two activations cannot both append, because the row's
/// sequence number decides.
/// </para>
/// <para>
/// A crash loses only calls under way, and the next activation repeats them with the same key. An activation that
/// starts a saga appends its first row without reading the log first. If there already is a log, that append is
/// refused.
/// </para>
/// Not thread-safe.
/// </summary>
internal sealed class SagaDriver
{
    private const int MaxFailuresAway = 3;

    private readonly string _id;
    private readonly Func<double> _jitter;
    private readonly List<SagaProposal> _proposals = [];
    private readonly List<(SagaAction.Call Call, SagaCallResult Result)> _answers = [];
    private readonly HashSet<string> _inFlight = [];
    private bool _isLoaded;
    private bool _mayAppendUnread = true;
    private bool _isReading;
    private bool _rereads;
    private Batch? _batch;
    private int _failures;
    private DateTimeOffset _notBefore;
    private DateTimeOffset _failedOverAt;

    /// <param name="id">The saga's id.</param>
    /// <param name="jitter">Uniform in [0, 1).</param>
    public SagaDriver(string id, Func<double> jitter)
    {
        _id = id;
        _jitter = jitter;
    }

    /// <summary>Says which calls may begin. The host releases the permits when the activation ends.</summary>
    public SagaPermits Permits { get; init; } = new(static _ => null);

    /// <summary>Shortens the pauses between a step's attempts, for a test cluster; null for the real ones.</summary>
    public TimeSpan? LongestPause { get; init; }

    /// <summary>Says that a call waits for its turn, which the log does not show; null if none does.</summary>
    public string? WaitReason =>
        State is { StuckIn: null } && Permits.Waiting.FirstOrDefault() is { } step
            ? $"{step.Name} waits for its turn at service '{step.Service}'"
            : null;

    /// <summary>
    /// Returns a driver that forms the batches of a transaction, beside the saga's activation. It takes each open call
    /// for under way, so that it schedules no compensation which that activation would still hold back.
    /// </summary>
    public static SagaDriver Beside(string id, SagaState? state, DateTimeOffset failedOverAt)
    {
        var driver = new SagaDriver(id, jitter: static () => 0)
        {
            State = state,
            _isLoaded = true,
            _failedOverAt = SagaFaults.CommitHidesFailover ? default : failedOverAt,
        };
        foreach (var step in state?.Steps ?? [])
        {
            if (step.Status is SagaStepStatus.Scheduled or SagaStepStatus.Undoing)
                driver._inFlight.Add(step.Step.Name);
        }

        return driver;
    }

    /// <summary>
    /// The saga's state as last read from its log; null before the first read, and if there is no such saga.
    /// </summary>
    public SagaState? State { get; private set; }

    /// <summary>
    /// Whether another node should run the saga. The driver then logs the answers of its calls, and begins no new ones.
    /// Afterwards it reads what that node has appended.
    /// </summary>
    internal bool IsDisplaced
    {
        get;
        set => (_rereads, field) = (_rereads || (field && !value), value);
    }

    /// <summary>Whether a displaced driver has nothing left to log, or has failed to log it for some time.</summary>
    internal bool MayLeave =>
        IsDisplaced && _inFlight.Count == _answers.Count && (_answers is [] || _failures >= MaxFailuresAway);

    /// <summary>
    /// Whether nothing is under way, and no request or call waits. The host may then drop the driver, and read the log
    /// again when needed.
    /// </summary>
    public bool IsIdle =>
        _batch is null && !_isReading && _inFlight.Count == 0 && _proposals.Count == 0 && !Permits.IsWaiting;

    /// <summary>
    /// Returns what to do now. The host asks again after each of the following answers, after <see cref="Propose"/>,
    /// at the time that <see cref="SagaEffect.Wait"/> names, and when the turn of a call has come.
    /// </summary>
    public IReadOnlyList<SagaEffect> Next(DateTimeOffset now)
    {
        if (_batch is not null || _isReading)
            return [];

        // This node's clock may be behind the one that timed the failover. Newer rows must not look older than it.
        now = now < _failedOverAt ? _failedOverAt : now;
        if (now < _notBefore)
        {
            Permits.KeepPlacesOf([]); // a saga that cannot use its log must not keep others from the service
            return [new SagaEffect.Wait(_notBefore)];
        }

        // The wait for a turn can be long. Another activation may have made the call meanwhile, or paused the saga.
        _rereads |= Permits.NoticeTurns() && !IsDisplaced;
        var appendsUnread =
            !_isLoaded && _mayAppendUnread && _proposals.Exists(proposal => proposal.Starts is not null);
        _isLoaded &= !_rereads;
        (_mayAppendUnread, _rereads) = (false, false);
        if (!_isLoaded && !appendsUnread)
        {
            _isReading = true;
            return [new SagaEffect.Load()];
        }

        if (FormBatch(now) is { } batch)
        {
            _batch = batch;
            var append = new SagaEffect.Append(State?.Rows ?? 0, batch.Encoded, batch.After, batch.Stamped?.Stamp)
            {
                Before = State,
                Scheduled = batch.Scheduled,
            };
            return SagaFaults.CallBeforeDurable ? [append, .. CallsOf(batch.After, now)] : [append];
        }

        var effects = new List<SagaEffect>();
        var actions = State is null ? [] : SagaMachine.Next(State, now, _inFlight);
        Permits.KeepPlacesOf(IsDisplaced ? [] : actions);
        foreach (var action in actions)
        {
            if (action is SagaAction.Call call && !IsDisplaced && Permits.TryBegin(call.Step.Step))
            {
                _inFlight.Add(call.Step.Step.Name);
                effects.Add(new SagaEffect.Call(call));
            }
            else if (action is SagaAction.Wait wait)
            {
                effects.Add(new SagaEffect.Wait(wait.Until));
            }
        }

        return effects.Count > 0 ? effects : [new SagaEffect.Wait(NextMomentWhileWaiting(now))];
    }

    /// <summary>When something else is due for a saga whose calls wait for their turns, such as its deadline.</summary>
    private DateTimeOffset? NextMomentWhileWaiting(DateTimeOffset now)
    {
        if (!Permits.IsWaiting)
            return null;
        HashSet<string> busy = [.. _inFlight, .. Permits.Waiting.Select(step => step.Name)];
        return SagaMachine.Next(State!, now, busy) is [SagaAction.Wait wait] ? wait.Until : null;
    }

    private IEnumerable<SagaEffect> CallsOf(SagaState state, DateTimeOffset now) =>
        SagaMachine
            .Next(state, now, _inFlight)
            .OfType<SagaAction.Call>()
            .Where(call => _inFlight.Add(call.Step.Step.Name))
            .Select(call => new SagaEffect.Call(call));

    /// <summary>Adds a request.</summary>
    /// <returns>Null if the request was accepted, otherwise the reason why not.</returns>
    public Failure? Propose(SagaProposal proposal)
    {
        if (_proposals.Count >= SagaLimits.MaxProposals)
        {
            return Failure.NotApplied(
                ErrorCode.Overloaded,
                $"saga {_id} has {SagaLimits.MaxProposals} waiting requests, which is the limit; try again later"
            ) with
            {
                RetryAfter = TimeSpan.FromSeconds(1),
            };
        }

        _proposals.Add(proposal);
        return null;
    }

    /// <summary>Removes a request for which the caller no longer waits.</summary>
    /// <returns>Whether the request certainly had no effect and never will.</returns>
    public bool Withdraw(SagaProposal proposal)
    {
        _proposals.Remove(proposal);
        return proposal.Sent.Count == 0 || SagaFaults.ForgetSent;
    }

    /// <summary>Receives the log after <see cref="SagaEffect.Load"/>.</summary>
    /// <param name="definition">The saga's definition; null if the log is empty.</param>
    /// <param name="rows">All rows of the log, as they are stored.</param>
    /// <exception cref="InvalidDataException">The rows do not fit the definition.</exception>
    /// <exception cref="System.Text.Json.JsonException">This version does not know a row.</exception>
    public void Loaded(SagaDefinition? definition, IReadOnlyList<ReadOnlyMemory<byte>> rows)
    {
        _isReading = false;
        var state = definition is null ? null : SagaState.Of(definition, rows.Select(row => SagaJson.Decode(row.Span)));
        _isLoaded = true;
        _failures = 0;
        State = state;
        foreach (
            var proposal in _proposals
                .Where(proposal => proposal.Sent.Exists(sent => rows.Any(row => row.Span.SequenceEqual(sent))))
                .ToList()
        )
            Complete(proposal, new SagaVerdict.Already(IsRepeated: false));
    }

    /// <summary>
    /// Reports the last forced failover of the log, before <see cref="Next"/>. The driver reads the log again, because
    /// it may have lost rows. A saga whose last row is older gets a row that holds it.
    /// </summary>
    public void FailedOver(DateTimeOffset at) => (_failedOverAt, _isLoaded) = (at, false);

    /// <summary>
    /// Reports that another activation may have appended. The driver reads the log before it decides anything else,
    /// even if a read or an append is under way: that may have been answered before.
    /// </summary>
    public void Reread() => _rereads = true;

    /// <summary>Reports that the log could not be read.</summary>
    public void LoadFailed(DateTimeOffset now)
    {
        _isReading = false;
        Pause(now);
    }

    /// <summary>
    /// Reports that the log was read but is unusable. The driver does nothing before <paramref name="until"/>.
    /// </summary>
    public void Unusable(DateTimeOffset until)
    {
        _isReading = false;
        _notBefore = until;
    }

    /// <summary>Reports the outcome of an append.</summary>
    public void Appended(SagaAppendOutcome outcome, DateTimeOffset now)
    {
        var batch = _batch ?? throw new InvalidOperationException("nothing is being appended");
        _batch = null;
        if (outcome == SagaAppendOutcome.Unknown && SagaFaults.GuessAppended)
            outcome = SagaAppendOutcome.Appended;
        if (outcome is not (SagaAppendOutcome.Appended or SagaAppendOutcome.Unknown))
        {
            foreach (var (proposal, row) in batch.Proposed)
                proposal.Sent.Remove(row);
        }

        switch (outcome)
        {
            case SagaAppendOutcome.Appended:
                Accept(batch);
                break;
            case SagaAppendOutcome.Lost:
                _isLoaded = false;
                break;
            case SagaAppendOutcome.Unknown:
                _isLoaded = false;
                Pause(now);
                break;
            case SagaAppendOutcome.NotApplied:
                Pause(now);
                break;
            case SagaAppendOutcome.Repeated:
                Complete(batch.Stamped!, new SagaVerdict.Already(IsRepeated: true));
                break;
            case SagaAppendOutcome.StampMismatch:
                Complete(
                    batch.Stamped!,
                    new SagaVerdict.Refused(
                        Failure.NotApplied(
                            ErrorCode.IdempotencyMismatch,
                            "the idempotency key was used for another request"
                        )
                    )
                );
                break;
            default:
                throw new InvalidOperationException($"unknown outcome {outcome}");
        }
    }

    /// <summary>Reports the answer of a service.</summary>
    public void Answered(SagaAction.Call call, SagaCallResult result)
    {
        Permits.End(call.Step.Step.Name);
        _answers.Add((call, Bounded(result)));
    }

    /// <summary>A rejection stays one, even if its JSON cannot be stored.</summary>
    private static SagaCallResult Bounded(SagaCallResult result)
    {
        if (SagaJson.WhyNot(result.Output) is not { } why)
            return result;
        return result.Status == SagaCallStatus.Rejected
            ? result with
            {
                Output = default,
            }
            : new(SagaCallStatus.Bug, default, $"the service's output is invalid: {why}");
    }

    private void Accept(Batch batch)
    {
        _failures = 0;
        _isLoaded = true;
        State = batch.After;
        foreach (var answer in batch.Answers)
        {
            _answers.Remove(answer);
            _inFlight.Remove(answer.Call.Step.Step.Name);
        }

        foreach (var (proposal, row) in batch.Proposed)
            Complete(proposal, new SagaVerdict.Row(SagaJson.Decode(row)));
    }

    private void Complete(SagaProposal proposal, SagaVerdict verdict)
    {
        if (_proposals.Remove(proposal))
            proposal.Complete(verdict);
    }

    private void Pause(DateTimeOffset now) =>
        _notBefore =
            now + new Backoff(SagaLimits.FirstLogPause, SagaLimits.LongestLogPause).After(++_failures, _jitter());

    /// <returns>Null if there is nothing to append.</returns>
    private Batch? FormBatch(DateTimeOffset now)
    {
        var batch = new Batch(State);
        if (_isLoaded && State is { End: null } live && live.UpdatedAt < _failedOverAt)
            batch.Add(new SagaEvent.FailedOver(now));
        TakeProposals(batch, now);
        TakeAnswers(batch, now);
        var inFlight = _inFlight.Except(batch.Answers.Select(answer => answer.Call.Step.Step.Name)).ToHashSet();
        while (
            batch.HasRoom
            && batch.State is { } state
            && SagaMachine.Next(state, now, inFlight) is [SagaAction.Append next]
        )
            batch.Add(InjectFault(state, next.Row));
        return batch.Encoded.Count > 0 ? batch : null;
    }

    private static SagaEvent InjectFault(SagaState state, SagaEvent row) =>
        row is SagaEvent.UndoScheduled undo
        && state.Find(undo.Step).Status switch
        {
            SagaStepStatus.Scheduled => SagaFaults.SkipUndoOfUnknown,
            SagaStepStatus.Skipped => SagaFaults.ForgetSkipped,
            _ => false,
        }
            ? new SagaEvent.UndoCompleted(row.At, undo.Step, default)
            : row;

    private void TakeProposals(Batch batch, DateTimeOffset now)
    {
        foreach (var proposal in _proposals.ToList())
        {
            if (!batch.HasRoom || (proposal.Stamp is not null && batch.Stamped is not null))
                continue;
            if (!_isLoaded && batch.State is null && proposal.Starts is null)
                continue; // whether the saga exists is known only after reading its log
            var verdict = proposal.Evaluate(batch.State, now);
            if (verdict is SagaVerdict.Row row)
                batch.Add(row.Event, proposal);
            else if (batch.Encoded.Count == 0)
                Complete(proposal, verdict); // a refusal must rest on durable rows only, so others wait for the append
        }
    }

    private void TakeAnswers(Batch batch, DateTimeOffset now)
    {
        foreach (var answer in _answers.ToList())
        {
            if (!batch.HasRoom || batch.State is null)
                break;
            if (SagaMachine.Judge(batch.State, answer.Call, answer.Result, now, _jitter()) is { } row)
            {
                batch.Add(ShortenPause(row));
                batch.Answers.Add(answer);
            }
            else if (batch.Encoded.Count == 0)
            {
                _answers.Remove(answer);
                _inFlight.Remove(answer.Call.Step.Step.Name);
            }
        }
    }

    /// <summary>A stuck step keeps its long pause, or it would fill the log before a test could repair it.</summary>
    private SagaEvent ShortenPause(SagaEvent row) =>
        row is SagaEvent.AttemptFailed { IsExhausted: false } failed
        && LongestPause is { } longest
        && failed.RetryAt - failed.At > longest
            ? failed with
            {
                RetryAt = failed.At + longest,
            }
            : row;

    private sealed class Batch(SagaState? state)
    {
        private int _bytes;

        public SagaState? State { get; private set; } = state;

        public SagaState After => State!;

        public List<ReadOnlyMemory<byte>> Encoded { get; } = [];

        public List<(SagaAction.Call Call, SagaCallResult Result)> Answers { get; } = [];

        public List<(SagaProposal Proposal, byte[] Row)> Proposed { get; } = [];

        public List<string> Scheduled { get; } = [];

        public SagaProposal? Stamped { get; private set; }

        public bool HasRoom => Encoded.Count < SagaLimits.MaxBatchRows && _bytes < SagaLimits.MaxBatchBytes;

        public void Add(SagaEvent row, SagaProposal? proposal = null)
        {
            State = State is null
                ? SagaState.Of(
                    proposal?.Starts
                        ?? throw new InvalidOperationException($"{row.GetType().Name} cannot be the first row"),
                    [row]
                )
                : (proposal?.MovesTo is { } later ? State.On(later) : State).Apply(row);
            var bytes = SagaJson.Encode(row);
            Encoded.Add(bytes);
            _bytes += bytes.Length;
            if (row is SagaEvent.StepScheduled { Step: var step })
                Scheduled.Add(step);
            if (proposal is null)
                return;
            proposal.Sent.Add(bytes);
            Proposed.Add((proposal, bytes));
            if (proposal.Stamp is not null)
                Stamped = proposal;
        }
    }
}
