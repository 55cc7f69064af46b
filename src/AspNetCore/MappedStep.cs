using System.Text.Json;
using GrainDb.Client;
using GrainDb.Client.Core.Backend;

namespace GrainDb.AspNetCore;

/// <summary>One call of <c>MapSagaStep</c>, with JSON in place of its types.</summary>
/// <param name="Names">What the database must know of it.</param>
/// <param name="RunAsync">Runs the action or the compensation, and returns its output; undefined for none.</param>
internal sealed record MappedStep(
    ActionRegistration Names,
    Func<StepWork, Transaction, SagaStepContext, Task<JsonElement>> RunAsync
);
