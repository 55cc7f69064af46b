// Released programs catch it under this name, and GrainDb.Grains forwards it.
#pragma warning disable IDE0130
namespace GrainDb.Engine.Storage;

#pragma warning restore IDE0130

/// <summary>The node cannot start with its configuration. The message is one line for an operator.</summary>
public sealed class NodeStartException(string message) : Exception(message);
