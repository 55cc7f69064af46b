using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Life;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Topology;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Ranges;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Maintenance;

/// <summary>
/// Changes the voters of ranges that are led here: finishes changes that were begun, replaces voters that are lost with
/// their disks, and moves the range to the nodes that should hold it. The range's log is authoritative; its row in the
/// catalog follows, and replicas that take no part any more are deleted after that. After a crash in between, the
/// next leader goes on from the log and the row.
/// </summary>
internal sealed class VoterChanges(
    NodeOptions node,
    MetaCache meta,
    LiveNodes live,
    HealthMonitor health,
    CopyRoom room,
    LeaderHandover handover,
    IGrainFactory grains,
    TimeProvider time,
    ILogger<SupervisorDriver> logger
)
{
    /// <summary>
    /// Ranges that this node moves at a time: each is read from its disk and sent over its network beside what clients
    /// want.
    /// </summary>
    private const int MaxMovesAtOnce = 2;

    /// <summary>How long a new replica may make no progress while it catches up.</summary>
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromMinutes(10);

    /// <summary>How long a step of a change may take to commit.</summary>
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan WatchInterval = TimeSpan.FromSeconds(1);

    private int _moving;

    /// <summary>What this leader should do about its voters next; null for nothing.</summary>
    public Func<CancellationToken, Task>? FindWork(RangeLeader leader)
    {
        var configuration = leader.Configuration;
        if (configuration.IsJoint)
            return stopping =>
                RunAsync(
                    leader,
                    configuration.ToString(),
                    ReplicaHostLog.NotFinished,
                    () => FinishAsync(leader, stopping),
                    stopping
                );
        var move = meta.Current?.FindMove(leader.Range);
        if (
            leader.LostVoters is [var lost, ..]
            && live.Find(lost.Node) is not null
            && !room.HasRefused(lost.Node, leader.Range)
            && (move is null || move.Target.Contains(lost.Node, StringComparer.Ordinal))
        )
            return stopping =>
                RunAsync(
                    leader,
                    lost.ToString(),
                    ReplicaHostLog.NotReplaced,
                    () => ReplaceAsync(leader, lost, stopping),
                    stopping
                );
        if (meta.Find(leader.Range) is not { } row || !CatalogRange.IsFormed(row))
            return null;
        if (!row.Replicas.ToHashSet().SetEquals(configuration.Voters))
            return stopping => RecordAsync(leader, sent: 0, stopping);
        if (
            move is null
            || meta.Current!.FindActive(row.Keyspace) is null
            || meta.Current.FindSplit(leader.Range) is not null
        )
            return null; // replicas of a range that was split stay until those of the new range beside them are filled
        if (!move.IsReached)
            // A leader whose disk is full hands the range over first.
            return leader.FullReason is null ? FindMove(leader, move) : null;
        if (!leader.HasSettledVoters || !(move.Leaving ?? []).Any(CanDelete))
            return null;
        return stopping =>
            RunAsync(
                leader,
                configuration.ToString(),
                ReplicaHostLog.NotFinished,
                () => DeleteOldAsync(leader, stopping),
                stopping
            );
    }

    private Func<CancellationToken, Task>? FindMove(RangeLeader leader, MoveRow move)
    {
        var voters = leader.Configuration.Voters;
        string[] names = [.. voters.Select(voter => voter.Node)];
        if (names.ToHashSet(StringComparer.Ordinal).SetEquals(move.Target))
            return stopping => RecordAsync(leader, sent: 0, stopping);
        if (SplitLeftovers.WouldBeCopied(meta.Current, leader.Replica))
            return null;
        if (
            VoterSteps.Next(names, node.Name, move.Target, health.View.CanLead, CanTakeOver, meta.Current!.RegionOf)
                is not { } wanted
            || wanted.Any(name => room.HasRefused(name, leader.Range))
            || Volatile.Read(ref _moving) >= MaxMovesAtOnce
        )
            return null;

        bool CanTakeOver(string name) =>
            health.View.CanLead(name) && leader.IsCaughtUp(Array.Find(voters, voter => voter.Node == name)!.Id);

        return async stopping =>
        {
            Interlocked.Increment(ref _moving);
            try
            {
                await MoveAsync(leader, wanted, move.Target, stopping);
            }
            finally
            {
                Interlocked.Decrement(ref _moving);
            }
        };
    }

    private async Task RunAsync(
        RangeLeader leader,
        string what,
        Action<ILogger, RangeId, string, string> log,
        Func<Task> work,
        CancellationToken stopping
    )
    {
        try
        {
            await work();
        }
        catch (Exception exception)
            when (exception is not OperationCanceledException || !stopping.IsCancellationRequested)
        {
            log(logger, leader.Range, what, exception.Message);
        }
    }

    /// <summary>
    /// Finishes a change of voters that an earlier leader began, or that failed for lack of disk space.
    /// </summary>
    private async Task FinishAsync(RangeLeader leader, CancellationToken stopping)
    {
        await ChangeAsync(leader, leader.Configuration.Voters, StepTimeout);
        await RecordAsync(leader, sent: 0, stopping);
    }

    private async Task ReplaceAsync(RangeLeader leader, ReplicaDescriptor lost, CancellationToken stopping)
    {
        var fresh = await PrepareAsync(leader, lost.Node, lost.Id);
        ReplicaHostLog.Replacing(logger, leader.Range, lost.ToString(), fresh.ToString());
        await ChangeAsync(
            leader,
            [.. leader.Configuration.Voters.Select(voter => voter == lost ? fresh : voter)],
            CatchUpTimeout
        );
        await RecordAsync(leader, sent: 0, stopping);
    }

    private async Task MoveAsync(
        RangeLeader leader,
        IReadOnlyList<string> wanted,
        string[] target,
        CancellationToken stopping
    )
    {
        var before = leader.Configuration.Voters;
        try
        {
            var voters = new List<ReplicaDescriptor>();
            foreach (var name in wanted)
                voters.Add(
                    Array.Find(before, voter => voter.Node == name) ?? await PrepareAsync(leader, name, lost: null)
                );
            ReplicaHostLog.Moving(
                logger,
                leader.Range,
                string.Join(", ", before.Select(voter => voter.Node)),
                string.Join(", ", wanted)
            );
            using var copying = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            var changing = leader.ChangeMembershipAsync([.. voters], CatchUpTimeout, copying.Token);
            await WatchAsync(
                leader.Range,
                [.. wanted.Except(before.Select(voter => voter.Node), StringComparer.Ordinal)],
                target,
                changing,
                copying
            );
            if (await changing is { } failure)
                ReplicaHostLog.NotMoved(logger, leader.Range, string.Join(", ", wanted), failure.Detail);
            else
                await RecordAsync(
                    leader,
                    voters.Except(before).Sum(newcomer => leader.BytesSentTo(newcomer.Id)),
                    stopping
                );
        }
        catch (Exception exception)
            when (exception is not OperationCanceledException || !stopping.IsCancellationRequested)
        {
            ReplicaHostLog.NotMoved(logger, leader.Range, string.Join(", ", wanted), exception.Message);
        }
    }

    /// <summary>
    /// Copying a large range takes long. It is given up when the range is wanted elsewhere by now, or the new node is
    /// down.
    /// </summary>
    private async Task WatchAsync(
        RangeId range,
        string[] newcomers,
        string[] target,
        Task changing,
        CancellationTokenSource copying
    )
    {
        while (await Task.WhenAny(changing, Task.Delay(WatchInterval, time, CancellationToken.None)) != changing)
        {
            var isWanted =
                meta.Current?.FindMove(range) is { } move
                && move.Target.ToHashSet(StringComparer.Ordinal).SetEquals(target);
            if (!isWanted || Array.Exists(newcomers, name => live.Find(name) is null))
                await copying.CancelAsync();
        }
    }

    private static async Task ChangeAsync(RangeLeader leader, ReplicaDescriptor[] voters, TimeSpan timeout)
    {
        if (await leader.ChangeMembershipAsync(voters, timeout) is { } failure)
            throw new InvalidOperationException(failure.Detail);
    }

    /// <summary>
    /// Prepares a replica on a node: the range's reader there, the unused one of an earlier attempt, or a new one.
    /// The node must have room for the copy.
    /// </summary>
    /// <param name="leader">The range's leader.</param>
    /// <param name="name">The node.</param>
    /// <param name="lost">The replica there that is to be replaced; null when the node has none.</param>
    /// <param name="isUnfilled">Whether a new one should wait for the replica beside it to fill it.</param>
    public async Task<ReplicaDescriptor> PrepareAsync(
        RangeLeader leader,
        string name,
        Guid? lost,
        bool isUnfilled = false
    )
    {
        var home = grains.GetGrain<INodeGrain>(name);
        var report = await home.ReportAsync();
        if (report.Replicas.FirstOrDefault(replica => replica.Range == leader.Range) is { } there)
        {
            // Never reuse a replica that is leaving: a request to delete it may be under way.
            var votes = there.Replica != lost && leader.Configuration.Contains(there.Replica);
            var hasLeft = (meta.Current?.FindMove(leader.Range)?.Leaving ?? []).Any(left => left.Id == there.Replica);
            if (there.Replica != lost && !votes && !hasLeft && there.State != ReplicaState.Broken)
            {
                if (!leader.Readers.Any(reader => reader.Id == there.Replica))
                    await ReserveAsync(leader, name);
                return new ReplicaDescriptor(name, there.Replica);
            }

            if (!votes && await home.RemoveReplicaAsync(leader.Range, there.Replica, leader.Epoch) is { } kept)
                throw new InvalidOperationException(kept.Detail);
        }

        await ReserveAsync(leader, name);
        var fresh = new ReplicaDescriptor(name, Guid.NewGuid());
        return
            await home.CreateReplicasAsync(
                new ReplicaCreation(
                    Guid.Parse(report.Incarnation),
                    [new PlannedReplica(leader.Range, fresh.Id, RangeConfiguration.Unknown) { IsUnfilled = isUnfilled }]
                )
            )
                is { } refused
            ? throw new InvalidOperationException(refused.Detail)
            : fresh;
    }

    private async Task ReserveAsync(RangeLeader leader, string name)
    {
        var request = new RoomRequest(leader.Range, ((ILoggedReplica)leader.Replica).Size.Bytes, Waiting: leader.Range);
        if (await room.ReserveAsync(name, request) is { } refused)
            throw new InvalidOperationException(refused.Detail);
    }

    /// <summary>
    /// Copies the voters from the range's log to its row in the catalog, and notes whether it is where it should be.
    /// </summary>
    private async Task RecordAsync(RangeLeader leader, long sent, CancellationToken stopping)
    {
        try
        {
            while (
                leader is { IsStopped: false, HasLease: true }
                && leader.Configuration is { IsJoint: false, Voters: var voters }
            )
            {
                var snapshot = await meta.RefreshAsync(stopping);
                if (snapshot.FindRange(leader.Range) is not { } range)
                    return;
                var move = snapshot.FindMove(leader.Range);
                if (range.Replicas.ToHashSet().SetEquals(voters) && move is not { IsReached: false })
                    return;
                if (
                    await meta.TryChangeAsync(
                        snapshot,
                        snapshot.Catalog,
                        Record(snapshot, range, voters, sent),
                        stopping
                    )
                )
                    return;
            }
        }
        catch (Exception exception)
            when (exception is not OperationCanceledException || !stopping.IsCancellationRequested)
        {
            ReplicaHostLog.NotRecorded(logger, leader.Range, exception.Message);
        }
    }

    private static IEnumerable<MetaChange> Record(
        MetaSnapshot snapshot,
        RangeDescriptor range,
        ReplicaDescriptor[] voters,
        long sent
    )
    {
        var ordered = range
            .Replicas.Select(replica => Array.Find(voters, voter => voter.Node == replica.Node))
            .OfType<ReplicaDescriptor>();
        var (move, readers) = (snapshot.FindMove(range.Id), ReaderPlacement.AfterVoters(snapshot, range, voters));
        var changed = range with
        {
            Replicas = [.. ordered.Union(voters)],
            Readers = readers.Length == 0 ? null : readers,
        };
        yield return MetaChange.Put(
            MetaRows.RangeKey(range.Id),
            move is null ? changed : OperationRows.WithOrder(changed, move.Target)
        );
        if (move is null)
            yield break;
        var left = range.Replicas.Except(readers);
        yield return MetaChange.Put(
            MetaRows.MoveKey(range.Id),
            move with
            {
                IsReached = changed.Nodes.ToHashSet(StringComparer.Ordinal).SetEquals(move.Target),
                Moved = (move.Moved ?? 0) + sent,
                Leaving =
                [
                    .. (move.Leaving ?? [])
                        .Union(left)
                        .Where(replica => !Array.Exists(voters, voter => voter.Node == replica.Node)),
                ],
            }
        );
    }

    private bool CanDelete(ReplicaDescriptor replica) => live.Find(replica.Node) is not null || IsRemoved(replica.Node);

    private bool IsRemoved(string name) => meta.Current?.FindNode(name) is null or { State: NodeState.Removed };

    /// <remarks>
    /// A replica refuses if it has promised a higher epoch than the leader's. Old voters can do that among themselves,
    /// if all were replaced and have not learned it yet. Then the leader campaigns again, which raises its epoch.
    /// </remarks>
    private async Task DeleteOldAsync(RangeLeader leader, CancellationToken stopping)
    {
        var snapshot = await meta.RefreshAsync(stopping);
        if (snapshot.FindMove(leader.Range) is not { IsReached: true, Leaving: { } leaving } move)
            return;
        var (kept, isOutbid) = (new List<ReplicaDescriptor>(), false);
        foreach (var replica in leaving.Where(replica => !IsRemoved(replica.Node)))
        {
            var isLive = live.Find(replica.Node) is not null;
            if (
                isLive
                && await grains
                    .GetGrain<INodeGrain>(replica.Node)
                    .RemoveReplicaAsync(leader.Range, replica.Id, leader.Epoch)
                    is null
            )
                continue;
            kept.Add(replica);
            isOutbid |= isLive;
        }

        if (kept.Count < leaving.Length)
            await meta.TryChangeAsync(
                snapshot,
                snapshot.Catalog,
                [MetaChange.Put(MetaRows.MoveKey(leader.Range), move with { Leaving = [.. kept] })],
                stopping
            );
        if (isOutbid && leader is { IsStopped: false, HasLease: true })
            await handover.RunAsync(leader, node.Name, ElectionReason.Move, stopping);
    }
}
