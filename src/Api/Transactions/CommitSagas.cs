using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Runtime.InteropServices;
using System.Text.Json;
using GrainDb.Api.Access;
using GrainDb.Api.Requests;
using GrainDb.Api.Sagas;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Api.Transactions;

/// <summary>Reads the member <c>sagas</c> of a commit.</summary>
internal static class CommitSagas
{
    /// <summary>The caller needs the same rights as for these requests outside a transaction.</summary>
    public static SagaChange[] Bind(List<CommitSagaBody?>? sagas, Caller? caller)
    {
        if (sagas is not [_, ..])
            return [];
        if (caller is not null && !Permission.Writer.Admits(caller.Key))
            throw BadInput.Of(
                ErrorCode.Forbidden,
                "A start, a signal, a cancellation or a step of a saga needs an API key with the role writer "
                    + "that is not limited to keyspaces."
            );
        return [.. sagas.Select((saga, index) => Bind(saga, $"$.sagas[{index}]"))];
    }

    private static SagaChange Bind(CommitSagaBody? saga, string place) =>
        saga switch
        {
            { Start.Version: < 1 } => throw BadInput.Request(
                $"{place}.start.version is {saga.Start.Version}; it must be a whole number from 1."
            ),
            { Start: { } start, Signal: null, Cancel: null, Step: null } => SagaChange.OfStart(
                Require(start.Id, $"{place}.start.id"),
                Require(start.Definition, $"{place}.start.definition"),
                start.Version,
                BytesOf(start.Input)
            ),
            { Start: null, Signal: { } signal, Cancel: null, Step: null } => SagaChange.OfSignal(
                Require(signal.Id, $"{place}.signal.id"),
                Require(signal.Name, $"{place}.signal.name"),
                BytesOf(signal.Value)
            ),
            { Start: null, Signal: null, Cancel: { } cancel, Step: null } => SagaChange.OfCancel(
                Require(cancel.Id, $"{place}.cancel.id"),
                cancel.Actor ?? SagaRequest.UnnamedActor,
                cancel.Reason
            ),
            { Start: null, Signal: null, Cancel: null, Step: { } step } => SagaChange.OfStep(
                Require(step.Call, $"{place}.step.call"),
                BytesOf(step.Output)
            ),
            _ => throw BadInput.Request($"{place} must have exactly one of start, signal, cancel and step."),
        };

    private static string Require(string? text, string place) => text ?? throw BadInput.Request($"{place} is missing.");

    private static byte[] BytesOf(JsonElement json) =>
        json.ValueKind == JsonValueKind.Undefined ? [] : JsonMarshal.GetRawUtf8Value(json).ToArray();
}

/// <summary>A change of a saga: exactly one member.</summary>
internal sealed record CommitSagaBody
{
    public CommitSagaStart? Start { get; init; }

    public CommitSagaSignal? Signal { get; init; }

    public CommitSagaCancel? Cancel { get; init; }

    public CommitSagaStep? Step { get; init; }
}

/// <summary>Records that the transaction carries out a step or its compensation. At most one in a commit.</summary>
internal sealed record CommitSagaStep
{
    [Description("The call, as beginSagaStep has named it.")]
    [Required]
    public string? Call { get; init; }

    [Description("What later steps and the compensation get: any JSON of at most 64 KiB.")]
    public JsonElement Output { get; init; }
}

/// <summary>Starts a saga, once for its id.</summary>
internal sealed record CommitSagaStart
{
    [Description("1 to 128 of A-Z a-z 0-9 . _ -, unique among the stored sagas. us:NAME is at home in region us.")]
    [Required]
    public string? Id { get; init; }

    [Description("Name of the definition.")]
    [Required]
    public string? Definition { get; init; }

    [Description("Version of the definition; the newest by default.")]
    public int? Version { get; init; }

    [Description("Any JSON of at most 64 KiB; null by default.")]
    public JsonElement Input { get; init; }
}

/// <summary>Sends a signal. Only the first signal of a name counts.</summary>
internal sealed record CommitSagaSignal
{
    [Description("The saga's id.")]
    [Required]
    public string? Id { get; init; }

    [Description("The signal's name: 1 to 64 of A-Z a-z 0-9 . _ -.")]
    [Required]
    public string? Name { get; init; }

    [Description("A value for later steps: any JSON of at most 64 KiB.")]
    public JsonElement Value { get; init; }
}

/// <summary>Cancels a saga. Only possible before its pivot.</summary>
internal sealed record CommitSagaCancel
{
    [Description("The saga's id.")]
    [Required]
    public string? Id { get; init; }

    [Description("Why you do this, at most 1000 characters. The saga's history keeps it.")]
    public string? Reason { get; init; }

    [Description("Who does this. The saga's history keeps it.")]
    public string? Actor { get; init; }
}
