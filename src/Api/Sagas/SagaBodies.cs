using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Api.Requests;

namespace GrainDb.Api.Sagas;

/// <summary>The body of <c>POST /v1/sagas</c>.</summary>
internal sealed record SagaStartBody
{
    [Description(
        "1 to 128 of A-Z a-z 0-9 . _ -, unique among the stored sagas. us:NAME is at home in region us. "
            + "By default it is derived from the Idempotency-Key, or random."
    )]
    public string? Id { get; init; }

    [Description(
        "The region that runs it, if there is no id. By default the region that was asked; "
            + "with an Idempotency-Key, the first region."
    )]
    public string? Region { get; init; }

    [Description("Name of the definition.")]
    [Required]
    public string? Definition { get; init; }

    [Description("Version of the definition; the newest by default. A retried start finds the saga on any version.")]
    public int? Version { get; init; }

    [Description("Any JSON of at most 64 KiB; null by default.")]
    public JsonElement? Input { get; init; }
}

/// <summary>The body of a command on a saga or step.</summary>
internal sealed record SagaActionBody
{
    [Description("Why you do this, at most 1000 characters. The saga's history keeps it.")]
    public string? Reason { get; init; }

    [Description("Who does this; replaces the header GrainDb-Actor. The saga's history keeps it.")]
    public string? Actor { get; init; }

    [Description("For skip: the output of the step, any JSON of at most 64 KiB.")]
    public JsonElement? Output { get; init; }

    [Description("For move: the later version of the definition.")]
    public int? Version { get; init; }
}

/// <summary>A SagaActionBody that moves a saga.</summary>
internal sealed record SagaMoveBody(
    [property: Description("The later version of the definition.")] int Version,
    [property: Description("Why you do this, at most 1000 characters.")] string Reason
)
{
    [Description("Who does this; replaces the header GrainDb-Actor.")]
    public string? Actor { get; init; }
}

/// <summary>A SagaActionBody that needs its reason.</summary>
internal sealed record SagaReasonBody(
    [property: Description("Why you do this, at most 1000 characters.")] string Reason
)
{
    [Description("Who does this; replaces the header GrainDb-Actor.")]
    public string? Actor { get; init; }

    [Description("For skip: the output of the step, any JSON of at most 64 KiB.")]
    public JsonElement? Output { get; init; }
}

// Only for the OpenAPI document. The saga store parses definitions, so that it can list all errors of one.

/// <summary>A definition of a saga: steps forward, compensations backward.</summary>
internal sealed record SagaDefinitionBody
{
    [Description("1 to 50, in order: compensatable ones, then at most one pivot, then retriable ones.")]
    [Required]
    public IReadOnlyList<SagaStepBody> Steps { get; init; } = [];

    [Description(
        "How long the saga may take, like 1h or 7d; no limit by default. Before its pivot a late saga is undone; "
            + "after it, it is marked overdue."
    )]
    public string? Deadline { get; init; }
}

/// <summary>One step.</summary>
internal sealed record SagaStepBody
{
    [Description("Unique in the definition.")]
    [Required]
    public string? Name { get; init; }

    [Description("The service that carries it out.")]
    [Required]
    public string? Service { get; init; }

    [Description("The action that the service carries out.")]
    [Required]
    public string? Action { get; init; }

    [Description("The action that undoes the step. Compensatable steps need one, unless needsUndo is false.")]
    public string? Compensation { get; init; }

    [Description("compensatable (default), pivot or retriable.")]
    [ClosedSet(SagaWords.StepKinds)]
    public string? Kind { get; init; }

    [Description("Adjacent steps with the same group run in parallel.")]
    public string? Group { get; init; }

    [Description("How long one attempt may take: 100ms to 10m, 30s by default.")]
    public string? Timeout { get; init; }

    [Description("How the saga retries the step.")]
    public SagaRetryBody? Retry { get; init; }

    [Description("The step begins only after this signal.")]
    public string? WaitFor { get; init; }

    [Description(
        "The step begins this long after the saga has reached it, like 1m or 7d, "
            + "or at the signal of waitFor if that comes first."
    )]
    public string? After { get; init; }

    [Description("The step is left out unless this holds.")]
    public SagaConditionBody? If { get; init; }

    [Description("false for a step before the pivot that needs no compensation, such as a check.")]
    public bool? NeedsUndo { get; init; }

    [Description(
        "true if the saga goes on after the step was rejected or has used its attempts. "
            + "Only for a retriable step, or with needsUndo false."
    )]
    public bool? Optional { get; init; }

    [Description(
        "Template of the service's input: any JSON. Strings like $.id, $.input.x[0].y, "
            + "$.steps.name.x or $.signals.name.x are replaced by values of the saga. "
            + "If a path finds nothing, the saga is stuck, unless the path ends with ? and so gives null. "
            + "Other syntax of JSONPath is refused. By default the saga's input."
    )]
    public JsonElement? Input { get; init; }
}

/// <summary>A condition: a path, and exactly one test of its value.</summary>
internal sealed record SagaConditionBody
{
    [Description("A path as in input, like $.input.delivery.")]
    [Required]
    public string? Path { get; init; }

    [Description("The value must be this JSON.")]
    [JsonPropertyName("equals")]
    public JsonElement? Is { get; init; }

    [Description("The value must not be this JSON.")]
    public JsonElement? NotEquals { get; init; }

    [Description("Whether the path must find something, which can be null, or nothing.")]
    public bool? Exists { get; init; }
}

/// <summary>How a saga retries a step: with exponential pauses and full jitter.</summary>
internal sealed record SagaRetryBody
{
    [Description("Longest first pause; 200ms by default. Each pause is random, up to its limit.")]
    public string? FirstPause { get; init; }

    [Description("Factor by which the limit grows with each attempt, 1 to 10; 2 by default.")]
    public double? Factor { get; init; }

    [Description("Largest limit of a pause; 30s by default.")]
    public string? LongestPause { get; init; }

    [Description("Attempts of the step before the saga compensates or, after the pivot, is stuck; 250 by default.")]
    public int? ForwardAttempts { get; init; }

    [Description("Attempts of its compensation before the saga is stuck; 20 by default.")]
    public int? BackwardAttempts { get; init; }
}
