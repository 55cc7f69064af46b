namespace GrainDb.Interfaces.Sagas;

/// <summary>Says that the writes of a transaction are the effect of a step's action, or of its compensation.</summary>
/// <param name="Call">The <see cref="RemoteStep.Call"/>.</param>
/// <param name="Output">JSON as UTF-8; empty for none.</param>
[GenerateSerializer, Immutable, Alias("graindb.step-success")]
public sealed record StepSuccess([property: Id(0)] string Call, [property: Id(1)] ReadOnlyMemory<byte> Output);
