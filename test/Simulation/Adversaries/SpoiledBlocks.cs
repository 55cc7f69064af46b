using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Checks;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Adversaries;

/// <summary>
/// Crashes a node, and zeroes a block of its journal or of a replica's file, or flips a bit there. Mostly it is the
/// last block with records, because only a slot can tell that from a torn write. A power cut spares the blocks of each
/// file's last flush, and a kill spares none.
/// </summary>
internal sealed class SpoiledBlocks(SimulatedCluster cluster)
{
    private readonly Random _random = cluster.World.NewRandom("blocks");
    private readonly ForgettingCheck _check = new(cluster);

    /// <summary>Goes on while things break, whenever all other copies are sound.</summary>
    public void Next(int mostMilliseconds = 1000) =>
        cluster.World.Schedule(TimeSpan.FromMilliseconds(_random.Next(mostMilliseconds)), owner: null, () =>
        {
            if (!cluster.AreThingsBreaking)
                return;
            var node = _random.GetItems(cluster.Machines, 1)[0];
            var maySpoil =
                node.IsUp
                && DiskTroubles.MayLoseData(cluster)
                && cluster.Catalog.Ranges.All(row => !node.Holds(row.Id) || HasSpareVoter(row.Id));
            if (maySpoil)
            {
                CrashAndSpoil(node, spared: null);
                node.RestartLater();
            }

            Next(maySpoil ? 4000 : 200);
        });

    /// <param name="node">A node that is up. The caller starts it again.</param>
    /// <param name="spared">A range whose files stay sound.</param>
    public void CrashAndSpoil(Machine node, RangeId? spared)
    {
        var (storage, isKill) = (node.Program.Storage, _random.Next(3) > 0);
        var directories = storage.Replicas.Keys.Select(id => new RangeId(id)).Where(range => range != spared);
        var replicas = directories.Select(storage.DirectoryOf).Where(node.Disk.DirectoryExists).ToList();
        _check.NoteLogs(node);
        node.HadDamage = true;
        node.Damaged.UnionWith(storage.Replicas.Values.Select(replica => replica.Id));
        if (isKill)
            node.Kill();
        else
            node.LosePower();

        var journal = Path.Combine(node.Settings.DataDirectory, Journal.FileName);
        string[] files =
        [
            .. replicas.Where(node.Disk.DirectoryExists).SelectMany(node.Disk.ListFiles, Path.Combine),
            .. new[] { journal, journal + JournalEnd.Suffix }.Where(node.Disk.FileExists),
        ];
        if (isKill)
            WriteSlotsBack(node, files);
        var lastSegments = files
            .Where(path => WalFileNames.TryParseSegment(Path.GetFileName(path), out _))
            .GroupBy(Path.GetDirectoryName, (_, segments) => segments.Last());
        var (candidates, isAtEnd) = _random.Next(4) switch
        {
            0 => (files, false),
            1 => ([.. files.Where(path => path == journal)], true),
            _ => ([.. lastSegments], true),
        };
        if (candidates.Length > 0)
            Spoil(node, _random.GetItems(candidates, 1)[0], isAtEnd);
    }

    /// <summary>The system does so by itself. Otherwise a later power cut would take the proof of the damage.</summary>
    private static void WriteSlotsBack(Machine node, string[] files)
    {
        foreach (var path in files.Where(Disks.FaultyFileSystem.IsSlot))
        {
            using var file = node.Disk.Open(path);
            file.Write(0, node.Disk.ReadAll(path));
            file.Sync();
            node.Disk.SyncDirectory(Path.GetDirectoryName(path)!);
        }
    }

    private bool HasSpareVoter(RangeId range) => cluster.Serving(range) is { Configuration.Voters.Length: >= 3 };

    private void Spoil(Machine node, string path, bool isAtEnd)
    {
        var (bytes, flush) = (node.Disk.ReadAll(path), node.Disk.LastFlushOf(path));
        var blockBytes = _random.Next(2) == 0 ? 512 : 4096;
        var blocks = Enumerable
            .Range(0, (bytes.Length + blockBytes - 1) / blockBytes)
            .Select(block => (Start: block * blockBytes, End: Math.Min(bytes.Length, (block + 1) * blockBytes)))
            .Where(block => bytes.AsSpan(block.Start..block.End).ContainsAnyExcept((byte)0))
            .Where(block => flush.IsKnown || !flush.Touches(block.Start, block.End))
            .ToList();
        if (blocks is [])
            return;
        var nearEnd = blocks.FindLastIndex(block => block.Start < flush.End);
        var (start, end) = blocks[isAtEnd && nearEnd >= 0 ? nearEnd : _random.Next(blocks.Count)];
        node.Trace($"the block at {start} of {path} is spoiled");
        node.Runs?.NoteFlip();
        if (_random.Next(2) == 0)
            node.Disk.Zero(path, start, end);
        else
            node.Disk.FlipBit(path, start + bytes.AsSpan(start..end).LastIndexOfAnyExcept((byte)0), _random.Next(8));
    }
}
