namespace GrainDb.Simulation.Hosting;

/// <summary>What a node has returned or thrown.</summary>
internal sealed record CallAnswer(object? Result, Exception? Thrown);
