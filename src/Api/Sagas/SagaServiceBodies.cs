using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Api.Requests;

namespace GrainDb.Api.Sagas;

/// <summary>The body that registers an action of a service.</summary>
internal sealed record SagaServiceActionBody
{
    [Description("The action that undoes it; none by default.")]
    public string? Compensation { get; init; }

    [Description(
        "Whether the service commits the step's record with its own keys (see beginSagaStep). "
            + "False by default. It can never change."
    )]
    public bool? Transactional { get; init; }
}

internal sealed record SagaServiceDocument(string Name, IReadOnlyList<SagaServiceActionDocument> Actions);

[OmitsNulls]
internal sealed record SagaServiceActionDocument(string Name, string? Compensation, bool Transactional);

/// <summary>Three members of the call that a service has got.</summary>
internal sealed record SagaStepBeginBody
{
    [Description("The saga's id.")]
    [Required]
    public string? Saga { get; init; }

    [Description("The step's name.")]
    [Required]
    public string? Step { get; init; }

    [Description("The step's action, or its compensation.")]
    [Required]
    public string? Action { get; init; }
}

[OmitsNulls]
internal sealed record SagaStepWorkDocument(
    [property: Description("False if the outcome is recorded already. There are no other members then.")] bool Run
)
{
    [Description("What the commit or the rejection must name.")]
    public string? Call { get; init; }

    [Description("The step's service.")]
    public string? Service { get; init; }

    [Description("The step's action, also if the call undoes it.")]
    public string? Action { get; init; }

    [Description("Whether the service must run the compensation.")]
    public bool? Undo { get; init; }

    [Description("The step's input, from the saga's history.")]
    public JsonElement? Input { get; init; }

    [Description("For a compensation: the output that the action has committed.")]
    public JsonElement? Output { get; init; }

    [Description("For a compensation: why the saga has turned back. An object with kind, step, reason and details.")]
    public JsonElement? Cause { get; init; }
}

internal sealed record SagaStepRejectionBody
{
    [Description("The call, as beginSagaStep has named it.")]
    [Required]
    public string? Call { get; init; }

    [Description("What the saga shows. It is cut after 1000 characters.")]
    [Required]
    public string? Reason { get; init; }

    [Description("What compensations get beside the reason: any JSON of at most 64 KiB.")]
    public JsonElement? Details { get; init; }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull
)]
[JsonSerializable(typeof(SagaServiceActionBody))]
[JsonSerializable(typeof(SagaServiceDocument))]
[JsonSerializable(typeof(SagaStepBeginBody))]
[JsonSerializable(typeof(SagaStepWorkDocument))]
[JsonSerializable(typeof(SagaStepRejectionBody))]
internal sealed partial class SagaServiceJson : JsonSerializerContext;
