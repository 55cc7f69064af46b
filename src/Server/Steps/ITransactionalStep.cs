using System.Text.Json;

namespace GrainDb.Server.Steps;

/// <summary>A <see cref="TransactionalStep{TInput, TOutput}"/> with JSON in place of its types.</summary>
internal interface ITransactionalStep
{
    Task<JsonElement> DoAsync(JsonElement input, LocalTransaction txn, StepContext context);

    Task UndoAsync(JsonElement input, JsonElement output, LocalTransaction txn, StepContext context);
}
