using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Mvcc;

/// <summary>Reads versions for a backup.</summary>
internal sealed partial class MvccStore
{
    /// <summary>Few, because skipping the old versions of a key costs a search, and the owner holds its lock.</summary>
    private const int MaxExaminedPerExport = 2048;

    /// <summary>
    /// Adds one page of versions. Together, all pages answer every read from the highest lower bound of any page up to
    /// the snapshot. That also holds if the threshold rises in the middle of a key: the next page then adds at most a
    /// version that a newer one below the threshold hides.
    /// </summary>
    /// <returns>Where the next page begins; null at <paramref name="end"/>.</returns>
    internal ChangeCursor? Export(RangeExport request, byte[]? end, int maxBytes, List<MvccRow> into)
    {
        ThrowIfCollected(request.UpTo);
        var floor = Timestamp.Later(request.After, GcThreshold).Value;
        if (request.ChangesOnly && _newest <= floor)
            return null;
        var position = _tree.Seek(request.Key, request.Version.Value);
        for (var (examined, bytes) = (0, 0); position.Leaf is { } leaf; examined++)
        {
            var entry = position.Entry;
            var key = _slabs.Keys.Memory(entry.KeyPage, entry.KeyOffset, entry.KeyLength);
            if (end is not null && key.Span.SequenceCompareTo(end) >= 0)
                break;
            if (examined == MaxExaminedPerExport || bytes >= maxBytes)
                return new(key.ToArray(), new(entry.Timestamp));
            if (
                entry.Timestamp > floor
                    ? entry.Timestamp <= request.UpTo.Value
                    : !request.ChangesOnly && entry.IsLiveAt(_slabs, floor)
            )
            {
                into.Add(new(key, entry.ToVersion(_slabs)));
                bytes += key.Length + entry.ValueLength;
            }

            position = position.Index + 1 < leaf.Count ? new(leaf, position.Index + 1) : new(leaf.Next, 0);
            if (entry.Timestamp <= floor && IsAt(position, key.Span))
                position = _tree.Seek(key.Span, 0);
        }

        return null;
    }
}
