using GrainDb.Engine.Life;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Disks;

namespace GrainDb.Simulation.Cluster;

/// <summary>
/// A replica that a node was told to keep. Its <see cref="ReplicaLife"/> decides what the node does with it, as in the
/// product; here that is done on the simulated disk. What it granted is known until the process ends, also while it is
/// closed.
/// </summary>
internal sealed class SimulatedReplica(
    SimulatedCluster cluster,
    SimulatedNode node,
    SimulatedRange range,
    Guid id,
    RangeConfiguration initial,
    bool isUnfilled
)
{
    private static readonly TimeSpan LongestLoad = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan FinishingPause = TimeSpan.FromMilliseconds(100);

    private readonly Random _random = cluster.World.NewRandom($"replica {id}");
    private LeaseMemory? _leases;

    // The node's manifest says so: from then on its files must be there.
    private bool _wasOpened;

    // Outlives the process, and whatever happens to the replica's files.
    private CommitHint? _hint;

    public SimulatedRange Range => range;

    public Guid Id => id;

    /// <summary>While the process runs that started last.</summary>
    public ReplicaLife Life { get; private set; } = null!;

    /// <summary>In memory; null when it is not.</summary>
    public ReplicaAcceptor? Acceptor { get; private set; }

    private RangeReplicaOptions Options =>
        new(range.Descriptor.Id, id, $"/{id:N}", cluster.Profile.Wal, cluster.Profile.GroupCommit, initial)
        {
            Capacity = cluster.Profile.Capacity,
            IsUnfilled = isUnfilled,
            Memory = node.Memory.Guard,
            Runs = node.Runs?.Storage,
            CheckpointBlockBytes = cluster.Profile.CheckpointBlockBytes,
        };

    /// <summary>A process begins, or the replica does.</summary>
    public void Start()
    {
        Life = new ReplicaLife(votes: true, node.Clock, (news, reason) => node.Trace($"{this}: {news}, {reason}"))
        {
            PauseBetweenReopenings = TimeSpan.FromMilliseconds(100), // the product's pauses are as long as a whole run
            PauseBetweenRebuilds = TimeSpan.FromMilliseconds(500),
        };
        _leases = new LeaseMemory(node.Clock, node.Clock.GetTimestamp());
        Use(byLeader: false);
    }

    /// <summary>Somebody needs it.</summary>
    public void Use(bool byLeader)
    {
        if (!Life.ShouldOpen())
            return;
        Close();
        Life.Open(byLeader, Open, () =>
            node.Disk.DirectoryExists(Options.Directory) && ReplicaFiles.TryDiscardDamaged(Options, node.Disk)
        );
        if (node.Disk.Crashed)
            throw new SimulatedCrashException();
    }

    public void Remove()
    {
        Close();
        Life.Removed();
    }

    public void SaveHint() => SimulatedNode.Guarded(() => _hint = Acceptor?.GetHint(_hint) ?? _hint);

    /// <summary>The process died.</summary>
    public void Forget() => Acceptor = null;

    public override string ToString() => $"replica {id.ToString("N")[^4..]}";

    private void Open()
    {
        var directory = Options.Directory;
        if (!node.Disk.DirectoryExists(directory))
        {
            if (_wasOpened)
                throw new WalCorruptionException(directory, 0, "its files are gone");
            DurableDirectory.Create(node.Disk, directory);
        }

        var replica = RangeReplica.OpenUnloaded(Options, node.Disk, node.Timestamps);
        replica.SplitApplied = () =>
            cluster.World.Schedule(FinishingPause * _random.NextDouble(), node.Process, () => FinishSplits(replica));
        _wasOpened = true;
        var acceptor = Acceptor = new ReplicaAcceptor(replica, cluster.Profile.Replication, node.Clock, _leases!);
        if (_hint is { } hint)
            SimulatedNode.Guarded(() => acceptor.TakeHint(hint));
        if (!replica.IsLoaded || acceptor.Applier.HasUnapplied)
            LoadLater(acceptor);
    }

    private void LoadLater(ReplicaAcceptor acceptor) =>
        cluster.World.Schedule(LongestLoad * _random.NextDouble(), node.Process, () =>
        {
            if (acceptor.Replica.ReserveLoad() is null)
                SimulatedNode.Guarded(acceptor.Load);
            else
                LoadLater(acceptor);
        });

    /// <summary>
    /// Fills this node's replica of a range that was split off; and forgets what left when that range is led.
    /// </summary>
    private void FinishSplits(RangeReplica replica)
    {
        if (Acceptor?.Replica != replica || replica.UnfinishedSplit is not { } split)
            return;
        var right = split.Head.Right;
        foreach (var unfilled in node.UnfilledOf(right).ToList())
            SimulatedNode.Guarded(() => unfilled.Acceptor!.TryFill(replica, split, CancellationToken.None));
        if (_random.Next(4) == 0)
            SimulatedNode.Guarded(() => replica.Checkpoint(CancellationToken.None)); // due whenever enough was logged
        if (node.Map.HasBeenLed(right))
            SimulatedNode.Guarded(() => replica.TryFinish(split));
        if (replica.UnfinishedSplit is not null)
            cluster.World.Schedule(FinishingPause * _random.NextDouble(), node.Process, () => FinishSplits(replica));
    }

    private void Close()
    {
        var acceptor = Acceptor;
        Acceptor = null;
        SimulatedNode.Guarded(() => acceptor?.Dispose());
        Life.Closed();
    }
}
