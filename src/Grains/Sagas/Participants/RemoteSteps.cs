using System.Text.Json;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Sagas.Http;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Sagas.Participants;

/// <summary>
/// Serves a service that runs a step in a transaction of its own. It reads the saga's log and the step's records, and
/// <see cref="StepCallId"/> and <see cref="EffectDecision"/> decide.
/// </summary>
internal sealed class RemoteSteps(SagaLog log, RegisteredActions actions, CallRecords records, TimeProvider time)
    : IRemoteSteps
{
    /// <summary>The same for a saga that does not exist, because a service may pass it on to a stranger.</summary>
    private static GrainDbException NotScheduled =>
        new(Failure.NotApplied(ErrorCode.SagaStateConflict, "no saga waits for this call"));

    /// <summary>Returns undefined JSON for a call without a cause.</summary>
    public static JsonElement CauseOf(SagaCall call) =>
        call.Cause is { } cause ? JsonSerializer.SerializeToElement(cause, SagaJson.Options) : default;

    public async Task<RemoteStep?> BeginAsync(
        string saga,
        string step,
        string action,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var (call, service) = await RequireAsync(
            saga,
            state => StepCallId.FindScheduled(state, step, action),
            new(time, timeout),
            cancellationToken
        );
        var (answer, output) = await records.BeginTransactionalAsync(call, cancellationToken);
        if (answer is not null)
        {
            RequireRecorded(answer);
            return null;
        }

        var id = StepCallId.Of(call).ToString();
        return new(id, service, call.Undoes ?? call.Action, call.IsUndo, call.Input, output, CauseOf(call));
    }

    public async Task RejectAsync(
        string stepCall,
        string reason,
        JsonElement details,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (StepCallId.Parse(stepCall) is not { IsUndo: false } id)
            throw Invalid("the call must be that of an action, as its begin has named it");
        var (call, _) = await RequireAsync(id.Saga, id.FindIn, new(time, timeout), cancellationToken);
        RequireRecorded(await records.RejectAsync(call, reason, details, cancellationToken));
    }

    /// <summary>Returns the record that must commit together with the writes of a step.</summary>
    /// <exception cref="GrainDbException">The transaction must not commit.</exception>
    public Task<IReadOnlyList<TransactWrite>> FormRecordAsync(StepSuccess step, SnapshotRead read, TimeBudget budget)
    {
        var id = StepCallId.Parse(step.Call) ?? throw Invalid("a step's call must be as its begin has named it");
        var output = step.Output.IsEmpty ? default : JsonElement.Parse(step.Output.Span);
        if (SagaJson.WhyNot(output) is { } why)
            throw Invalid($"the step's output is invalid: {why}");
        return StepCommit.FormAsync(
            records.KeysOf(id.Saga, id.Step),
            read,
            async () => (await RequireAsync(id.Saga, id.FindIn, budget, CancellationToken.None)).Call,
            output
        );
    }

    /// <summary>Whether the saga's log still has a call scheduled. Also for the steps of a silo.</summary>
    /// <exception cref="GrainDbException">The log cannot be read.</exception>
    public async Task<bool> IsScheduledAsync(SagaCall call, CancellationToken cancellationToken) =>
        await ReadStateAsync(call.Saga, call.Timeout, cancellationToken) is { } state
        && StepCallId.Of(call).FindIn(state) is not null;

    private static void RequireRecorded(SagaCallResult answer)
    {
        if (answer.Status == SagaCallStatus.Bug)
            throw Invalid(answer.Reason);
        if (answer.Status == SagaCallStatus.Transient)
            throw new GrainDbException(Failure.NotApplied(ErrorCode.Unavailable, answer.Reason));
        if (answer.Status == SagaCallStatus.Unknown)
            throw new GrainDbException(
                Failure.NotApplied(ErrorCode.OutcomeUnknown, answer.Reason) with
                {
                    Outcome = Outcome.Unknown,
                }
            );
    }

    private static GrainDbException Invalid(string detail) => new(Failure.NotApplied(ErrorCode.InvalidRequest, detail));

    /// <summary>
    /// Returns a scheduled call of a transactional action. A record of any other step would let a writer skip it, which
    /// only an operator may.
    /// </summary>
    private async Task<(SagaCall Call, string Service)> RequireAsync(
        string saga,
        Func<SagaState, SagaCall?> find,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        if (!SagaId.IsValid(saga))
            throw NotScheduled;
        var state = await ReadStateAsync(saga, budget.Left, cancellationToken) ?? throw NotScheduled;
        var call = find(state) ?? throw NotScheduled;
        var step = state.Find(call.Step).Step;
        if (
            actions.IsTransactional(step.Service, step.Action) is null
            && (await actions.ReadAsync(step.Service, budget, cancellationToken)).Failure is { } failure
        )
            throw new GrainDbException(failure);
        return actions.IsTransactional(step.Service, step.Action) == true
            ? (call with { Timeout = budget.Left }, step.Service)
            : throw Invalid($"action '{step.Action}' of service '{step.Service}' is not registered as transactional");
    }

    /// <summary>Returns null if there is no such saga.</summary>
    private async Task<SagaState?> ReadStateAsync(string saga, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var read = await log.ReadAsync(saga, timeout, cancellationToken);
        if (read.Failure is { } unread)
            throw new GrainDbException(unread);
        return read.Definition is null
            ? null
            : SagaState.Of(read.Definition, read.Rows.Select(row => SagaJson.Decode(row.Span)));
    }
}
