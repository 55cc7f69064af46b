using System.Diagnostics;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <content>Replacing the whole log, by another replica's snapshot or by an empty log.</content>
internal sealed partial class WriteAheadLog
{
    private int _installing;

    /// <summary>
    /// Begins to write another replica's checkpoint, which will replace this log and all its checkpoints. The log may
    /// end before the checkpoint, or have conflicting records. Until <see cref="SnapshotInstall.Commit"/> it continues
    /// unchanged. Only one installation at a time.
    /// </summary>
    /// <param name="lsn">The state contains every record up to and including this one. Not zero.</param>
    /// <param name="epoch">The epoch of that record.</param>
    /// <param name="timestamp">No record up to <paramref name="lsn"/> has a larger timestamp.</param>
    /// <param name="meta">The owner's description of the state, at most 16 MiB.</param>
    /// <param name="hasRuns">Whether the checkpoint names runs.</param>
    /// <exception cref="ArgumentException">The LSN is zero, or the meta is too long.</exception>
    /// <exception cref="InvalidOperationException">Another snapshot is being installed; dispose it first.</exception>
    /// <exception cref="DiskFullException">The disk is full. The log continues.</exception>
    /// <exception cref="WalBrokenException">The log is broken.</exception>
    internal SnapshotInstall BeginInstall(
        Lsn lsn,
        Epoch epoch,
        Timestamp timestamp,
        ReadOnlyMemory<byte> meta,
        bool hasRuns = false
    )
    {
        ThrowIfBroken();
        if (lsn == Lsn.Zero)
            throw new ArgumentException("a snapshot needs an LSN above zero", nameof(lsn));
        var header = _checkpoints.Header(lsn, epoch, timestamp, meta.Span) with { HasRuns = hasRuns };
        if (Interlocked.Exchange(ref _installing, 1) != 0)
            throw new InvalidOperationException("another snapshot is being installed; dispose it first");
        try
        {
            Leftovers.Reclaim(SnapshotSwitch.CheckpointIn(Directory) + WalFileNames.TemporarySuffix);
            return new(this, _files.FileSystem, header, timestamp);
        }
        catch (Exception exception)
        {
            throw InstallFailed(exception);
        }
    }

    /// <summary>
    /// Puts a damaged log and its checkpoints aside, so that <see cref="Open"/> creates an empty log of the same
    /// replica, which the other replicas restore. Hard states stay, so the replica keeps its promised epoch. But it
    /// loses acknowledged records. So the owner must first durably record in the hard state that the replica is
    /// recovering and has no vote. The log must not be open. A crash leaves the damaged log or an empty one, and
    /// <see cref="Open"/> completes an interrupted discard.
    /// </summary>
    /// <param name="directory">The replica's own directory.</param>
    /// <param name="incarnation">The replica's incarnation.</param>
    /// <exception cref="WalCorruptionException">
    /// The hard state is missing or damaged too, so the replica cannot be restored under its id. Nothing was removed.
    /// </exception>
    /// <exception cref="DiskFullException">There is no space for the intent. Nothing was removed.</exception>
    /// <exception cref="WalIOException">A system call failed. The call may be repeated.</exception>
    public static void DiscardDamaged(IWalFileSystem fs, string directory, RangeId range, Guid incarnation)
    {
        if (HardStateFile.Open(fs, directory, range, incarnation).Read() is null)
            throw new WalCorruptionException(
                directory,
                0,
                "the hard state is missing, so the replica's promised epoch is unknown"
            );
        LogDiscard.Run(fs, directory, range, incarnation);
    }

    /// <summary>Whether <see cref="DiscardDamaged"/> has put files aside.</summary>
    internal bool HasAside => LogDiscard.HasAside(_files.FileSystem, Directory);

    /// <summary>Deletes the files that <see cref="DiscardDamaged"/> put aside. Idempotent.</summary>
    /// <exception cref="WalIOException">A system call failed. The call may be repeated.</exception>
    internal void DropAside()
    {
        if (HasAside)
            LogDiscard.DropAside(_files);
    }

    /// <summary>Replaces the log with a completely written snapshot.</summary>
    internal void CommitInstall(SnapshotInstall install)
    {
        using var only = EnterAppender();
        ThrowIfBroken();
        LeaveJournal();
        var header = install.Header;
        Segment segment;
        try
        {
            install.File.Finish();
            install.Close();
            segment = SnapshotSwitch.CreateSegment(_files, header, install.Timestamp, _options.FirstSegmentBytes);
        }
        catch (Exception exception)
        {
            install.Close();
            throw InstallFailed(exception);
        }

        lock (_removing)
        {
            try
            {
                SnapshotSwitch.Decide(_files);
                Interlocked.Increment(ref _replacements); // running readers stop here
                _file.Dispose();
                SnapshotSwitch.Complete(_files, _end, header.Lsn);
                _file = _files.FileSystem.Open(segment.Path);
            }
            catch (Exception exception)
            {
                // After a restart the log is the old one or the snapshot.
                throw Break("installing a snapshot failed", exception);
            }

            _active = segment;
            _markedClosed = false;
            _checkpoints.Installed(header.Lsn, install.File.Bytes);
            lock (_gate)
            {
                Debug.Assert(_tail.IsEmpty, "the log has left the journal");
                _segments.Clear();
                _segments.Add(segment);
                (_lastLsn, _lastEpoch, _lastTimestamp) = (header.Lsn, header.Epoch, install.Timestamp);
                _appendedBytes = _checkpointedBytes = segment.End;
                (_onReserve, _activeIsOfReserve, _status, _statusReason) = (false, false, WalStatus.Healthy, "");
                Interlocked.Increment(ref _replacements);
            }
        }

        Volatile.Write(ref _installing, 0);
    }

    internal void AbandonInstall()
    {
        CleanUp(() => SnapshotSwitch.RemoveUndecided(_files));
        Volatile.Write(ref _installing, 0);
    }

    /// <summary>
    /// Deletes unfinished files. A failure must not keep the caller from closing the replica, so it only breaks the
    /// log. The next opening deletes them.
    /// </summary>
    internal void CleanUp(Action delete)
    {
        try
        {
            delete();
        }
        catch (IOException exception)
        {
            Break("deleting an unfinished file failed", exception);
        }
    }

    /// <summary>Handles a failure before the decision, and returns the exception to throw.</summary>
    internal Exception InstallFailed(Exception exception)
    {
        if (exception is not DiskFullException)
            return Break("writing a snapshot failed", exception);
        AbandonInstall();
        return exception;
    }
}
