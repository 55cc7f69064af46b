namespace GrainDb.Engine.Routing;

/// <summary>No live node can be asked for a range, so nothing was sent.</summary>
internal sealed class NoNodeException(string message) : Exception(message);
