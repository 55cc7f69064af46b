using System.Diagnostics;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Storage;

/// <summary>
/// Gives tails to logs that are not open. A tail that its log cannot take is parked in a file of its own, so that the
/// journal and the other ranges go on without that log.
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
            NodeStorageLog.JournalLost(logger, loss, 1);
            SetAside(range, owner.Id);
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

    /// <summary>Keeps a parked tail that no log will take. Only an operator deletes it.</summary>
    public void SetAside(RangeId range, Guid replica)
    {
        if (!files.FileExists(PathOf(range)))
            return;
        var first = $"{PathOf(range)}.aside-{replica:N}";
        var aside = first;
        for (var number = 2; files.FileExists(aside); number++)
            aside = $"{first}-{number}";
        files.Rename(PathOf(range), aside);
        files.SyncDirectory(node);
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
        return (owner.HasForgotten && !place.IsEndOf(last, records))
            || place.TryWrite(files, DirectoryOf(place.Range), records);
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

    private string PathOf(RangeId range) => JournalTail.ParkedPath(node, range);

    private string DirectoryOf(RangeId range) => NodeStorage.DirectoryOf(node, range);
}
