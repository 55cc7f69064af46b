namespace GrainDb.Engine.Jobs.Colocation;

/// <summary>The processors on which a node runs.</summary>
/// <param name="Machine">Equal for the nodes of a region that share them.</param>
/// <param name="Count">How many the process may use.</param>
/// <param name="UsedTime">Returns the processor time that the process has used so far.</param>
internal sealed record HostProcessors(string Machine, int Count, Func<TimeSpan> UsedTime);
