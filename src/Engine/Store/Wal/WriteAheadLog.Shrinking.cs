using System.Diagnostics;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <content>
/// Gives disk space back after the state has shrunk. Otherwise the older checkpoint and the log keep what was removed
/// until two more checkpoints are due, and a quiet replica never writes those.
/// </content>
internal sealed partial class WriteAheadLog
{
    /// <summary>Two checkpoints and the log between them take up to 3.5 times the size of a steady state.</summary>
    private const int BloatFactor = 4;

    /// <summary>
    /// On a full disk this part of a first segment is worth a checkpoint, because many ranges add up.
    /// </summary>
    private const int WorthwhilePart = 16;

    // The largest size of the state since space was last given back. Guarded by the gate.
    private long _largestStateBytes;

    // The state had shrunk before the log was opened, and its space has not returned yet. Guarded by the gate.
    private bool _wasOpenedBloated;

    // The owner wants all older files to go, however small they are. Guarded by the gate.
    private bool _isShrinkAsked;

    // The segments before this record have removed data, and should go. Guarded by the gate.
    private Lsn _wantedFirstLsn;

    /// <summary>The owner tells the size of its state before it removes anything.</summary>
    internal void NoteStateBytes(long stateBytes)
    {
        lock (_gate)
            _largestStateBytes = Math.Max(_largestStateBytes, stateBytes);
    }

    /// <summary>
    /// The checkpoint that the owner is about to begin, and its copy, shall replace all older files. That stays due
    /// until it has happened.
    /// </summary>
    internal void AskToShrink()
    {
        lock (_gate)
            _isShrinkAsked = true;
    }

    /// <summary>The written bytes of the segments that end before a record.</summary>
    internal long BytesBefore(Lsn keepFrom)
    {
        lock (_gate)
            return _segments.Where(segment => segment.LastLsn < keepFrom).Sum(segment => segment.End);
    }

    /// <summary>Whether <see cref="AskToShrink"/> would be worth it on a full disk.</summary>
    /// <param name="checkpointBytes">About the size of the next checkpoint.</param>
    /// <param name="keepFrom">The first record that would be needed after it.</param>
    internal bool HasMuchToGiveBack(long checkpointBytes, Lsn keepFrom)
    {
        var checkpoints = _checkpoints.AllBytes;
        lock (_gate)
        {
            var log = BytesBefore(keepFrom);
            return _appendedBytes > _checkpointedBytes
                && log + Math.Min(0, checkpoints - (2 * checkpointBytes)) > _options.FirstSegmentBytes / WorthwhilePart;
        }
    }

    /// <summary>
    /// Whether a checkpoint would give much space back: more than half of the state is gone, or the segments that an
    /// earlier one had to leave are no longer needed.
    /// </summary>
    /// <param name="stateBytes">The size of the state now.</param>
    /// <param name="keepFrom">The first record that would be needed after that checkpoint.</param>
    internal bool ShouldShrink(long stateBytes, Lsn keepFrom)
    {
        lock (_gate)
            return HasShrunk(stateBytes)
                || (_segments[0].Header.FirstLsn < _wantedFirstLsn && _wantedFirstLsn <= keepFrom);
    }

    /// <summary>
    /// Follows a checkpoint, and deletes the files that are not needed any more. If <see cref="ShouldShrink"/>, a copy
    /// of the checkpoint first takes the place of the older one. May run beside an append.
    /// </summary>
    /// <param name="stateBytes">The size of the state when the checkpoint began.</param>
    /// <param name="keepFrom">The first record that is still needed; at most the one after the checkpoint.</param>
    /// <param name="pace">That of the checkpoint.</param>
    /// <param name="cancellationToken">Checked between the blocks of the copy.</param>
    /// <exception cref="DiskFullException">There is no room for the copy. The checkpoint counts.</exception>
    /// <exception cref="WalBrokenException">The log is broken.</exception>
    internal void Trim(long stateBytes, Lsn keepFrom, CheckpointPace? pace, CancellationToken cancellationToken)
    {
        DeleteLeftovers();
        TruncatePrefix(keepFrom);
        if (!ShouldShrink(stateBytes, keepFrom))
            return;
        bool hasShrunk;
        bool isAsked;
        lock (_gate)
            (hasShrunk, isAsked) = (HasShrunk(stateBytes), _isShrinkAsked);
        CopyCheckpoint(pace, cancellationToken);
        TruncatePrefix(keepFrom);
        var (first, hasEnded) = (Lsn.Zero, true);
        if (hasShrunk)
        {
            hasEnded = TryBeginSmallSegment(isAsked, out first); // after the deletions, because the disk may be full
            TruncatePrefix(keepFrom);
        }

        if (isAsked)
            Turns?.Journal.Empty(); // its void laps still have the old records

        lock (_gate)
        {
            (_largestStateBytes, _wasOpenedBloated, _wantedFirstLsn) = (stateBytes, false, first);
            _isShrinkAsked &= !hasEnded;
        }
    }

    /// <summary>Follows a checkpoint. A copy of it takes the place of the older one.</summary>
    internal void CopyCheckpoint(CheckpointPace? pace, CancellationToken cancellationToken) =>
        _checkpoints.CopyNewest(OriginOfCopy(), manifest: null, pace, cancellationToken);

    /// <summary>Whether an older checkpoint keeps records that the newest one does not need.</summary>
    internal bool KeepsOlderCheckpoint => _checkpoints.Protected < CheckpointLsn;

    /// <summary>
    /// Replaces both checkpoints with the newest one, which must have runs, under another manifest. After a crash the
    /// two may have different manifests, and each is valid.
    /// </summary>
    /// <exception cref="DiskFullException">There is no room for a copy.</exception>
    /// <exception cref="WalBrokenException">The log is broken.</exception>
    internal void ReplaceManifest(byte[] manifest)
    {
        ThrowIfBroken();
        _checkpoints.CopyNewest(OriginOfCopy(), manifest, pace: null, CancellationToken.None);
        CopyCheckpoint(pace: null, CancellationToken.None);
    }

    private CheckpointOrigin OriginOfCopy()
    {
        long mark;
        lock (_gate)
            mark = _checkpointedBytes;
        return new(_checkpoints.Installs, mark);
    }

    private bool HasShrunk(long stateBytes)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        return _wasOpenedBloated
            || _isShrinkAsked
            || _options.IsWorthShrinking(_largestStateBytes, _largestStateBytes - stateBytes);
    }

    /// <summary>
    /// Whether the files are far larger than what a new replica needs of them. Only an opening asks: a small state
    /// that is overwritten all the time looks the same after each checkpoint.
    /// </summary>
    private bool IsBloated() =>
        CheckpointLsn > Lsn.Zero
        && _checkpoints.AllBytes + AllocatedBytes > (BloatFactor * BytesToCopy) + _options.MinShrunkBytes;

    /// <summary>Ends the active segment.</summary>
    /// <param name="endsAny">Whether to end a small one too.</param>
    /// <param name="first">The first record of the segment that is active afterwards.</param>
    /// <returns>False if an append counts on the room of the active segment.</returns>
    private bool TryBeginSmallSegment(bool endsAny, out Lsn first)
    {
        lock (_appender)
        {
            ThrowIfBroken();
            var hasRecords = _lastLsn >= _active.Header.FirstLsn;
            var isDue = _active.Capacity > _options.FirstSegmentBytes || (endsAny && hasRecords);
            try
            {
                if (isDue && !_isRoomPromised)
                {
                    BeginSegment(_options.FirstSegmentBytes, neededBytes: 0, LogRoom.Threshold);
                    _markedClosed = false;
                }
            }
            catch (DiskFullException)
            {
                // The active segment stays, and takes records as before.
            }

            first = _active.Header.FirstLsn;
            return !(isDue && _isRoomPromised);
        }
    }
}
