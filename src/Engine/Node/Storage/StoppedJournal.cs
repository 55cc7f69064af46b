using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Inspection;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging.Abstractions;

namespace GrainDb.Engine.Storage;

/// <summary>The journal of a node that does not run, or of an image of its disk, for <c>graindb wal</c>.</summary>
internal static class StoppedJournal
{
    public static ExpectedFiles Expect(IWalFileSystem files, string node)
    {
        try
        {
            var manifest = ReplicaManifest.Load(files, node);
            var opened = OpenedRanges(manifest);
            return new(manifest.HasJournal, opened.FindAll(range => manifest.Find(range)!.HasParkedTail), opened)
            {
                NameOfType = (range, type) => RecordTypeNames.Of(manifest.Find(range), type),
            };
        }
        catch (Exception exception) when (exception is WalCorruptionException or NodeStartException)
        {
            // The logs can be checked without a manifest. Only a copy that is no whole node may lack one.
            var isNode = files.FileExists(Path.Combine(node, NodeIdentity.FileName));
            return ExpectedFiles.Unknown with { Damage = isNode ? exception as WalCorruptionException : null };
        }
    }

    /// <summary>Does what a start does to the journal, and also gives the logs their parked tails.</summary>
    /// <returns>A sentence for each range whose directory is not whole even now.</returns>
    /// <exception cref="IOException">The node runs, or its files cannot be written. Nothing is lost.</exception>
    public static List<string> Replay(IWalFileSystem files, string node)
    {
        using var stopped = DirectoryOwnership.AcquireOnce(files, node);
        var manifest = ReplicaManifest.Load(files, node);
        var tails = new Tails(files, node, manifest, new(), NullLogger.Instance);
        new JournalReplay(files, node, manifest, tails, NullLogger.Instance).Run();
        List<string> problems = [];
        foreach (var range in OpenedRanges(manifest))
        {
            var directory = NodeStorage.DirectoryOf(node, range);
            try
            {
                tails.Unpark(range, WalOptions.Default);
                if (!files.DirectoryExists(directory))
                    problems.Add($"{directory}: it is missing");
                else if (manifest.Find(range)!.HasForgotten)
                    problems.Add($"{directory}: its last records may have been lost with the journal, or to damage");
                else if (tails.LooksShort(range, manifest.Find(range)!.Id, skipsClosed: false))
                    problems.Add($"{directory}: its last records were durable, and are damaged or missing");
            }
            catch (Exception exception) when (exception is IOException or WalCorruptionException)
            {
                problems.Add($"{directory}: its last records stay parked: {exception.Message}");
            }
        }

        return problems;
    }

    private static List<RangeId> OpenedRanges(ReplicaManifest manifest) =>
        [
            .. manifest
                .Replicas.Where(each => each.Value.IsOpened && !manifest.IsRemoved(new(each.Key), each.Value.Id))
                .Select(each => new RangeId(each.Key)),
        ];
}
