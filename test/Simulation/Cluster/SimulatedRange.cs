using System.Text;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Checks;
using GrainDb.Simulation.Transactions;

namespace GrainDb.Simulation.Cluster;

/// <summary>
/// One range of the cluster: its place in the key space, who places its leaders, and what must hold of its replicas.
/// </summary>
internal sealed class SimulatedRange
{
    /// <summary>The letter of the first area of keys.</summary>
    public const char FirstLetter = 'k';

    private const long FirstId = 7;

    private Director? _director;

    /// <param name="cluster">The cluster.</param>
    /// <param name="number">Its place among the ranges, in the order in which they appeared, from zero.</param>
    /// <param name="start">Its first key.</param>
    /// <param name="end">The first key behind it, until it is split; null for none.</param>
    public SimulatedRange(SimulatedCluster cluster, int number, byte[] start, byte[]? end)
    {
        Number = number;
        First = Descriptor = new(new RangeId(FirstId + number), DataKeyspace.Name, start, end, Generation: 1, []);
        Checks = new RunningChecks(cluster, this);
    }

    /// <summary>Ranges of the clients' keys, without a gap.</summary>
    public static IEnumerable<SimulatedRange> OfKeys(SimulatedCluster cluster, int count) =>
        Enumerable
            .Range(0, count)
            .Select(number => new SimulatedRange(
                cluster,
                number,
                number == 0 ? [] : Letter(number),
                number == count - 1 ? null : Letter(number + 1)
            ));

    /// <summary>Place among the ranges, in the order in which they appeared, from zero.</summary>
    public int Number { get; }

    /// <summary>The letter with which its keys began at first, or one that is no key's.</summary>
    public string Name => $"{(char)(FirstLetter + Number)}";

    /// <summary>As the catalog has it now.</summary>
    public RangeDescriptor Descriptor { get; private set; }

    /// <summary>As it was before it was ever split.</summary>
    public RangeDescriptor First { get; }

    public RunningChecks Checks { get; }

    public Director Director => _director ?? throw new InvalidOperationException("the cluster is not ready yet");

    public KeyspacePartitioning Partitioning => DataKeyspace.Descriptor.Partitioning;

    public void Start(Director director) => _director = director;

    /// <summary>The range ends earlier from now on.</summary>
    public void EndAt(byte[] key, long generation) =>
        Descriptor = Descriptor with { End = key, Generation = generation };

    private static byte[] Letter(int number) => Encoding.UTF8.GetBytes([(char)(FirstLetter + number)]);
}
