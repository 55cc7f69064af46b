using System.Text.Json;
using GrainDb.Client;
using GrainDb.Client.Core.Steps;
using GrainDb.Server.Steps;

namespace GrainDb.Server;

#pragma warning disable RS0022 // StepHandler has no protected member that a derived class could reach.

/// <summary>
/// A step whose effect is in GrainDb. The node commits its writes together with a record of the step, in one
/// serializable transaction, so the step has <b>exactly one effect</b>. The methods can run any number of times, also
/// on two silos at once. So they must change nothing except through their transaction.
/// </summary>
/// <remarks>
/// A conflict with another transaction costs no attempt: the step runs again, for up to <c>GrainDbOptions.Timeout</c>.
/// A rejection is recorded, so <c>RetryStepAsync</c> gets the same result without running your code. If the step is
/// rejected after the pivot, use <c>SkipStepAsync</c>.
/// </remarks>
/// <typeparam name="TInput">The step's input. JSON that does not fit makes the saga stuck.</typeparam>
/// <typeparam name="TOutput">What later steps and the undo get: at most 64 KiB of JSON.</typeparam>
public abstract class TransactionalStep<TInput, TOutput> : StepHandler, ITransactionalStep
{
    /// <summary>Carries out the step.</summary>
    /// <exception cref="StepRejectedException">The step refuses for good. Its writes are discarded.</exception>
    public abstract Task<TOutput> DoAsync(TInput input, Transaction txn, StepContext context);

    /// <summary>
    /// Undoes the step. It runs only after a <see cref="DoAsync"/> has committed, and gets that one's output. Others
    /// may have changed the keys since, so add the inverse and do not restore old values. A step without a compensation
    /// needs none.
    /// </summary>
    public virtual Task UndoAsync(TInput input, TOutput output, Transaction txn, StepContext context) => throw NoUndo();

    async Task<JsonElement> ITransactionalStep.DoAsync(JsonElement input, Transaction txn, StepContext context) =>
        StepJson.WriteOutput(await DoAsync(StepJson.ReadInput<TInput>(input), txn, context));

    Task ITransactionalStep.UndoAsync(JsonElement input, JsonElement output, Transaction txn, StepContext context) =>
        UndoAsync(StepJson.ReadInput<TInput>(input), StepJson.ReadOutput<TOutput>(output), txn, context);
}
