using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Ranges;

/// <summary>The bounds of a page of a key's history.</summary>
internal static class HistoryPage
{
    /// <summary>
    /// Removes the versions that belong to later pages. As in a scan, the last value of a page may exceed
    /// <see cref="KeyLimits.MaxScanPageBytes"/>. The values are the store's own bytes, so none was copied in vain.
    /// </summary>
    /// <returns>Whether it removed any.</returns>
    public static bool Cut(List<MvccVersion> versions, int limit)
    {
        var (kept, bytes) = (0, 0L);
        while (kept < Math.Min(limit, versions.Count) && bytes < KeyLimits.MaxScanPageBytes)
            bytes += versions[kept++].Value.Length;
        var removed = versions.Count - kept;
        versions.RemoveRange(kept, removed);
        return removed > 0;
    }
}
