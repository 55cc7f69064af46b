using System.Diagnostics.Metrics;

namespace GrainDb.Engine.Metrics;

/// <summary>The meter for metrics that all nodes of a process share.</summary>
internal static class ProcessMeter
{
    public static readonly Meter Meter = new("GrainDb");

    /// <summary>A meter for the metrics of one node, which must be disposed when that stops.</summary>
    public static LivingGauges OfNode(string node) => new(node);
}
