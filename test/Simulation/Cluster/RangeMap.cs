using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Transactions;

namespace GrainDb.Simulation.Cluster;

/// <summary>A range in a view of the catalog.</summary>
/// <param name="Range">The range.</param>
/// <param name="Descriptor">Its descriptor at that moment.</param>
internal readonly record struct MappedRange(SimulatedRange Range, RangeDescriptor Descriptor);

/// <summary>
/// The ranges of the clients' keys as the catalog had them at one moment. Nodes and clients may have an older one.
/// </summary>
/// <param name="version">Grows with every change.</param>
/// <param name="all">The ranges in the order of their keys, without a gap.</param>
/// <param name="unfinished">Ranges that were split off, or are to be, and are not led yet.</param>
internal sealed class RangeMap(int version, IReadOnlyList<MappedRange> all, IReadOnlyCollection<RangeId> unfinished)
    : IKeyspaceRoutes
{
    public int Version => version;

    public IReadOnlyList<MappedRange> All => all;

    public KeyspaceDescriptor Keyspace => DataKeyspace.Descriptor;

    public IReadOnlyList<RangeDescriptor> Ranges { get; } = [.. all.Select(one => one.Descriptor)];

    public RangeDescriptor Find(ReadOnlySpan<byte> routingKey) => At(routingKey).Descriptor;

    /// <summary>The range of a key.</summary>
    public MappedRange At(ReadOnlySpan<byte> key)
    {
        foreach (var one in all)
        {
            if (one.Descriptor.Contains(key))
                return one;
        }

        throw new InvalidOperationException("the ranges leave a gap");
    }

    /// <summary>A range by its id; null when it was not there yet.</summary>
    public MappedRange? Find(RangeId id)
    {
        foreach (var one in all)
        {
            if (one.Descriptor.Id == id)
                return one;
        }

        return null;
    }

    /// <summary>Whether a range is there that has been led.</summary>
    public bool HasBeenLed(RangeId id) => Find(id) is not null && !unfinished.Contains(id);
}
