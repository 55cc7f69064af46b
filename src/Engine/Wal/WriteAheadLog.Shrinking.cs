using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <content>
/// Gives disk space back after the state has shrunk. Otherwise the older checkpoint and the log keep what was removed
/// until two more checkpoints are due, and a quiet replica never writes those.
/// </content>
public sealed partial class WriteAheadLog
{
    /// <summary>Two checkpoints and the log between them take up to 3.5 times the size of a steady state.</summary>
    private const int BloatFactor = 4;

    // The largest size of the state since space was last given back. Guarded by the gate.
    private long _largestStateBytes;

    // The state had shrunk before the log was opened, and its space has not returned yet. Guarded by the gate.
    private bool _wasOpenedBloated;

    // The segments before this record have removed data, and should go. Guarded by the gate.
    private Lsn _wantedFirstLsn;

    /// <summary>The owner tells the size of its state before it removes anything.</summary>
    internal void NoteStateBytes(long stateBytes)
    {
        lock (_gate)
            _largestStateBytes = Math.Max(_largestStateBytes, stateBytes);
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
        TruncatePrefix(keepFrom);
        if (!ShouldShrink(stateBytes, keepFrom))
            return;
        bool hasShrunk;
        lock (_gate)
            hasShrunk = HasShrunk(stateBytes);
        CopyCheckpoint(pace, cancellationToken);
        TruncatePrefix(keepFrom);
        var first = Lsn.Zero;
        if (hasShrunk)
        {
            first = BeginSmallSegment(); // after the deletions, because the disk may be full
            TruncatePrefix(keepFrom);
        }

        lock (_gate)
            (_largestStateBytes, _wasOpenedBloated, _wantedFirstLsn) = (stateBytes, false, first);
    }

    /// <summary>Follows a checkpoint. A copy of it takes the place of the older one.</summary>
    internal void CopyCheckpoint(CheckpointPace? pace, CancellationToken cancellationToken)
    {
        long mark;
        lock (_gate)
            mark = _checkpointedBytes;
        _checkpoints.CopyNewest(new(_checkpoints.Installs, mark), pace, cancellationToken);
    }

    private bool HasShrunk(long stateBytes) =>
        _wasOpenedBloated || _options.IsWorthShrinking(_largestStateBytes, _largestStateBytes - stateBytes);

    /// <summary>
    /// Whether the files are far larger than what a new replica needs of them. Only an opening asks: a small state
    /// that is overwritten all the time looks the same after each checkpoint.
    /// </summary>
    private bool IsBloated() =>
        CheckpointLsn > Lsn.Zero
        && _checkpoints.AllBytes + AllocatedBytes > (BloatFactor * BytesToCopy) + _options.MinShrunkBytes;

    /// <summary>Ends the active segment, unless it is small or an append counts on its room.</summary>
    /// <returns>The first record of the segment that is active afterwards.</returns>
    private Lsn BeginSmallSegment()
    {
        lock (_appender)
        {
            ThrowIfBroken();
            try
            {
                if (_active.Capacity > _options.FirstSegmentBytes && !_isRoomPromised)
                {
                    BeginSegment(_options.FirstSegmentBytes, neededBytes: 0, fromReserve: false);
                    _markedClosed = false;
                }
            }
            catch (DiskFullException)
            {
                // The active segment stays, and takes records as before.
            }

            return _active.Header.FirstLsn;
        }
    }
}
