using System.Diagnostics;

namespace GrainDb.Interfaces.Sagas;

/// <summary>A start, a signal, a cancellation or a step's success that commits together with a transaction.</summary>
/// <param name="Saga">The saga's id; empty for a step, whose call names its saga.</param>
/// <param name="Start">The start; otherwise null.</param>
/// <param name="Command">The signal or the cancellation; otherwise null.</param>
[GenerateSerializer, Immutable, Alias("graindb.saga-change")]
public sealed record SagaChange(
    [property: Id(0)] string Saga,
    [property: Id(1)] SagaStart? Start,
    [property: Id(2)] SagaCommand? Command
)
{
    /// <summary>The most changes of one transaction.</summary>
    public const int MaxPerTransaction = 1_000;

    /// <summary>The step that the transaction carries out; otherwise null.</summary>
    [Id(3)]
    public StepSuccess? Step { get; init; }

    /// <summary>Records that the transaction carries out a step.</summary>
    public static SagaChange OfStep(string call, ReadOnlyMemory<byte> output) =>
        new(Saga: "", Start: null, Command: null) { Step = new(call, output) };

    /// <summary>Starts a saga, in the trace of the present request.</summary>
    /// <param name="id">The saga's id.</param>
    /// <param name="definition">Name of its definition.</param>
    /// <param name="version">The version; null for the newest.</param>
    /// <param name="input">JSON as UTF-8; empty for null.</param>
    public static SagaChange OfStart(string id, string definition, int? version, ReadOnlyMemory<byte> input)
    {
        var start = new SagaStart(id, definition, version, input.IsEmpty ? "null"u8.ToArray() : input)
        {
            TraceParent = Activity.Current is { IdFormat: ActivityIdFormat.W3C } activity ? activity.Id : null,
        };
        return new(id, start, Command: null);
    }

    /// <summary>Sends a signal.</summary>
    /// <param name="id">The saga's id.</param>
    /// <param name="name">The signal's name.</param>
    /// <param name="value">JSON as UTF-8; empty for none.</param>
    public static SagaChange OfSignal(string id, string name, ReadOnlyMemory<byte> value) =>
        new(id, Start: null, new(SagaCommandKind.Signal, name, Actor: "", Reason: "", value));

    /// <summary>Cancels a saga.</summary>
    public static SagaChange OfCancel(string id, string actor, string? reason) =>
        new(id, Start: null, new(SagaCommandKind.Cancel, Target: null, actor, reason ?? "", Payload: default));
}
