using System.Text.Json;

namespace GrainDb.Server.Steps;

/// <summary>An <see cref="ExternalStep{TInput, TOutput}"/> with JSON in place of its types.</summary>
internal interface IExternalStep
{
    Task<JsonElement> DoAsync(JsonElement input, StepContext context);

    Task UndoAsync(JsonElement input, StepContext context);
}
