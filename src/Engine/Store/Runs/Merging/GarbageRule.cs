using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>Decides which versions of one merge are garbage, by what the other layers have of their keys.</summary>
/// <param name="others">The layers that the merge does not replace. The caller holds their files.</param>
/// <param name="oldestInTable">The active table has no older version.</param>
/// <param name="threshold">Nobody reads below it.</param>
internal sealed class GarbageRule(Layers others, Timestamp oldestInTable, Timestamp threshold)
{
    private readonly RunCursor[] _cursors = Array.ConvertAll(others.Runs, run => new RunCursor(
        others.Directory,
        run,
        ReadMode.PastCache
    ));

    private bool _isUnreadable;

    public Timestamp Threshold => threshold;

    /// <summary>Blocks. It is quickest for ascending keys.</summary>
    /// <param name="version">One above the threshold, or the merge's newest one up to it.</param>
    public VersionFate Judge(ReadOnlySpan<byte> key, in MvccVersion version)
    {
        if (version.Timestamp > threshold)
            return VersionFate.Stays;
        if (IsElsewhere(key, after: version.Timestamp, upTo: threshold))
            return VersionFate.Goes;
        if (version.IsLiveAt(threshold))
            return VersionFate.Stays;
        var mayHide =
            version.Timestamp >= oldestInTable
            || IsElsewhere(key, after: Timestamp.Zero, upTo: version.Timestamp.Previous)
            || _isUnreadable;
        return !mayHide || RunFaults.EarlyTombstoneDrop ? VersionFate.Goes
            : version.IsTombstone ? VersionFate.Stays
            : VersionFate.BecomesTombstone;
    }

    /// <summary>Whether another layer is seen to have a version of a key in a time interval.</summary>
    private bool IsElsewhere(ReadOnlySpan<byte> key, Timestamp after, Timestamp upTo)
    {
        _isUnreadable = false;
        foreach (var table in others.Frozen)
        {
            if (table.Newest > after && table.Oldest <= upTo && table.FindUpTo(key, upTo).Timestamp > after)
                return true;
        }

        for (var index = 0; index < _cursors.Length; index++)
        {
            var (cursor, summary) = (_cursors[index], others.Runs[index].Summary);
            try
            {
                if (summary.Newest <= after || summary.Oldest > upTo || !cursor.MayHave(key))
                    continue;
                cursor.Seek(key, upTo);
                if (cursor.IsAt(key) && cursor.Timestamp > after)
                    return true;
            }
            catch (WalCorruptionException)
            {
                _isUnreadable = true; // damage in another run must not stop a flush
            }
        }

        return false;
    }
}
