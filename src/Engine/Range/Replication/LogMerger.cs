using System.Diagnostics;
using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// Makes one replica's log equal to a leader's: equal records stay, the first one that differs is cut off with all that
/// follow it, and missing ones are appended.
/// <para>
/// What holds: no committed record is ever truncated. Every member is called under the acceptor's lock
/// (<see cref="ReplicaAcceptor"/>).
/// </para>
/// </summary>
internal sealed class LogMerger(RangeReplica replica, LogApplier applier) : IDisposable
{
    private readonly WriteAheadLog _log = replica.Log;
    private readonly WalBatch _batch = new(); // of the current call
    private (Lsn Prev, Lsn Last)? _refused; // the records that a full disk has refused last

    /// <summary>
    /// Makes the log equal to the sender's from <paramref name="prev"/>, where both agree, to the end of its records.
    /// </summary>
    /// <param name="prev">The record before them.</param>
    /// <param name="committed">The last record that the sender knows to be committed, if it tells.</param>
    /// <returns>The last record that was sent.</returns>
    /// <exception cref="DiskFullException">Nothing was appended; records that differed may be cut off.</exception>
    /// <exception cref="InvalidDataException">The records contradict what is committed here.</exception>
    public Lsn Merge(Lsn prev, ReadOnlyMemory<byte> records, Lsn committed = default)
    {
        Debug.Assert(applier.HoldsLogLock);
        var incoming = LogWindow.EndOf(records, prev);
        if (
            incoming.Last <= _log.LastLsn
            && incoming.Last > prev
            && Matches(incoming.Last, incoming.LastEpoch)
            && !ReplicationFaults.TruncateAlways
        )
            return incoming.Last; // two logs with the same epoch at an LSN are the same up to it
        var (fresh, at) = BehindOwn(records, prev);
        while (!fresh.IsEmpty && at.Next <= _log.LastLsn && Matches(at.Next, WalRecordCodec.EpochOf(fresh.Span)))
        {
            at = at.Next;
            fresh = fresh[LogWindow.SizeOf(fresh)..];
        }

        if (!fresh.IsEmpty || ReplicationFaults.TruncateAlways)
            Truncate(at.Next);
        if (!fresh.IsEmpty)
            Append(fresh, at, committed);
        return incoming.Last;
    }

    /// <summary>Whether the log has this record, or had it.</summary>
    public bool Matches(Lsn lsn, Epoch epoch)
    {
        Debug.Assert(applier.HoldsLogLock);
        // What precedes the log is in a checkpoint: committed, and so equal everywhere.
        return !_log.TryGetEpoch(lsn, out var here) ? lsn <= replica.AppliedLsn : here == epoch;
    }

    /// <inheritdoc/>
    public void Dispose() => _batch.Dispose();

    /// <summary>
    /// Skips records that the log has already: if its last record is among those that were sent, all before it match
    /// too. A leader that did not hear the answer sends the same records again with more after them. Comparing them one
    /// by one would read the log for each, and take longer with every repetition.
    /// </summary>
    /// <returns>
    /// The rest and the LSN that it follows; everything when the last own record is not there, or under another epoch.
    /// </returns>
    private (ReadOnlyMemory<byte> Fresh, Lsn Prev) BehindOwn(ReadOnlyMemory<byte> records, Lsn prev)
    {
        var (last, lastEpoch) = (_log.LastLsn, _log.LastEpoch);
        var (rest, at) = (records, prev);
        while (!rest.IsEmpty && at < last)
        {
            at = at.Next;
            var size = LogWindow.SizeOf(rest);
            if (at == last && WalRecordCodec.EpochOf(rest.Span) != lastEpoch)
                break;
            rest = rest[size..];
            if (at == last)
                return (rest, at);
        }

        return (records, prev);
    }

    private void Truncate(Lsn from)
    {
        if (from > _log.LastLsn)
            return;
        if (from <= applier.CommitLsn)
            throw new InvalidDataException(
                $"range {replica.Range}: a leader's record {from} differs, and {applier.CommitLsn} is committed"
            );
        _log.TruncateSuffix(from);
        lock (replica.Gate)
        {
            replica.Configurations.TruncateSuffix(from);
            applier.Truncate(from);
        }
    }

    private void Append(ReadOnlyMemory<byte> records, Lsn prev, Lsn committed)
    {
        _batch.Clear();
        _batch.AddChecked(records.Span);

        // If refused records come again and are still not committed, the others are no quorum for them.
        // A follower that is behind must take the committed ones before them too.
        var isAwaited =
            _refused is { } before
            && before.Prev == prev
            && (committed <= prev || (committed < before.Last && before.Last == _batch.Last));
        _refused = (prev, _batch.Last);
        _log.Allocate(_batch.RecordBytes, RecordRoom.OfSent(records, isAwaited));
        _refused = null;
        _log.Append(_batch);
        applier.Keep(prev.Next, _batch.Last, records);
        foreach (var (lsn, configuration) in LogWindow.Configurations(records))
        {
            lock (replica.Gate)
                replica.Configurations.Append(lsn, configuration);
        }

        _batch.Clear();
    }
}
