using System.Diagnostics;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replicas;

/// <summary>The place of a voting replica, and of the leader on it.</summary>
internal sealed class ReplicaSlot(RangeId range, string node, ReplicaLife life) : FamilySlot(range, node, life)
{
    private volatile Unfinished? _unfinished;
    private volatile ReplicaDescriptor[]? _closedWithoutVote;
    private volatile LastPromise? _closedWith;

    /// <summary>In memory; null when it is not.</summary>
    public volatile ReplicaAcceptor? Acceptor;

    /// <summary>Campaigns or leads now; null when nobody does.</summary>
    public volatile RangeLeader? Leader;

    /// <summary>What the replica has granted in this process, also if closed. Requires the slot's lock.</summary>
    public (Guid Replica, LeaseMemory Memory)? Leases;

    /// <summary>
    /// Until when the replica takes nothing from a leader, as a timestamp of the time provider; zero if it does.
    /// Interlocked.
    /// </summary>
    public long FrozenUntil;

    /// <summary>
    /// When an attempt to lead began that must open or load the replica first, as a timestamp of the time provider;
    /// zero if none runs. Interlocked.
    /// </summary>
    public long ColdStartSince;

    /// <summary>The answer to the append that arrived last. Interlocked.</summary>
    public Task? LastAppend;

    /// <summary>Ends when the replica that was opened last has its state in memory, is broken, or is closed.</summary>
    public volatile Task? Loading;

    public RangeReplica? Replica => Acceptor?.Replica;

    public override ILoggedReplica? Logged => Replica;

    /// <summary>
    /// The voters that lacked records when the last leader of the range ended, if that was on this node. Replicas that
    /// are out of memory tell no position, so nobody else knows. Null for none.
    /// </summary>
    public ReplicaDescriptor[]? LeftBehind =>
        _unfinished is { } unfinished && !(Acceptor?.LastEpoch > unfinished.Epoch) ? unfinished.Voters : null;

    /// <summary>
    /// This replica, if it left the memory without its vote and still lacks that. Only a leader gives it back.
    /// </summary>
    public ReplicaDescriptor[]? LeftWithoutVote => Acceptor is { IsRecovering: false } ? null : _closedWithoutVote;

    /// <summary>
    /// A leader is idle when nobody asks it anything and it fills no replica; a follower when its leader has stopped
    /// and falls silent.
    /// </summary>
    public override TimeSpan IdleFor =>
        Leader is { } leader ? (leader.IsFillingPeer ? TimeSpan.Zero : leader.IdleFor)
        : Acceptor is { ExpectsLeader: false } follower ? follower.SilentFor
        : TimeSpan.Zero;

    /// <summary>The files of the closed replica say that it has lost its vote.</summary>
    public void NoteWithoutVote(Guid replica) => _closedWithoutVote = [new(NodeName, replica)];

    /// <summary>Records which voters lag when this leader stops.</summary>
    public void NoteEnd(RangeLeader leader)
    {
        Debug.Assert(Lock.IsTaken);
        if (leader.Epoch == Epoch.Zero)
            return;
        ReplicaDescriptor[] lacking =
        [
            .. leader
                .Followers.Where(follower =>
                    follower.Progress is FollowerProgress.CatchingUp or FollowerProgress.Behind
                )
                .Select(follower => follower.Replica)
                .Intersect(leader.Configuration.Members),
        ];
        _unfinished = lacking is [] ? null : new Unfinished(leader.Epoch, lacking);
    }

    public override ReplicaReport Report(ReplicaReport idle, bool isDiskFull)
    {
        if (LeftBehind is { } behind)
            idle = idle with { FollowersBehind = Array.ConvertAll(behind, voter => voter.Id) };
        if (Acceptor is not { } acceptor)
            return _closedWithoutVote is null ? idle : idle with { State = ReplicaState.Recovering };
        var replica = acceptor.Replica;
        var figures = replica.GetFigures();
        var leader = Leader is { IsStopped: false } serving ? serving : null;
        var isPaused = leader is null && acceptor.IsPaused;
        var heat = leader?.Heat;
        var epoch = leader?.Epoch;
        var followers =
            epoch > Epoch.Zero ? leader!.Followers.ToLookup(each => each.Progress, each => each.Replica.Id) : null;
        return idle with
        {
            State = figures.Status switch
            {
                WalStatus.Broken => ReplicaState.Broken,
                WalStatus.DiskFull when isDiskFull => ReplicaState.ReadOnly,
                _ when acceptor.IsRecovering => ReplicaState.Recovering,
                _ when isPaused => ReplicaState.ReadOnly,
                _ => ReplicaState.Member,
            },
            IsUnfilled = acceptor.IsUnfilled,
            Role = leader is null ? ReplicaRole.Follower : ReplicaRole.Leader,
            Epoch = epoch ?? replica.Promise.PromisedEpoch,
            Lsn = figures.LastLsn,
            Detail = (figures.Status == WalStatus.DiskFull && !isDiskFull ? null : figures.StatusDetail)
                ?? (replica.HasDamagedRun ? LayerStack.DamagedDetail : null)
                ?? (isPaused ? "its node has no memory to apply records" : null),
            Keys = figures.Keys,
            Bytes = figures.PayloadBytes + figures.Idempotency.Bytes,
            Rate = leader?.RequestsPerSecond ?? 0,
            GcThreshold = figures.GcThreshold,
            Applied = replica.AppliedLsn,
            Snapshot = acceptor.Applier.NewestSnapshot,
            HotKey = heat?.FindHotKey(leader!.Partitioning),
            HotKeyShare = heat?.Share ?? 0,
            Undecided = leader?.FindUndecided(),
            Configuration = acceptor.Configuration,
            CurrentFollowers = followers?[FollowerProgress.Current].ToArray(),
            FollowersBehind = followers?[FollowerProgress.Behind].ToArray() ?? idle.FollowersBehind,
        };
    }

    public override bool HasPromisedAbove(Guid replica, Epoch epoch) =>
        (Acceptor is { } open ? LastPromise.Of(open) : _closedWith) is { } last
        && last.Replica == replica
        && last.Epoch > epoch;

    public override Task CloseAsync(IScheduler scheduler)
    {
        var acceptor = Acceptor!;
        if (LeftBehind is null)
            _unfinished = null; // only the open log tells that a later leader has taken over

        // An unfilled replica has lost nothing, and its job fills it.
        _closedWithoutVote = acceptor is { IsRecovering: true, IsUnfilled: false }
            ? [new(NodeName, acceptor.Id)]
            : null;
        Acceptor = null;
        return scheduler.RunAsync(() =>
        {
            acceptor.Dispose();
            _closedWith = LastPromise.Of(acceptor); // only now, because it could promise until it was disposed
        });
    }

    private sealed record LastPromise(Guid Replica, Epoch Epoch)
    {
        public static LastPromise Of(ReplicaAcceptor acceptor) =>
            new(acceptor.Id, acceptor.Replica.Promise.PromisedEpoch);
    }

    private sealed record Unfinished(Epoch Epoch, ReplicaDescriptor[] Voters);
}
