using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Tests;

/// <summary>Damages the files of a closed replica, and tells the judges to expect that.</summary>
internal static class ReplicaDamage
{
    /// <summary>Leaves nothing that an opening could keep: no segment, and no sound checkpoint.</summary>
    public static void BreakLog(NodeProcess node, RangeId range, Guid replica)
    {
        var (disk, directory) = (node.Machine.Disk, node.Storage.DirectoryOf(range));
        foreach (var name in disk.ListFiles(directory))
        {
            if (WalFileNames.TryParseSegment(name, out _))
                disk.Delete(Path.Combine(directory, name));
            else if (WalFileNames.TryParseCheckpoint(name, out _))
                disk.FlipBit(Path.Combine(directory, name), offset: 20, bit: 0);
        }

        node.Machine.HadDamage = true;
        node.Machine.Damaged.Add(replica);
    }
}
