using GrainDb.Engine.Eventual;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replicas;

/// <summary>The place of an eventual replica.</summary>
internal sealed class EventualSlot(RangeId range, string node, TimeProvider time, ReplicaLife life)
    : FamilySlot(range, node, life)
{
    private const string WayOut =
        "It is replaced when another replica is sound. If none is, put sound files back and restart the node, "
        + "restore a backup, or run `graindb recover`";

    private long _lastUsed;
    private long _comparedUnder = -1;
    private volatile bool _wasClosedDamaged;

    /// <summary>In memory; null when it is not.</summary>
    public volatile EventualReplica? Replica;

    /// <summary>Whether the last attempt to open the replica found no memory for it.</summary>
    public volatile bool LacksRoom;

    /// <summary>What the last opening has found, if a salvage would keep some of the log; otherwise null.</summary>
    public volatile LogDamage? Damage;

    /// <summary>Whether no opening has succeeded since a salvage. Another salvage would not help either.</summary>
    public volatile bool IsJustSalvaged;

    public override ILoggedReplica? Logged => Replica;

    /// <summary>What keeps the replica from being used, and what helps; null if nothing is known to.</summary>
    public string? Problem => Life.IsLost ? $"{Life.BrokenReason}. {WayOut}" : Life.BrokenReason ?? Life.Problem;

    /// <summary>
    /// When it last agreed with all others, and when it was first opened, by the wall clock; null before.
    /// </summary>
    public DateTimeOffset? LastAgreement { get; set; }

    /// <inheritdoc cref="LastAgreement"/>
    public DateTimeOffset? FirstOpened { get; set; }

    /// <inheritdoc cref="ReplicaReport.ComparedUnder"/>
    public long? ComparedUnder
    {
        get => Volatile.Read(ref _comparedUnder) is >= 0 and var version ? version : null;
        set => Volatile.Write(ref _comparedUnder, value ?? -1);
    }

    /// <summary>Comparing the replica with others does not count.</summary>
    public override TimeSpan IdleFor => time.GetElapsedTime(Volatile.Read(ref _lastUsed));

    /// <summary>Somebody reads or writes.</summary>
    public void Touch() => Volatile.Write(ref _lastUsed, time.GetTimestamp());

    public override ReplicaReport Report(ReplicaReport idle, bool isDiskFull)
    {
        idle = idle with { ComparedUnder = ComparedUnder };
        if (Replica is not { } replica)
            return idle with { IsDamagedPartition = _wasClosedDamaged };
        var figures = replica.GetFigures();
        var standing = figures.Standing;
        return idle with
        {
            State = figures.Status switch
            {
                WalStatus.Broken => ReplicaState.Broken,
                WalStatus.DiskFull when isDiskFull => ReplicaState.ReadOnly,
                _ when standing.NeedsRepair || !standing.IsJoined => ReplicaState.Recovering,
                _ => ReplicaState.Member,
            },
            Lsn = figures.LastLsn,
            Applied = figures.LastLsn,
            Detail = (figures.Status == WalStatus.DiskFull && !isDiskFull ? null : figures.StatusReason)
                ?? (replica.HasDamagedRun ? LayerStack.DamagedDetail : null)
                ?? (
                    standing.IsJoined
                        ? standing.NeedsRepair
                            ? "it may lack something and is compared with the others"
                            : null
                        : "it joins the partition"
                ),
            IsDamagedPartition = replica.HasDamagedRun,
            Keys = figures.Keys,
            Bytes = figures.Bytes,
            Eventual = new EventualReplicaReport(
                standing.Epoch,
                standing.IsJoined,
                standing.NeedsRepair,
                figures.Root,
                figures.Conflicted,
                figures.Mortal,
                figures.Conflicts,
                LastAgreement
            ),
        };
    }

    public override Task CloseAsync(IScheduler scheduler)
    {
        var replica = Replica!;
        _wasClosedDamaged = replica.HasDamagedRun;
        Replica = null;
        return scheduler.RunAsync(replica.CloseAsync).Unwrap();
    }

    /// <param name="Cause">Why the log does not open.</param>
    /// <param name="Remains">The last record that a salvage would keep.</param>
    internal sealed record LogDamage(WalCorruptionException Cause, Lsn Remains);
}
