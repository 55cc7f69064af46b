using GrainDb.Engine.Catalog;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Adversaries;

/// <summary>Breaks disks. One loses what it had synced only while all other copies are sound.</summary>
internal sealed class DiskTroubles(SimulatedCluster cluster)
{
    public static readonly Trouble[] Losses =
    [
        Trouble.Wipe,
        Trouble.LoseFiles,
        Trouble.LoseHardStates,
        Trouble.BitFlip,
    ];
    public static readonly Trouble[] All =
    [
        Trouble.PowerLoss,
        Trouble.SyncFailure,
        Trouble.DiskFull,
        Trouble.Checkpoint,
        .. Losses,
    ];

    private readonly Random _random = cluster.World.NewRandom("disks");

    /// <summary>Whether every copy of everything is there, or will be filled by a split.</summary>
    public static bool MayLoseData(SimulatedCluster cluster) =>
        cluster.Machines.All(node => node is { HasSoundRuns: true, Absence: null })
        && cluster.Catalog.Ranges.All(range =>
            cluster.Catalog.FindSplitInto(range.Id) is not null || IsEveryVoterSound(cluster, range.Id)
        )
        && cluster.Catalog.Splits.All(split =>
            split.New.Replicas.All(voter => IsFilledOrWillBe(cluster, split, voter))
        );

    public static bool IsEveryVoterSound(SimulatedCluster cluster, RangeId range) =>
        cluster.Serving(range) is { HasSettledVoters: true } leader
        && leader.Configuration.Voters.All(voter =>
            !cluster.MachineOf(voter.Node).FailNextSync
            && cluster.Find(range, voter) is { IsRecovering: false, Replica.BrokenReason: null }
            && (leader.Candidate.Node == voter.Node || leader.IsCaughtUp(voter.Id))
        );

    /// <summary>Ignores a trouble that is not one of <see cref="All"/>.</summary>
    public void Make(Trouble trouble, Machine node)
    {
        if (!node.IsUp)
            return;
        if (trouble == Trouble.PowerLoss && _random.Next(2) == 0)
            node.Disk.CrashAtByte = node.Disk.BytesWritten + 1 + _random.Next(2000);
        else if (trouble == Trouble.PowerLoss)
            node.LosePowerAndRestart();
        else if (trouble == Trouble.SyncFailure)
            node.FailNextSync = true;
        else if (trouble == Trouble.DiskFull)
            Fill(node);
        else if (trouble == Trouble.Checkpoint)
            node.Checkpoint();
        else if (Losses.Contains(trouble) && MayLoseData(cluster))
            LoseData(trouble, node);
    }

    private static bool IsFilledOrWillBe(SimulatedCluster cluster, SplitRow split, ReplicaDescriptor voter) =>
        cluster.MachineOf(voter.Node) is { IsUp: true, HadDamage: false } node
        && (
            cluster.Find(split.New.Id, voter) is { IsRecovering: false, Replica.BrokenReason: null }
            || node.ReplicaOf(split.Range) is { IsRecovering: false }
        );

    private void Fill(Machine node)
    {
        node.Trace("its disk is full");
        (node.Disk.CapacityBytes, node.HadDiskError) = (node.Disk.UsedBytes + _random.Next(1000), true);
        cluster.World.Schedule(TimeSpan.FromSeconds(2 * _random.NextDouble() * _random.NextDouble()), owner: null, () =>
            node.Disk.CapacityBytes = cluster.DiskBytes
        );
    }

    private void LoseData(Trouble trouble, Machine node)
    {
        node.KillAndRestart();
        node.Trace($"loses data: {trouble}");
        node.HadDamage = true;
        node.Damaged.UnionWith(node.Program.Storage.Replicas.Values.Select(replica => replica.Id));
        var files = node
            .Disk.ListDirectories(node.RangesDirectory)
            .Select(name => Path.Combine(node.RangesDirectory, name))
            .SelectMany(node.Disk.ListFiles, Path.Combine)
            .ToList();
        var journal = Path.Combine(node.Settings.DataDirectory, Journal.FileName);
        if (trouble != Trouble.LoseHardStates && node.Disk.FileExists(journal) && _random.Next(3) == 0)
            files = [journal];
        if (trouble == Trouble.Wipe)
            node.Wipe();
        else if (trouble == Trouble.LoseFiles)
            files.ForEach(node.Disk.Delete);
        else if (trouble == Trouble.LoseHardStates)
            files.FindAll(path => Path.GetFileName(path) is "hard-state-a" or "hard-state-b").ForEach(node.Disk.Delete);
        else if (files.Count > 0)
            FlipBit(node, files[_random.Next(files.Count)]);
    }

    private void FlipBit(Machine node, string path)
    {
        if (node.Disk.ReadAll(path) is not { Length: > 0 and var length })
            return;
        node.Trace($"a bit of {path} flips");
        node.Runs?.NoteFlip();
        node.Disk.FlipBit(path, _random.Next(length), _random.Next(8));
    }
}
