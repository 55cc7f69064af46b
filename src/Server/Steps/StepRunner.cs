using System.Text.Json;
using GrainDb.Client;
using GrainDb.Client.Core.Steps;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Sagas;
using GrainDb.Grains.Sagas.Participants;
using GrainDb.Server.Backend;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace GrainDb.Server.Steps;

/// <summary>
/// Runs one attempt of an application's step, and turns its end into an answer for the saga. The rules of
/// <see cref="EffectDecision"/> decide whether the application's code runs at all (docs/protocols/participants.md).
/// </summary>
/// <remarks>
/// A rejection is recorded in a transaction of its own, because dropping the step's writes and keeping the record in
/// one transaction would need savepoints.
/// </remarks>
internal sealed class StepRunner(
    IServiceProvider services,
    GrainDbClient db,
    CallRecords records,
    TransactionRecords inTransaction,
    ILogger<StepRunner> logger
)
{
    private static readonly NodeCall RecordsCall = new("step records") { IsObserved = false };

    /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
    public async Task<SagaCallResult> RunAsync(RegisteredStep step, SagaCall call, CancellationToken cancellationToken)
    {
        RequestContext.Clear(); // it belongs to whatever call activated the saga
        var context = new StepContext(call.Saga, call.Step, call.Attempt, call.IdempotencyKey, cancellationToken)
        {
            Output = call.Output.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null ? null : call.Output,
            Cause = StepJson.ReadCause(RemoteSteps.CauseOf(call)),
        };
        try
        {
            var kind = new StepKind(step.Service, step.Action, step.IsTransactional);
            if (await records.CheckKindAsync(call, kind, cancellationToken) is { } refused)
                return refused;
            return step.IsTransactional
                ? await TransactAsync(step, call, context)
                : await records.BeginAsync(call, cancellationToken) ?? await CallAsync(step, call, context);
        }
        catch (Exception exception) when (exception is IStepRejection rejected)
        {
            var details = call.KeepsDetails ? rejected.Details.GetValueOrDefault() : default;
            return step.IsTransactional && !call.IsUndo
                ? await records.RejectAsync(call, rejected.Message, details, cancellationToken)
                : new SagaCallResult(SagaCallStatus.Rejected, details, SagaLimits.Shorten(rejected.Message));
        }
        catch (LateCallException late)
        {
            return new SagaCallResult(SagaCallStatus.Transient, default, late.Message);
        }
        catch (BrokenStepException broken)
        {
            return new SagaCallResult(SagaCallStatus.Bug, default, broken.Message);
        }
        catch (GrainDbException exception) when (step.IsTransactional && IsPassing(exception))
        {
            var status = exception.Outcome == Outcome.NotApplied ? SagaCallStatus.Transient : SagaCallStatus.Unknown;
            return new SagaCallResult(status, default, exception.Detail);
        }
        catch (Exception exception)
            when (exception is not OperationCanceledException || !cancellationToken.IsCancellationRequested)
        {
            // The message stays in the log: it may have secrets, and every reader of sagas sees the reason.
            SagasLog.ServiceThrew(logger, exception, call.Saga, step.Service, call.Action);
            return new SagaCallResult(
                SagaCallStatus.Unknown,
                default,
                $"{step.Class.Name} threw {exception.GetType().Name}; see the node's log"
            );
        }
    }

    /// <summary>Whether the database failed, and not the step.</summary>
    private static bool IsPassing(GrainDbException exception) =>
        exception.Failure is { IsTemporary: true } or { EndsTransaction: true }
        || exception.Outcome != Outcome.NotApplied;

    private async Task<SagaCallResult> CallAsync(RegisteredStep step, SagaCall call, StepContext context)
    {
        await Task.Yield(); // the user's code may block, and this thread may serve a turn or an envelope
        await using var scope = services.CreateAsyncScope();
        var handler = (IExternalStep)scope.ServiceProvider.GetRequiredKeyedService<StepHandler>(step);
        if (!call.IsUndo)
            return new SagaCallResult(
                SagaCallStatus.Completed,
                Storable(await handler.DoAsync(call.Input, context)),
                ""
            );
        await handler.UndoAsync(call.Input, context);
        return new SagaCallResult(SagaCallStatus.Completed, default, "");
    }

    /// <remarks>
    /// The transaction is serializable and reads both records, so it commits only if the rules would still decide the
    /// same. It needs none of the decision's checks. But a step that needs no undo never gets the record that stops a
    /// late action, so the saga's log must still have it scheduled after the application's code has run.
    /// </remarks>
    private Task<SagaCallResult> TransactAsync(RegisteredStep step, SagaCall call, StepContext context)
    {
        var keys = records.KeysOf(call);
        return db.TransactAsync(
            async txn =>
            {
                var open = (NodeTransaction)txn.Open;
                var rows = await open.CallAsync(
                    RecordsCall,
                    async (id, _, token) => await inTransaction.ReadAsync(id, keys, call.Timeout, token),
                    context.CancellationToken
                );
                var decision = ByRecords(keys, rows, call);
                if (decision is null)
                {
                    await Task.Yield(); // as in CallAsync

                    await using var scope = services.CreateAsyncScope();
                    var handler = (ITransactionalStep)scope.ServiceProvider.GetRequiredKeyedService<StepHandler>(step);
                    JsonElement output = default;
                    if (call.IsUndo)
                        await handler.UndoAsync(call.Input, keys.OutputOfDo(rows), txn, context);
                    else
                        output = Storable(await handler.DoAsync(call.Input, txn, context));
                    decision = EffectDecision.ByPlan(keys, call, new EffectPlan.Carry([], [], output));
                    if (!call.NeedsUndo)
                        await RequireScheduledAsync(open, call, context.CancellationToken);
                }

                return await open.CallAsync(
                    RecordsCall,
                    async (id, _, token) =>
                    {
                        await inTransaction.WriteAsync(id, decision.Writes, call.Timeout, token);
                        return decision.Answer;
                    },
                    context.CancellationToken
                );
            },
            cancellationToken: context.CancellationToken
        );
    }

    private async Task RequireScheduledAsync(NodeTransaction open, SagaCall call, CancellationToken cancellationToken)
    {
        // The reader of logs needs all services of sagas, so the constructor of one cannot take it.
        var steps = services.GetRequiredService<RemoteSteps>();
        var isScheduled = await open.CallAsync(
            RecordsCall,
            async (_, _, token) => await steps.IsScheduledAsync(call, token),
            cancellationToken
        );
        if (!isScheduled)
            throw new LateCallException();
    }

    private static JsonElement Storable(JsonElement output) =>
        SagaJson.WhyNot(output) is { } why
            ? throw new BrokenStepException($"the step's output is invalid: {why}")
            : output;

    private static EffectDecision? ByRecords(EffectKeys keys, KnownRows rows, SagaCall call)
    {
        try
        {
            return EffectDecision.ByRecords(keys, rows, call);
        }
        catch (JsonException exception)
        {
            throw new BrokenStepException(exception.Message, exception);
        }
    }

    /// <summary>Rolls the step's transaction back.</summary>
    private sealed class LateCallException() : Exception("the saga no longer waits for this call");
}
