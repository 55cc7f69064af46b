using System.Text.Json;
using GrainDb.Client.Core.Steps;
using GrainDb.Server.Steps;

namespace GrainDb.Server;

#pragma warning disable RS0022 // StepHandler has no protected member that a derived class could reach.

/// <summary>
/// A step whose effect is in a grain or another system. Like an HTTP service it is called <b>at least once</b>. Pass
/// <see cref="StepContext.IdempotencyKey"/> on, so that the receiver makes one effect of all calls.
/// </summary>
/// <typeparam name="TInput">The step's input. JSON that does not fit makes the saga stuck.</typeparam>
/// <typeparam name="TOutput">What later steps get: at most 64 KiB of JSON.</typeparam>
public abstract class ExternalStep<TInput, TOutput> : StepHandler, IExternalStep
{
    /// <summary>Carries out the step.</summary>
    /// <exception cref="StepRejectedException">
    /// The step has no effect, and no other call of it will have one.
    /// </exception>
    public abstract Task<TOutput> DoAsync(TInput input, StepContext context);

    /// <summary>
    /// Undoes the step. It can come without a <see cref="DoAsync"/>, or while one runs. The receiver must then keep
    /// that one from having an effect. <see cref="StepContext.TryGetOutput"/> gives the step's output, if the saga has
    /// one. A step without a compensation needs none.
    /// </summary>
    /// <remarks>
    /// It reads the same input as the action. If that cannot be read as <c>TInput</c>, cancelling the saga leaves it
    /// stuck too, until you repair the class or call <c>MarkUndoneAsync</c>.
    /// </remarks>
    public virtual Task UndoAsync(TInput input, StepContext context) => throw NoUndo();

    async Task<JsonElement> IExternalStep.DoAsync(JsonElement input, StepContext context) =>
        StepJson.WriteOutput(await DoAsync(StepJson.ReadInput<TInput>(input), context));

    Task IExternalStep.UndoAsync(JsonElement input, StepContext context) =>
        UndoAsync(StepJson.ReadInput<TInput>(input), context);
}
