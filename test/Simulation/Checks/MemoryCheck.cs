using GrainDb.Engine.Memory;
using GrainDb.Engine.Mvcc;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Checks;

/// <summary>At rest, a node's guard must count what its open replicas hold, and nothing else.</summary>
internal static class MemoryCheck
{
    /// <summary>A replica that has applied nothing has not counted this yet.</summary>
    private static readonly long EmptyStoreBytes = new MvccStore().AllocatedBytes;

    public static IEnumerable<string> Judge(NodeProcess node)
    {
        var open = node.Replicas.Open.Select(slot => slot.Replica!).ToList();
        var counted = open.Sum(replica => ((ILoggedReplica)replica).AllocatedBytes);
        var versions = open.Sum(replica => replica.GetFigures().AllocatedBytes);
        var atGuard = node.Node.Replicas.Memory.BytesOf(MemoryPart.Ranges);
        if (atGuard != counted || counted < versions - (open.Count * EmptyStoreBytes))
            yield return $"memory: {node.Name} counts {atGuard} bytes, its replicas {counted}, "
                + $"their versions {versions}";
    }
}
