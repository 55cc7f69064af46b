using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Catalog;

/// <summary>The descriptor of the range that holds the catalog.</summary>
internal static class CatalogRange
{
    /// <summary>A placeholder while the location is unknown: the bootstrap nodes, with empty replica ids.</summary>
    public static RangeDescriptor Unformed(IEnumerable<string> bootstrapNodes) =>
        Formed([.. bootstrapNodes.Select(node => new ReplicaDescriptor(node, Guid.Empty))]);

    public static RangeDescriptor Formed(ReplicaDescriptor[] replicas) =>
        new(RangeId.Meta, SystemKeyspaces.Meta, [], null, Generation: 1, replicas);

    /// <summary>Whether the ids of the replicas are known.</summary>
    public static bool IsFormed(RangeDescriptor metaRange) =>
        Array.TrueForAll(metaRange.Replicas, replica => replica.Id != Guid.Empty);
}
