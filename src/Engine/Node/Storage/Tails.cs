using System.Collections.Concurrent;
using System.Diagnostics;
using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Storage;

/// <summary>
/// Replays journal records (a tail) into the logs of closed replicas. A tail that its log cannot take is parked in a
/// file of its own, so that the journal and the other ranges go on without that log.
/// <para>
/// What holds: a tail goes only when it is durable in its segment, or the manifest has retired its replica or noted its
/// loss. A parked file counts just while the manifest says so, and its log does not open meanwhile.
/// </para>
/// Thread-safe, with one caller at a time for each replica.
/// </summary>
internal sealed class Tails(
    IWalFileSystem files,
    string node,
    ReplicaManifest manifest,
    Lock manifestLock,
    ILogger logger
)
{
    private readonly ConcurrentDictionary<RangeId, string> _lastDamage = new();

    /// <summary>The last damage to a range's log or parked tail since the start. It may be repaired by now.</summary>
    public string? FindLastDamage(RangeId range) => _lastDamage.GetValueOrDefault(range);

    /// <summary>Durably writes a tail of the journal to its log, or parks it.</summary>
    /// <exception cref="IOException">Neither is possible.</exception>
    public void Replay(JournalTail tail)
    {
        try
        {
            // A parked tail has all acknowledged records, and a damaged journal may have fewer.
            if (FindOwner(tail) is not { HasParkedTail: false } owner || TryPlace(tail, owner))
                return;
        }
        catch (IOException)
        {
            // Opening the replica meets the error again, and reports it.
        }

        Park(tail);
    }

    /// <exception cref="IOException">The tail may not be durable.</exception>
    public void Park(JournalTail tail)
    {
        var range = tail.Place.Range;
        lock (manifestLock)
        {
            if (FindOwner(tail) is null)
                return;
            DurableFile.Replace(files, PathOf(range), tail.EncodeParked());
            manifest.Change([range], entry => entry with { HasParkedTail = true });
        }

        NodeStorageLog.TailParked(logger, range, PathOf(range));
    }

    /// <summary>Gives a log its parked tail, if it has one. This must precede each opening.</summary>
    /// <exception cref="IOException">The tail stays parked.</exception>
    /// <exception cref="WalCorruptionException">The same, because the log lacks a segment or is damaged.</exception>
    public void Unpark(RangeId range, WalOptions options)
    {
        ReplicaManifest.Entry? owner;
        lock (manifestLock)
            owner = manifest.Find(range);

        // After a failed write, the manifest's file may name a tail that its memory does not.
        if (owner is null || (!owner.HasParkedTail && !files.FileExists(PathOf(range))))
            return;
        var loss = owner.HasParkedTail ? PlaceParked(range, owner, options) : null;
        if (loss is not null)
        {
            _lastDamage[range] = loss;
            NodeStorageLog.JournalLost(logger, loss, 1);
            KeepCopy(range, owner.Id);
        }

        lock (manifestLock)
        {
            manifest.Change([range], entry =>
                entry with
                {
                    HasParkedTail = false,
                    HasForgotten = entry.HasForgotten || loss is not null,
                }
            );
            Delete(range);
        }
    }

    /// <summary>
    /// Gives a parked tail that no log will take a second name, under which only an operator deletes it. It keeps its
    /// first name while the manifest lists it, because its log may still open if the manifest cannot be changed.
    /// </summary>
    public void KeepCopy(RangeId range, Guid replica)
    {
        if (!files.FileExists(PathOf(range)))
            return;
        var first = AsidePathOf(range, replica);
        var aside = first;
        for (var number = 2; files.FileExists(aside) && !IsKnownCopy(aside, PathOf(range)); number++)
            aside = $"{first}-{number}";
        if (!files.FileExists(aside))
            files.Link(PathOf(range), aside);
        files.SyncDirectory(node);
    }

    /// <summary>Notes that an eventual replica has lost its last records, and lets its log open.</summary>
    /// <exception cref="IOException">The call may be repeated.</exception>
    public void AcceptLoss(RangeId range, Guid replica, ShortLogException loss) =>
        ShortLog.Accept(files, replica, loss, AsidePathOf(range, replica), () => NoteLoss(range, loss));

    /// <summary>
    /// Lets a log whose opening has found damage open with what remains. That includes a parked tail which follows
    /// without a gap. A strong replica loses its vote, and an eventual one gets a new actor. The journal must have no
    /// tail of the replica.
    /// </summary>
    /// <returns>False if nothing remains, or the promise is lost too. Nothing was changed.</returns>
    /// <exception cref="IOException">The call may be repeated.</exception>
    /// <exception cref="UnknownFormatException">A newer program has written a file. Nothing was changed.</exception>
    public bool TrySalvage(RangeId range, ReplicaManifest.Entry entry, string directory, WalCorruptionException damage)
    {
        if (damage is UnknownFormatException or { LacksAllFiles: true })
            return false;

        using var tail = ReadParked(range, entry);
        var remains = new LogRemains(files, directory, range, entry.Id, tail.Bytes);
        if (!remains.IsUsable || !(entry.IsEventual || ReplicaFiles.HasSoundPromise(remains)))
            return false;
        if (tail.Last > remains.LastLsn)
            KeepCopy(range, entry.Id);
        if (!StorageFaults.SalvageWithVote)
        {
            // The note also keeps the parked tail from being written over the new segments.
            NoteLoss(range, damage);
            if (!entry.IsEventual)
                ReplicaFiles.GiveVoteUp(files, directory, range, entry.Id);
        }

        new LogSalvage(remains).Run();
        return true;
    }

    /// <summary>The last record that <see cref="TrySalvage"/> would keep; zero for none. It only reads.</summary>
    public Lsn FindRemains(RangeId range, ReplicaManifest.Entry entry)
    {
        using var tail = ReadParked(range, entry);
        var remains = new LogRemains(files, DirectoryOf(range), range, entry.Id, tail.Bytes);
        return remains.IsUsable ? remains.LastLsn : Lsn.Zero;
    }

    /// <summary>Deletes a tail that no replica needs.</summary>
    public void Delete(RangeId range)
    {
        Debug.Assert(manifestLock.IsHeldByCurrentThread);
        string[] paths = [PathOf(range), PathOf(range) + WalFileNames.TemporarySuffix];
        foreach (var path in paths.Where(files.FileExists))
        {
            files.Delete(path);
            files.SyncDirectory(node);
        }
    }

    /// <summary>Whether a log ends with a close mark. Only then it certainly had no tail.</summary>
    public bool IsClosed(RangeId range)
    {
        try
        {
            return ScanLast(range) is { Closed: true, TailBytes: 0 };
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Whether a log ends before what its slot claims. It only reads, so the opening decides.</summary>
    public bool LooksShort(RangeId range, Guid replica, bool skipsClosed)
    {
        try
        {
            var directory = DirectoryOf(range);
            var claim = LogEnd.Decode(EndSlot.ReadBytes(files, LogEnd.PathIn(directory)), replica);
            if (claim.Last.Value == 0 || (skipsClosed && claim.IsClosed))
                return false;
            if (files.FileExists(SnapshotSwitch.CheckpointIn(directory)))
                return false; // the slot may already be that of the snapshot, which the opening installs
            return ScanLast(range) is not { } last || claim.FindLoss(directory, last) is not null;
        }
        catch (IOException)
        {
            return false; // whoever needs the replica meets the error again, and reports it
        }
    }

    /// <summary>The opening has read a parked tail before, and has given up one that is damaged.</summary>
    private WalBatch ReadParked(RangeId range, ReplicaManifest.Entry entry) =>
        entry.HasParkedTail ? JournalTail.ReadParked(files, PathOf(range)).ToBatch() : new();

    private void NoteLoss(RangeId range, WalCorruptionException damage)
    {
        lock (manifestLock)
            manifest.Change([range], entry => entry with { HasForgotten = true });
        _lastDamage[range] = damage.Message;
        NodeStorageLog.LogDamaged(logger, range, damage.Message);
    }

    /// <returns>Why the replica must do without its tail; null if its log has it now.</returns>
    private string? PlaceParked(RangeId range, ReplicaManifest.Entry owner, WalOptions options)
    {
        JournalTail tail;
        try
        {
            tail = JournalTail.ReadParked(files, PathOf(range));
        }
        catch (WalCorruptionException damage)
        {
            return damage.Message;
        }

        if (TryPlace(tail, owner))
            return null;
        if (files.ListFiles(DirectoryOf(range)) is [])
            throw new FileNotFoundException($"{DirectoryOf(range)} has no files");

        // A log that opens all the same is an older copy, or was discarded. Any other may get its files back.
        options = options with { NeedsDirectory = true };
        WriteAheadLog.OpenInTurns(options, files, DirectoryOf(range), range, owner.Id, turns: null).Dispose();
        return $"the log of range {range} ends before its parked tail";
    }

    /// <returns>False if the log ends before the tail's place, as an older copy from an operator does.</returns>
    private bool TryPlace(JournalTail tail, ReplicaManifest.Entry owner)
    {
        var place = tail.Place;
        if (ScanLast(place.Range) is not { } last || (last.Header.FirstLsn == place.Segment && last.End < place.Offset))
            return false;
        using var records = tail.ToBatch();

        // A damaged journal may have lost the mark that made this tail void. So the tail must overwrite nothing.
        if (owner.HasForgotten && !place.IsEndOf(last, records))
            return true;
        if (!place.TryWrite(files, DirectoryOf(place.Range), records))
            return false;

        // The segment is about to have the only copy, and an idle replica may not be opened for a long time.
        if (last.Header.FirstLsn == place.Segment)
            LogEnd.RaiseOffline(files, DirectoryOf(place.Range), place.Replica, records.Last, manifest.IsRaised);
        return true;
    }

    /// <returns>Null if the log has no readable last segment.</returns>
    private SegmentScan? ScanLast(RangeId range)
    {
        try
        {
            return LogRecovery.SegmentNames(files.ListFiles(DirectoryOf(range))) is [.., var last]
                ? new SegmentFiles(files, DirectoryOf(range), WalOptions.Default).Read(last, SegmentScan.Run)
                : null;
        }
        catch (WalCorruptionException)
        {
            return null;
        }
    }

    /// <returns>Null if the manifest has retired the tail's replica, or its whole range.</returns>
    private ReplicaManifest.Entry? FindOwner(JournalTail tail)
    {
        var (range, replica, _, _) = tail.Place;
        lock (manifestLock)
            return manifest.Find(range) is { IsOpened: true } entry && !manifest.IsRemoved(range, replica)
                ? entry
                : null;
    }

    /// <summary>A file that cannot be read is kept again, so that its replica can still be replaced.</summary>
    private bool IsKnownCopy(string copy, string original)
    {
        try
        {
            return DurableFile.ReadAll(files, copy).SequenceEqual(DurableFile.ReadAll(files, original));
        }
        catch (IOException)
        {
            return false;
        }
    }

    private string AsidePathOf(RangeId range, Guid replica) => $"{PathOf(range)}.aside-{replica:N}";

    private string PathOf(RangeId range) => JournalTail.ParkedPath(node, range);

    private string DirectoryOf(RangeId range) => NodeStorage.DirectoryOf(node, range);
}
