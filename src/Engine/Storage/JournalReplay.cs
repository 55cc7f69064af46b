using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Storage;

/// <summary>
/// Moves what a crash has left in the journal to the logs, before any of them is opened. It can be repeated after a
/// crash at any point, because the journal is emptied last.
/// </summary>
internal sealed class JournalReplay(
    IWalFileSystem files,
    string path,
    Func<RangeId, string> directoryOf,
    ReplicaManifest manifest,
    ILogger logger
)
{
    /// <exception cref="IOException">A file cannot be read or written. Nothing is lost.</exception>
    public void Run()
    {
        try
        {
            if (manifest.HasJournal)
                Replay();
        }
        catch (IOException exception)
        {
            throw new IOException(
                $"the journal cannot be replayed: {exception.Message}. "
                    + "Make room or check the disk, and keep all files of this node",
                exception
            );
        }
    }

    private void Replay()
    {
        List<JournalTail> tails;
        try
        {
            tails = JournalReader.ReadTails(files, path);
        }
        catch (WalCorruptionException damage)
        {
            GiveUp(damage);
            return;
        }

        foreach (var tail in tails.Where(tail => manifest.Find(tail.Place.Range)?.Id == tail.Place.Replica))
        {
            using var records = tail.ToBatch();
            if (!tail.Place.TryWrite(files, directoryOf(tail.Place.Range), records))
            {
                NodeStorageLog.JournalLost(logger, $"the log of range {tail.Place.Range} lacks its last segment", 1);
                Distrust([tail.Place.Range]);
            }
        }

        Journal.EmptyFile(files, path);
    }

    /// <summary>Nobody knows which logs had a tail. Only one that was closed certainly had none.</summary>
    private void GiveUp(WalCorruptionException damage)
    {
        var open = manifest
            .Replicas.Where(each => each.Value.IsOpened)
            .Select(each => new RangeId(each.Key))
            .Where(range => range != RangeId.Meta && MayLackTail(range))
            .ToList();
        NodeStorageLog.JournalLost(logger, damage.Message, open.Count);
        Distrust(open);
        if (files.FileExists(path))
            files.Rename(path, $"{path}.damaged");
        manifest.SetJournal(exists: false);
    }

    private bool MayLackTail(RangeId range)
    {
        var replica = directoryOf(range);
        try
        {
            return !files.DirectoryExists(replica)
                || LogRecovery.SegmentNames(files.ListFiles(replica)) is not [.., var last]
                || new SegmentFiles(files, replica, WalOptions.Default).Read(last, SegmentScan.Run)
                    is not { Closed: true, TailBytes: 0 };
        }
        catch (WalCorruptionException)
        {
            return true;
        }
    }

    /// <summary>
    /// These replicas may have forgotten records. A strong one gives up its vote, and an eventual one its dots.
    /// </summary>
    private void Distrust(List<RangeId> ranges)
    {
        var byFamily = ranges.ToLookup(range => manifest.Find(range)!.IsEventual);
        foreach (var range in byFamily[false].Where(range => files.DirectoryExists(directoryOf(range))))
            ReplicaFiles.GiveVoteUp(files, directoryOf(range), range, manifest.Find(range)!.Id);
        manifest.SetForgotten(byFamily[true], hasForgotten: true);
    }
}
