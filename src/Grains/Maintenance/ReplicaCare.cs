using System.Collections.Concurrent;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Ranges;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Maintenance;

/// <summary>
/// Keeps the node's ranges led and complete. It campaigns when a leader is silent, because the grain directory keeps
/// pointing to a hanging node until the cluster declares it dead. It finishes changes of voters, replaces voters that
/// lost their disks, keeps the readers, and returns leadership to the first node in the range's order once that node is
/// up to date.
/// </summary>
internal sealed class ReplicaCare(
    NodeOptions node,
    NodeStorage storage,
    ReplicaHost host,
    MetaCache meta,
    LiveNodes live,
    LocalRanges local,
    LeaderHandover handover,
    FailedHeirs failedHeirs,
    ReturnedNodes returned,
    VoterChanges voters,
    ReaderChanges readers,
    RangeSplits splits,
    LeaderRoutes routes,
    IGrainFactory grains,
    TimeProvider time,
    ILogger<ReplicaCare> logger
) : BackgroundLoop(time, logger)
{
    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan PauseBetweenAttempts = TimeSpan.FromSeconds(1);

    /// <summary>How long after the end of a lease no node campaigns: the old leader may be about to report.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(100);

    /// <summary>How long the next node waits for the previous one to win its election.</summary>
    private static readonly TimeSpan TurnLength = TimeSpan.FromMilliseconds(500);

    /// <summary>At most so many ranges are woken in one round for each reason, except for splits.</summary>
    private const int MaxWakesAtOnce = 16;

    private readonly ConcurrentDictionary<RangeId, long> _lastAttempt = new();
    private readonly CatchUpPauses _catchUps = new(time);
    private readonly ConcurrentDictionary<RangeId, Task> _repairs = new();
    private readonly ConcurrentDictionary<RangeId, bool> _silent = new();
    private long _lastSearch;

    protected override TimeSpan Period => Round;

    protected override Task RoundAsync(CancellationToken stopping)
    {
        Guard(NoteSilos);
        foreach (var slot in host.Open)
            Guard(() => Maintain(slot.Range, slot, stopping));
        Guard(WakeRanges);
        return Task.CompletedTask;
    }

    protected override void LogFailure(Exception exception) => ReplicaHostLog.RoundFailed(Logger, exception);

    private void Guard(Action work)
    {
        try
        {
            work();
        }
        catch (Exception exception)
        {
            ReportFailure(exception);
        }
    }

    /// <summary>Runs in every round: a return shows only to a node that has noted the old silo.</summary>
    private void NoteSilos()
    {
        foreach (var name in live.Names())
        {
            if (live.Find(name) is { } silo)
                returned.Note(name, silo);
        }
    }

    private void Maintain(RangeId range, ReplicaSlot slot, CancellationToken stopping)
    {
        if (IsCutOff(slot))
        {
            // No quorum will answer, so the callers of a leader get their answers now.
            slot.Leader?.SkipDrain();
            if (slot.Leader is { IsStopped: false } cutOff)
                _ = cutOff.DisposeAsync().AsTask();
        }
        else if (slot is { Leader: { IsStopped: false } leader })
        {
            _silent.TryRemove(range, out _);
            readers.Follow(leader);
            if (leader.HasLease)
                RepairOrHandOver(range, leader, stopping);
            else if (leader.ShouldGiveUp && MayTry(range))
                StepDown(range, leader, stopping);
        }
        else if (
            slot is { Leader: null, Acceptor: { ExpectsLeader: true } acceptor }
            && IsMyTurn(range, acceptor)
            && MayTry(range)
        )
        {
            if (_silent.TryAdd(range, true))
                ReplicaHostLog.Standing(Logger, range);
            handover.AskAsync(range, node.Name, CancellationToken.None).Ignore();
        }
    }

    /// <summary>
    /// Whether the voters in the replica's log have no majority in the regions that this node reaches.
    /// </summary>
    private bool IsCutOff(ReplicaSlot slot) =>
        live.UnreachableRegions.Count > 0
        && slot.Acceptor?.Configuration.Voters is [_, ..] voting
        && voting.Count(voter => live.UnreachableRegionOf(voter.Node) is not null) * 2 >= voting.Length;

    /// <summary>
    /// The voters campaign in turn, in the range's order, so that they do not compete. The first one waits only for the
    /// end of the lease. One that lacks memory comes after all others.
    /// </summary>
    private bool IsMyTurn(RangeId range, ReplicaAcceptor acceptor)
    {
        var over = acceptor.LeaseOverFor;
        if (host.IsLeaving || over < TimeSpan.Zero || meta.Find(range) is not { } descriptor)
            return false;
        var leader = acceptor.LeaderNode;
        var turn = descriptor
            .Nodes.Where(name => name == node.Name || (name != leader && live.Find(name) is not null))
            .OrderByDescending(live.CanLead)
            .ToList()
            .IndexOf(node.Name);
        return turn >= 0
            && over > Margin + (TurnLength * (acceptor.IsPaused ? turn + descriptor.Replicas.Length : turn));
    }

    private void RepairOrHandOver(RangeId range, RangeLeader leader, CancellationToken stopping)
    {
        if ((splits.FindWork(leader) ?? voters.FindWork(leader)) is { } work)
            Repair(leader, () => work(stopping));
        else if (FindPreferredLeader(leader) is not null && MayTry(range))
            _ = HandOverAsync(leader, stopping);
        else if (readers.FindWork(leader) is { } change)
            Repair(leader, () => change(stopping));
    }

    /// <summary>
    /// A leader without a quorum still keeps followers that hear it from electing another one. So it steps down, and
    /// asks another node to campaign.
    /// </summary>
    private void StepDown(RangeId range, RangeLeader leader, CancellationToken stopping)
    {
        ReplicaHostLog.GivingUp(Logger, range);
        var next = live.FirstToLead((meta.Find(range)?.Nodes ?? []).Where(name => name != node.Name));
        if (next is null)
            _ = leader.DisposeAsync().AsTask();
        else
            handover.RunAsync(leader, next, stopping).Ignore();
    }

    /// <summary>
    /// Wakes ranges that need a leader although nobody asks them anything: one whose replica this node has lost, so
    /// that it is replaced; one that went idle while a voter was away, so that the voter catches up; and both parts of
    /// one that was split, because only the old range can fill the replicas of the new one, and keeps its log until
    /// that is led.
    /// </summary>
    private void WakeRanges()
    {
        var now = Time.GetTimestamp();
        if (meta.Current is not { } snapshot || Time.GetElapsedTime(_lastSearch, now) < PauseBetweenAttempts)
            return;
        _lastSearch = now;
        Forget(snapshot);
        var lost = snapshot.Ranges.Where(range =>
            snapshot.FindKeyspace(range.Keyspace) is not { Keyspace.Family: KeyspaceFamily.Eventual }
            && range.On(node.Name) is { } replica
            && storage.FindReplica(range.Id)?.Id != replica.Id
        );
        var split = snapshot
            .Splits.Where(split => split.New.On(node.Name) is not null)
            .SelectMany(split => split.IsDivided ? [split.Range, split.New.Id] : new[] { split.Range });
        foreach (
            var range in lost.Select(range => range.Id)
                .Take(MaxWakesAtOnce)
                .Concat(split)
                .Concat(TakeDueCatchUps(snapshot))
                .Where(range => local.Find(range) is null && MayTry(range))
        )
            grains.GetGrain<IKeyRangeGrain>(range.Value).WakeAsync().Ignore();
    }

    private List<RangeId> TakeDueCatchUps(MetaSnapshot snapshot)
    {
        _catchUps.Review(
            isLed: range => host.FindSlot(range)?.Leader is not null,
            lacksRecords: range => host.FindSlot(range)?.LeftBehind is not null
        );
        return
        [
            .. snapshot
                .Ranges.Select(range => range.Id)
                .Where(range =>
                    host.FindSlot(range) is { Leader: null, LeftBehind: { } behind }
                    && Array.Exists(behind, voter => live.Find(voter.Node) is not null)
                    && _catchUps.TakeTurn(range, string.Join(' ', behind.Select(voter => live.Find(voter.Node))))
                )
                .Take(MaxWakesAtOnce),
        ];
    }

    /// <summary>Removes what is kept about deleted ranges.</summary>
    private void Forget(MetaSnapshot snapshot)
    {
        bool IsGone(RangeId range) => snapshot.FindRange(range) is null && host.FindOpen(range) is null;
        foreach (var range in _lastAttempt.Keys.Where(IsGone))
            _lastAttempt.TryRemove(range, out _);
        foreach (var range in _silent.Keys.Where(IsGone))
            _silent.TryRemove(range, out _);
        foreach (var (range, _) in _repairs.Where(repair => repair.Value.IsCompleted && IsGone(repair.Key)))
            _repairs.TryRemove(range, out _);
        routes.ForgetAll(IsGone);
    }

    /// <summary>Limits the attempts for a range to one per pause.</summary>
    private bool MayTry(RangeId range)
    {
        var now = Time.GetTimestamp();
        if (_lastAttempt.TryGetValue(range, out var last) && Time.GetElapsedTime(last, now) < PauseBetweenAttempts)
            return false;
        _lastAttempt[range] = now;
        return true;
    }

    /// <summary>
    /// The node that should lead the range instead of this one; null if there is none. It is the first live node in the
    /// range's order whose clock is right, if its replica is up to date and it has neither just come back nor just lost
    /// such an election. If this node's disk is full, it is any live node with an up-to-date replica and free space.
    /// </summary>
    private string? FindPreferredLeader(RangeLeader leader)
    {
        if (leader.WhyFull is not null)
            return leader.FindCaughtUp() is { } roomy && live.Find(roomy.Node) is not null ? roomy.Node : null;
        if (meta.Current?.FindMove(leader.Range) is { IsReached: false } move)
            return FindNextLeader(leader, move);
        var replicas = meta.Find(leader.Range)?.Replicas ?? [];
        var first = live.FirstToLead(replicas.Select(replica => replica.Node));
        if (
            first is null
            || first == node.Name
            || failedHeirs.MustWait(leader.Range, first)
            || WaitsUntilSettled(first)
        )
            return null;
        var preferred = replicas.First(replica => replica.Node == first).Id;

        // A full node would refuse the writes that this one takes.
        return leader.IsCaughtUp(preferred) && !leader.IsMemoryFull(preferred) ? first : null;
    }

    /// <summary>A node that must not lead, such as one whose clock is wrong, does not wait.</summary>
    private bool WaitsUntilSettled(string heir) =>
        live.Find(heir) is { } silo && returned.IsSettling(heir, silo) && live.CanLead(node.Name);

    /// <summary>
    /// While a range moves, a leader that should leave hands it to any voter that stays; one that stays keeps it.
    /// </summary>
    private string? FindNextLeader(RangeLeader leader, MoveRow move) =>
        move.Target.Contains(node.Name, StringComparer.Ordinal)
            ? null
            : Array.Find(move.Target, name =>
                live.CanLead(name)
                && !failedHeirs.MustWait(leader.Range, name)
                && Array.Find(leader.Configuration.Voters, voter => voter.Node == name) is { } voter
                && leader.IsCaughtUp(voter.Id)
            );

    /// <summary>
    /// Refreshes the view first. If the order has just changed, an old view would send the leadership back.
    /// </summary>
    private async Task HandOverAsync(RangeLeader leader, CancellationToken stopping)
    {
        try
        {
            await meta.RefreshAsync(stopping);
            if (leader.IsStopped || FindPreferredLeader(leader) is not { } preferred)
                return;
            ReplicaHostLog.HandingOver(Logger, leader.Range, preferred);
            await handover.RunAsync(leader, preferred, stopping);
        }
        catch (GrainDbException)
        {
            // The meta range cannot be read now, or the database is being created. A later round tries again.
        }
        catch (Exception exception)
            when (exception is not OperationCanceledException || !stopping.IsCancellationRequested)
        {
            ReportFailure(exception);
        }
    }

    /// <summary>Starts a repair, unless one of this range is still running or has just ended.</summary>
    private void Repair(RangeLeader leader, Func<Task> repair)
    {
        if ((!_repairs.TryGetValue(leader.Range, out var running) || running.IsCompleted) && MayTry(leader.Range))
            _repairs[leader.Range] = repair();
    }
}
