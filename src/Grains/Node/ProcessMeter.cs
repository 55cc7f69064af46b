using System.Diagnostics.Metrics;

namespace GrainDb.Grains.Node;

/// <summary>
/// The meter for metrics that all nodes of a process share. Metrics of one node use <see cref="NodeMeter"/>.
/// </summary>
internal static class ProcessMeter
{
    public static readonly Meter Meter = new("GrainDb");
}
