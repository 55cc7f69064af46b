using System.Diagnostics;
using System.Threading.Channels;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Replicas;

/// <summary>
/// This node's replicas of strong ranges, voters and readers. The replica's grain and the range's leader share one;
/// leadership begins and ends without closing a file.
/// </summary>
internal sealed class ReplicaHost(
    INodeSettings node,
    ReplicaOpener opener,
    INodes nodes,
    LocalRanges local,
    Func<RangeId, IReplicaTransport> transportOf,
    StateLoading loading,
    ReplicationOptions options,
    ITransactionRecovery recovery,
    Func<string, KeyspaceDescriptor?> findKeyspace,
    TimeProvider time,
    ILogger<ReplicaHost> logger
) : FamilyHost<ReplicaSlot>(opener, nodes.Scheduler, time), ILeaderHost
{
    private readonly ReplicationOptions _options = options with { Pace = new TransferPace(time) };
    private readonly Channel<RangeId> _splits = Channel.CreateUnbounded<RangeId>();

    /// <summary>Ranges whose replica here has applied a split, also once more after a restart.</summary>
    public ChannelReader<RangeId> Splits => _splits.Reader;

    /// <summary>What replicas knew to be committed before the node restarted.</summary>
    public CommitHints Hints { get; } = new(opener.Storage.Files, node.DataDirectory);

    /// <summary>The node is being stopped: it leads nothing more, and goes on as a follower until its end.</summary>
    public bool IsLeaving { get; set; }

    /// <summary>
    /// The node has lost its cluster: it leads nothing more, and its leaders wait for no quorum when they stop.
    /// </summary>
    public void LeaveAtOnce()
    {
        IsLeaving = true;
        foreach (var slot in Open)
            slot.Leader?.SkipDrain();
    }

    /// <summary>A replica that had no vote at the last stop must not pass for idle, and needs a leader.</summary>
    public override void Start()
    {
        base.Start();
        foreach (var (id, entry) in Storage.Replicas)
        {
            if (Opener.HasLostVote(new(id), entry))
                SlotOf(new(id)).NoteWithoutVote(entry.Id);
        }
    }

    /// <summary>The replica with this id, opened where it is idle.</summary>
    /// <param name="replica">The id that is meant; another replica of the range on this node is not touched.</param>
    /// <param name="byLeader">Whether a leader asks, which then fills a replica that has to be rebuilt.</param>
    public ValueTask<FoundReplica> FindAsync(RangeId range, Guid replica, bool byLeader)
    {
        var slot = FindSlot(range);
        if (
            byLeader
            && slot is not null
            && Volatile.Read(ref slot.FrozenUntil) is > 0 and var until
            && Time.GetTimestamp() < until
        )
            return new(FoundReplica.NotNow);
        if (!byLeader)
            slot?.NoticeFailure(); // an append meets it by itself
        if (slot is { Acceptor: { Replica.IsOutOfMemory: false } open, Life.BrokenReason: null })
            return new(open.Id == replica ? new FoundReplica(open) : FoundReplica.Lost);
        return
            Storage.FindReplica(range) is { IsEventual: false } entry
            && entry.Id == replica
            && !Storage.IsRetired(range, replica)
            ? OpenAsync(SlotOf(range), byLeader)
            : new(FoundReplica.Lost);
    }

    /// <summary>
    /// This node's replica, whichever it is, opened where it is idle; null when there is none that can be used.
    /// </summary>
    public async ValueTask<ReplicaAcceptor?> FindAsync(RangeId range) =>
        Storage.FindReplica(range) is { IsOpened: true, IsEventual: false } entry
            ? (await FindAsync(range, entry.Id, byLeader: false)).Acceptor
            : null;

    /// <summary>
    /// Keeps records and snapshots away from a replica for a time, which may be infinite. It is never shortened, but a
    /// restart ends it.
    /// </summary>
    public void Freeze(RangeId range, TimeSpan span)
    {
        var until =
            span == Timeout.InfiniteTimeSpan
                ? long.MaxValue
                : Time.GetTimestamp() + (long)(span.TotalSeconds * Time.TimestampFrequency);
        ref var frozen = ref SlotOf(range).FrozenUntil;
        for (var known = Volatile.Read(ref frozen); known < until; known = Volatile.Read(ref frozen))
            Interlocked.CompareExchange(ref frozen, until, known);
    }

    public IEnumerable<RangeId> OpenRanges => Open.Select(slot => slot.Range);

    public IEnumerable<RangeLeader> Leaders => local.All;

    public ReplicaAcceptor? FindOpen(RangeId range) => FindSlot(range)?.Acceptor;

    public RangeLeader? FindLeader(RangeId range) => local.Find(range);

    public RangeLeader? FindContender(RangeId range) => FindSlot(range)?.Leader;

    public ReplicaDescriptor[]? FindLeftBehind(RangeId range) =>
        FindSlot(range) is { } slot ? slot.LeftWithoutVote ?? slot.LeftBehind : null;

    public async Task<Failure?> LeadAsync(
        RangeDescriptor descriptor,
        KeyspacePartitioning partitioning,
        ElectionReason reason
    )
    {
        var slot = SlotOf(descriptor.Id);
        var isCold =
            slot.Replica is not { IsLoaded: true }
            && Interlocked.CompareExchange(ref slot.ColdStartSince, Time.GetTimestamp(), 0) == 0;
        try
        {
            return await LeadAsync(slot, descriptor, partitioning, reason);
        }
        finally
        {
            if (isCold)
                Volatile.Write(ref slot.ColdStartSince, 0);
        }
    }

    /// <summary>
    /// For how long an attempt to lead has been running that began without the replica's state in memory; zero if none
    /// runs.
    /// </summary>
    public TimeSpan ColdStartFor(RangeId range) =>
        FindSlot(range) is { } slot && Volatile.Read(ref slot.ColdStartSince) is var since and not 0
            ? Time.GetElapsedTime(since)
            : TimeSpan.Zero;

    public async Task HandOverAsync(RangeLeader leader, string transferee)
    {
        var slot = SlotOf(leader.Range);
        using var held = await slot.Lock.EnterAsync();
        if (slot.Leader == leader)
            await EndLeadershipAsync(slot, transferee);
    }

    public async Task AttemptEndedAsync(RangeId range, TimeSpan timeout)
    {
        if (FindSlot(range)?.Lock.AllLeft is not { IsCompleted: false } attempt)
            return;
        await attempt.WaitAsync(timeout, Time).Quietly();
        await Task.Yield(); // the attempt must not wait for the requests
    }

    /// <summary>
    /// The replica's disk failed, or its leader's records contradict what is committed: it answers nothing until it is
    /// opened again.
    /// </summary>
    /// <param name="acceptor">
    /// The replica, as it was open when that happened; one that was opened since is not concerned.
    /// </param>
    /// <param name="reason">What happened.</param>
    /// <param name="mayReopen">Whether opening it again may help.</param>
    public void MarkBroken(RangeId range, ReplicaAcceptor acceptor, string reason, bool mayReopen)
    {
        if (FindSlot(range) is { } slot && slot.Acceptor == acceptor)
            slot.Break(acceptor.Replica, reason, mayReopen);
    }

    public override async Task OpenAsync(RangeId range, Guid replica) =>
        await FindAsync(range, replica, byLeader: false);

    protected override ReplicaSlot NewSlot(RangeId range) =>
        new(range, node.Name, Opener.NewLife(votes: true, Time, (news, reason) =>
            {
                if (news == LifeNews.Broken)
                    ReplicaHostLog.Broken(logger, range, reason);
                else if (news == LifeNews.OutOfMemory)
                    ReplicaHostLog.OutOfMemory(logger, range);
                else if (news == LifeNews.NotOpened)
                    ReplicaHostLog.NotOpened(logger, range, reason);
                else
                    ReplicaHostLog.Reopened(logger, range, reason);
            }));

    protected override void OpenFiles(ReplicaSlot slot)
    {
        Debug.Assert(slot.Lock.IsTaken);
        var replica = Opener.OpenReplica(slot.Range);
        replica.SplitApplied = () => _splits.Writer.TryWrite(slot.Range);
        if (slot.Leases is not { } known || known.Replica != replica.Options.Incarnation)
            slot.Leases = known = (replica.Options.Incarnation, new LeaseMemory(Time, Started));
        var acceptor = slot.Acceptor = new ReplicaAcceptor(replica, _options, Time, known.Memory);
        if (Hints.Find(acceptor.Id) is { } hint)
            TakeHint(acceptor, hint);
        if (!replica.IsLoaded || acceptor.Applier.HasUnapplied)
            slot.Loading = loading.LoadAsync(slot, acceptor, reason =>
                MarkBroken(slot.Range, acceptor, reason, mayReopen: true)
            );
    }

    /// <summary>The replica goes on as a follower's: another node may need its vote.</summary>
    protected override Task EndServiceAsync(ReplicaSlot slot) => EndLeadershipAsync(slot);

    protected override void Abort(ReplicaSlot slot) => slot.Leader?.AbortStart();

    protected override Task EndLeadershipAsync(ReplicaSlot slot) => EndLeadershipAsync(slot, transferee: "");

    protected override void TellCheckpointFailed(RangeId range, string reason) =>
        ReplicaHostLog.CheckpointFailed(logger, range, reason);

    private async Task<Failure?> LeadAsync(
        ReplicaSlot slot,
        RangeDescriptor descriptor,
        KeyspacePartitioning partitioning,
        ElectionReason reason
    )
    {
        using var held = await slot.Lock.EnterAsync();
        if (slot.Life is { IsRetired: true } or { State: LifeState.Removed })
            return Failure.NotApplied(ErrorCode.RangeMoved, $"range {descriptor.Id} is being deleted");
        if (IsLeaving && !ControlFaults.IgnoreDrain)
            return Unavailable($"node {node.Name} is stopping");
        if (slot.Leader is { IsStopped: false, HoldsRange: true })
            return null;

        await EndLeadershipAsync(slot);
        if (CheckReplica(descriptor) is { } missing)
            return Unavailable(missing);
        await UseAsync(slot, byLeader: false);
        if (slot.Broken is { } broken)
            return broken;
        if (slot.Acceptor is not { } acceptor)
            return Unavailable($"range {descriptor.Id} cannot be opened on node {node.Name}: {slot.Life.Problem}");
        var leader = new RangeLeader(
            acceptor,
            transportOf(descriptor.Id),
            new RangeLeaderOptions(
                descriptor,
                partitioning,
                node.Name,
                node.Region,
                node.MaxValueBytes,
                nodes.NewId(),
                Scheduler.Schedule,
                Time,
                recovery
            )
            {
                Idempotency = node.Idempotency,
                UniqueRules = () => findKeyspace(descriptor.Keyspace)?.UniqueRules,
            }
        );
        slot.Leader = leader; // from now on it gets its ticks
        if (await loading.ElectAsync(leader) is { } refused)
        {
            slot.NoteEnd(leader);
            slot.Leader = null;
            ReplicaHostLog.NotElected(logger, descriptor.Id, refused.Detail, reason);
            return refused;
        }

        local.Add(leader);
        ReplicaHostLog.Leading(logger, descriptor.Id, leader.Epoch.Value, leader.Replica.AppliedLsn.Value, reason);
        _ = WatchAsync(slot, leader);
        return null;
    }

    private void TakeHint(ReplicaAcceptor acceptor, CommitHint hint)
    {
        try
        {
            acceptor.TakeHint(hint);
        }
        catch (Exception exception) when (exception is IOException or WalCorruptionException)
        {
            // The replica works without its hint.
            ReplicaHostLog.NotOpened(logger, acceptor.Replica.Range, exception.Message);
        }
    }

    private static Failure Unavailable(string why) => Failure.NotApplied(ErrorCode.Unavailable, why);

    private async ValueTask<FoundReplica> OpenAsync(ReplicaSlot slot, bool byLeader)
    {
        using (await slot.Lock.EnterAsync())
            await UseAsync(slot, byLeader);
        if (slot.Life.BrokenReason is not null)
            return slot.Life.IsLost ? FoundReplica.Lost : FoundReplica.NotNow;
        return slot.Acceptor is { } open ? new(open) : FoundReplica.NotNow; // the slot may have been removed
    }

    private async Task EndLeadershipAsync(ReplicaSlot slot, string transferee)
    {
        Debug.Assert(slot.Lock.IsTaken);
        if (slot.Leader is not { } leader)
            return;
        local.Remove(leader);
        slot.NoteEnd(leader);
        await Scheduler.RunAsync(async () => await leader.HandOverAsync(transferee)).Unwrap();
        slot.Leader = null;
    }

    /// <summary>
    /// A leader that was deposed makes room, and the replica goes on as a follower's.
    /// </summary>
    private async Task WatchAsync(ReplicaSlot slot, RangeLeader leader)
    {
        await leader.Ended;
        local.Remove(leader);
        if (leader.Replica.BrokenReason is { } reason && slot.Replica == leader.Replica)
            slot.Break(leader.Replica, reason);
        await HandOverAsync(leader, transferee: "");
    }

    /// <summary>
    /// Why this node has nothing to lead the range on, without opening anything. A replica that was never opened and
    /// does not know who votes could not campaign anyway, and opening it would make it used.
    /// </summary>
    private string? CheckReplica(RangeDescriptor descriptor)
    {
        var (entry, wanted) = (Storage.FindReplica(descriptor.Id), descriptor.On(node.Name)?.Id ?? Guid.Empty);
        return entry is not { IsEventual: false } || (wanted != Guid.Empty && entry.Id != wanted)
                ? $"node {node.Name} has no replica of range {descriptor.Id}, or another one than it should have"
            : !entry.IsOpened && entry.Initial == RangeConfiguration.Unknown
                ? $"the replica of range {descriptor.Id} on node {node.Name} does not know who votes"
            : null;
    }
}
