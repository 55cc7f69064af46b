using System.Text.Json;
using GrainDb.Client;

namespace GrainDb.Server.Steps;

/// <summary>A <see cref="TransactionalStep{TInput, TOutput}"/> with JSON in place of its types.</summary>
internal interface ITransactionalStep
{
    Task<JsonElement> DoAsync(JsonElement input, Transaction txn, StepContext context);

    Task UndoAsync(JsonElement input, JsonElement output, Transaction txn, StepContext context);
}
