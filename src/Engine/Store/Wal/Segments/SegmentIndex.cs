using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>
/// Positions of some frames in a segment, one every <see cref="SpacingBytes"/>, so that a reader need not begin at the
/// segment's start. Not thread-safe; the log guards it.
/// </summary>
internal sealed class SegmentIndex
{
    public const int SpacingBytes = 128 << 10;

    private readonly List<(Lsn First, long Offset)> _entries = [];

    public void Add(Lsn firstLsn, long offset)
    {
        if (_entries.Count == 0 || offset - _entries[^1].Offset >= SpacingBytes)
            _entries.Add((firstLsn, offset));
    }

    /// <summary>Returns the offset of a frame at or before the one with <paramref name="lsn"/>.</summary>
    public long OffsetAtOrBefore(Lsn lsn)
    {
        var (low, high) = (0, _entries.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (_entries[middle].First <= lsn)
                low = middle + 1;
            else
                high = middle;
        }

        return low == 0 ? SegmentHeader.Bytes : _entries[low - 1].Offset;
    }
}
