using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Adversaries;
using GrainDb.Simulation.Checks;

namespace GrainDb.Simulation.Cluster;

/// <summary>One range of the clients' keys, with its adversary and its checks.</summary>
internal sealed class SimulatedRange
{
    private readonly SimulatedCluster _cluster;

    /// <param name="cluster">The cluster.</param>
    /// <param name="number">Its place among the ranges, in the order in which they appeared, from zero.</param>
    /// <param name="first">Its row when it appeared.</param>
    public SimulatedRange(SimulatedCluster cluster, int number, RangeDescriptor first)
    {
        (_cluster, Name, First) = (cluster, LetterOf(number), first);
        (Checks, Director) = (new(cluster, this), new(cluster, this));
    }

    public RangeId Id => First.Id;

    /// <summary>The letter with which its keys began at first, or one that is no key's.</summary>
    public char Name { get; }

    /// <summary>As the catalog has it now.</summary>
    public RangeDescriptor Descriptor => _cluster.Catalog.FindRange(Id)!;

    /// <summary>As it was before it was ever split.</summary>
    public RangeDescriptor First { get; }

    /// <summary>Whether each region has a voter or a reader of it.</summary>
    public bool IsInAllRegions =>
        !_cluster
            .Profile.Regions.Except(
                Descriptor
                    .Replicas.Concat(Descriptor.Readers ?? [])
                    .Select(replica => _cluster.MachineOf(replica.Node).Region)
            )
            .Any();

    public RunningChecks Checks { get; }

    public Director Director { get; }

    public static char LetterOf(int number) => (char)('k' + number);
}
