using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Control;

/// <summary>The replicas and leaders of one process. Its disk is never full or damaged.</summary>
internal sealed class ControlReplicas(ControlCluster cluster, ControlNode node) : ILeaderHost, IReplicaStore
{
    private static readonly Profile Sizes = new();

    private readonly Dictionary<RangeId, Slot> _slots = [];
    private readonly ControlMachine _machine = node.Machine;
    private readonly long _started = node.Time.GetTimestamp();

    public bool IsLeaving { get; set; }

    public Guid Incarnation => _machine.Incarnation;

    public IEnumerable<RangeId> Ranges => [.. _machine.Manifest.Keys];

    public IEnumerable<RangeId> OpenRanges => Ranges.Where(range => FindOpen(range) is not null);

    public IEnumerable<RangeLeader> Leaders => [.. Ranges.Select(FindLeader).OfType<RangeLeader>()];

    public ReplicaAcceptor? FindOpen(RangeId range) => SlotOf(range).Acceptor;

    public RangeLeader? FindLeader(RangeId range) =>
        SlotOf(range) is { Serves: true, Leader: { IsStopped: false } leader } ? leader : null;

    public RangeLeader? FindContender(RangeId range) => SlotOf(range).Leader;

    public ReplicaDescriptor[]? FindLeftBehind(RangeId range) => null;

    public StoredReplica? Find(RangeId range) =>
        _machine.Manifest.GetValueOrDefault(range) is { } entry
            ? new(entry.Replica, _machine.Opened.Contains(entry.Replica), entry.IsUnfilled)
            : null;

    public Failure? ReserveRoom(RoomRequest request) => null;

    public string? CheckRoom(long bytes) => null;

    public void ReleaseRoom(RangeId range) { }

    public void Freeze(RangeId range, TimeSpan span) =>
        SlotOf(range).FrozenUntil = Math.Max(SlotOf(range).FrozenUntil, cluster.World.Now + span.Ticks);

    public bool IsFrozen(RangeId range) => SlotOf(range).FrozenUntil > cluster.World.Now;

    public Failure? Create(ReplicaCreation creation)
    {
        if (
            creation.Replicas.Any(plan =>
                _machine.Removed.Contains(plan.Replica)
                || (Find(plan.Range) is { IsOpened: true } there && there.Id != plan.Replica)
            )
        )
            return Failure.NotApplied(ErrorCode.RangeMoved, "the replica was removed, or another has its place");
        foreach (var plan in creation.Replicas.Where(plan => Find(plan.Range)?.Id != plan.Replica))
        {
            if (Find(plan.Range) is { } unused)
                _machine.Removed.Add(unused.Id);
            _machine.Manifest[plan.Range] = plan;
        }

        return null;
    }

    public ValueTask<(ReplicaAcceptor? Acceptor, bool IsLost)> OpenAsync(RangeId range, Guid replica) =>
        new((Open(range, replica), Find(range)?.Id != replica));

    public ReplicaAcceptor? Open(RangeId range, Guid id)
    {
        if (_machine.Manifest.GetValueOrDefault(range) is not { } entry || entry.Replica != id)
            return null;
        var slot = SlotOf(range);
        if (slot.Acceptor is { } open)
            return open;
        var options = new RangeReplicaOptions(range, id, $"/{id:N}", Sizes.Wal, Sizes.GroupCommit, entry.Initial)
        {
            IsUnfilled = entry.IsUnfilled,
        };
        if (_machine.Opened.Add(id))
            DurableDirectory.Create(_machine.Disk, options.Directory);
        var replica = RangeReplica.Open(options, _machine.Disk, node.Timestamps);
        replica.SplitApplied = () => node.OnDisk(() => slot.Filling = node.FinishSplitsAsync(range, slot.Filling));
        return slot.Acceptor = new(
            replica,
            ReplicationOptions.Default,
            node.Time,
            slot.Leases ??= new(node.Time, _started)
        );
    }

    public async Task<Failure?> LeadAsync(
        RangeDescriptor descriptor,
        KeyspacePartitioning partitioning,
        ElectionReason reason
    )
    {
        var (range, slot) = (descriptor.Id, SlotOf(descriptor.Id));
        using var turn = await slot.EnterAsync();
        if (slot.Leader is { IsStopped: false, HoldsRange: true })
            return null;
        await slot.EndLeadershipAsync();
        if (slot.IsRetired || Open(range, descriptor.On(node.Name)!.Id) is not { } acceptor)
            return Failure.NotApplied(ErrorCode.Unavailable, $"node {node.Name} has no replica of range {range}");
        cluster.Campaigns.Add((range, node.Name, reason));
        var leader = slot.Leader = new RangeLeader(
            acceptor,
            new ControlTransport(cluster, node.Process, range),
            new(
                descriptor,
                partitioning,
                node.Name,
                _machine.Region,
                1 << 20,
                cluster.NewId(),
                node.OnDisk,
                node.Time,
                node.Requests.Reports
            )
        );
        var failure = await leader.StartAsync();
        node.Trace($"range {range}, for {reason}: {failure?.Detail ?? "leads"}");
        (slot.Leader, slot.Serves) = failure is null ? (leader, true) : (null, false);
        if (slot.Serves)
            node.Process.Start(async () =>
            {
                cluster.Checks.OnLeading(leader);
                await leader.Ended;
                await HandOverAsync(leader, transferee: "");
            });
        return failure;
    }

    public async Task HandOverAsync(RangeLeader leader, string transferee)
    {
        var slot = SlotOf(leader.Range);
        using (await slot.EnterAsync())
        {
            if (slot.Leader != leader)
                return;
            await slot.EndLeadershipAsync(transferee);
        }

        if (transferee.Length == 0)
            return;
        cluster.Handovers.Add((leader.Range, node.Name, transferee, cluster.World.Elapsed));
        node.GetRequest(leader.Range); // of a client that has not heard of the handover
    }

    public async Task AttemptEndedAsync(RangeId range, TimeSpan timeout) =>
        await SlotOf(range).LastTurn.WaitAsync(timeout, node.Time).Quietly();

    public Task StopAsync(RangeId range)
    {
        SlotOf(range).FrozenUntil = long.MaxValue;
        return RetireAsync(range);
    }

    public async Task RetireAsync(RangeId range)
    {
        SlotOf(range).IsRetired = true;
        using var turn = await SlotOf(range).InterruptAsync();
    }

    public async Task UnloadAsync(RangeId range, CancellationToken cancellationToken)
    {
        using var turn = await SlotOf(range).InterruptAsync();
        FindOpen(range)?.Replica.Checkpoint(cancellationToken);
        SlotOf(range).Close();
    }

    public async Task ForgetAsync(RangeId range)
    {
        using var turn = await SlotOf(range).InterruptAsync();
        Delete(range);
    }

    public async Task<Failure?> RemoveAsync(RangeId range, Guid replica, Epoch epoch)
    {
        bool IsOutbid() => Open(range, replica)?.Replica.Promise.PromisedEpoch > epoch;
        using var turn = Find(range)?.Id == replica && !IsOutbid() ? await SlotOf(range).InterruptAsync() : null;
        if (IsOutbid())
            return Failure.NotApplied(ErrorCode.Unavailable, "the replica has promised a higher epoch");
        _machine.Removed.Add(replica);
        if (Find(range)?.Id == replica)
            Delete(range);
        return null;
    }

    public void TickLeaders()
    {
        foreach (var slot in _slots.Values.ToList())
            slot.Leader?.Tick();
    }

    public TimeSpan IdleFor(RangeId range) =>
        FindContender(range) is { } leader ? (leader.IsFillingPeer ? TimeSpan.Zero : leader.IdleFor)
        : FindOpen(range) is { ExpectsLeader: false } follower ? follower.SilentFor
        : TimeSpan.Zero;

    public NodeReport Report() => new(Incarnation.ToString(), [.. Ranges.Select(Report)]);

    private ReplicaReport Report(RangeId range) =>
        new()
        {
            Range = range,
            Replica = Find(range)!.Value.Id,
            State =
                FindOpen(range) is not { } open ? ReplicaState.Idle
                : open.IsRecovering ? ReplicaState.Recovering
                : ReplicaState.Member,
            Role = FindContender(range) is { IsStopped: false } ? ReplicaRole.Leader : ReplicaRole.Follower,
            Epoch = FindContender(range)?.Epoch ?? Epoch.Zero,
            Snapshot = FindOpen(range)?.Applier.NewestSnapshot ?? Timestamp.Zero,
        };

    private void Delete(RangeId range)
    {
        if (Find(range) is { } replica)
            cluster.Checks.OnDeleting(range, replica.Id);
        SlotOf(range).Close();
        SlotOf(range).Leases = null;
        _machine.Manifest.Remove(range);
    }

    private Slot SlotOf(RangeId range) => _slots.TryGetValue(range, out var slot) ? slot : _slots[range] = new();

    private sealed class Slot
    {
        public ReplicaAcceptor? Acceptor { get; set; }
        public RangeLeader? Leader { get; set; }
        public LeaseMemory? Leases { get; set; }
        public bool Serves { get; set; }
        public bool IsRetired { get; set; }
        public long FrozenUntil { get; set; }
        public Task Filling { get; set; } = Task.CompletedTask;
        public Task LastTurn { get; private set; } = Task.CompletedTask;

        /// <summary>Leaderships of a replica begin and end one at a time.</summary>
        public async Task<Turn> EnterAsync()
        {
            var (before, turn) = (LastTurn, new Turn());
            LastTurn = turn.Task;
            await before;
            return turn;
        }

        public async Task<Turn> InterruptAsync()
        {
            Leader?.AbortStart();
            var turn = await EnterAsync();
            await EndLeadershipAsync();
            return turn;
        }

        public async Task EndLeadershipAsync(string transferee = "")
        {
            Serves = false;
            if (Leader is { } leader)
                await leader.HandOverAsync(transferee);
            Leader = null;
        }

        public void Close()
        {
            Acceptor?.Dispose();
            Acceptor = null;
        }
    }

    private sealed class Turn : TaskCompletionSource, IDisposable
    {
        public void Dispose() => SetResult();
    }
}
