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
    string node,
    ReplicaManifest manifest,
    Tails tails,
    ILogger logger
)
{
    private readonly string _path = Path.Combine(node, Journal.FileName);

    /// <exception cref="IOException">A file of the node cannot be read or written. Nothing is lost.</exception>
    public void Run()
    {
        try
        {
            if (manifest.HasJournal || files.FileExists(_path))
                Replay();
        }
        catch (IOException exception)
        {
            throw new IOException(
                $"the journal cannot be replayed: {exception.Message}. "
                    + "Free up space or check the disk, and keep all files of this node. "
                    + $"Only {Journal.FileName}{JournalEnd.Suffix} may be deleted, if it cannot be read",
                exception
            );
        }
    }

    private void Replay()
    {
        var (found, damage) = JournalReader.Read(files, _path);
        if (damage is null)
        {
            found.ForEach(tails.Replay);
            Journal.EmptyFile(files, _path);
            return;
        }

        // Nobody knows which logs had a tail. One that was closed had none, and a parked tail is whole.
        var open = manifest
            .Replicas.Where(each => each.Value is { IsOpened: true, HasParkedTail: false })
            .Select(each => new RangeId(each.Key))
            .Where(range => range != RangeId.Meta && !tails.IsClosed(range))
            .ToHashSet();
        NodeStorageLog.JournalLost(logger, damage.Message, open.Count);
        if (open.Count > 0)
            manifest.Change(open, entry => entry with { HasForgotten = true });
        found.FindAll(tail => open.Contains(tail.Place.Range)).ForEach(tails.Replay);
        if (files.FileExists(_path))
            files.Rename(_path, $"{_path}.damaged");
        manifest.SetJournal(exists: false);
    }
}
