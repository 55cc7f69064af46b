using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Tests;

/// <summary>Damages the files of a closed replica, and tells the judges to expect that.</summary>
internal static class ReplicaDamage
{
    public static void BreakLog(NodeProcess node, RangeId range, Guid replica)
    {
        var (disk, directory) = (node.Machine.Disk, node.Storage.DirectoryOf(range));
        foreach (var log in disk.ListFiles(directory).Where(name => name.EndsWith(".log", StringComparison.Ordinal)))
            disk.FlipBit(Path.Combine(directory, log), offset: 20, bit: 0);
        node.Machine.HadDamage = true;
        node.Machine.Damaged.Add(replica);
    }
}
