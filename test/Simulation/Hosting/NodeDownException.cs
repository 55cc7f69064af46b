namespace GrainDb.Simulation.Hosting;

/// <summary>The membership has no such node, so the call was not sent.</summary>
internal sealed class NodeDownException(string node) : Exception($"node {node} is down");
