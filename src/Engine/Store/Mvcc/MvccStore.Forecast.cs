using System.Numerics;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>Tells when the collection will have work, if nothing is written any more.</summary>
internal sealed partial class MvccStore
{
    /// <summary>
    /// Returns a GC threshold that frees enough of <see cref="PayloadBytes"/>; null if none does. It is at most twice
    /// as far after the newest version as the lowest such threshold. Walks over the whole index.
    /// </summary>
    internal Timestamp? FindThresholdThatFrees(Func<long, bool> isEnough)
    {
        if (!_counters.MayHoldGarbage || !isEnough(PayloadBytes))
            return null;

        // Versions by the magnitude of the time from the newest version until they are garbage.
        var groups = new (long Bytes, ulong Latest)[sizeof(ulong) * 8];
        var newer = 0UL;
        for (var leaf = _tree.First; leaf is not null; leaf = leaf.Next)
        {
            for (var index = 0; index < leaf.Count; index++)
            {
                ref var entry = ref leaf.Entries[index];
                var continues = index > 0 ? leaf.ContinuesKey(_slabs, index) : leaf.ContinuesKeyOfPrevious(_slabs);
                var garbageAt =
                    continues ? newer
                    : entry.IsTombstone ? entry.Timestamp
                    : entry.ExpiresAt(_slabs);
                newer = entry.Timestamp;
                if (garbageAt == 0)
                    continue;
                ref var group = ref groups[BitOperations.Log2(Math.Max(garbageAt, _newest) - _newest)];
                group.Bytes += entry.ValueLength + (continues ? 0 : entry.KeyLength);
                group.Latest = Math.Max(group.Latest, garbageAt);
            }
        }

        var freed = 0L;
        foreach (var (bytes, latest) in groups)
        {
            freed += bytes;
            if (isEnough(freed))
                return new Timestamp(latest);
        }

        return null;
    }
}
