using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Topology;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Moves;

/// <summary>
/// Changes the voters of ranges that are led here: finishes changes that were begun, replaces voters that are lost with
/// their disks, and moves the range to the nodes that should hold it. The range's log is authoritative; its row in the
/// catalog follows, and replicas that take no part any more are deleted after that. After a crash in between, the
/// next leader goes on from the log and the row.
/// </summary>
internal sealed class VoterChanges(
    INodes nodes,
    ICatalog catalog,
    CopyRoom room,
    NewReplicas replicas,
    LeaderHandover handover,
    TimeProvider time,
    ILogger<Supervision> logger
) : ILeaderJob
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

    public JobStep? Next(RangeLeader leader)
    {
        var (range, configuration) = (leader.Range, leader.Configuration);
        if (configuration.IsJoint)
            return Finishing(leader, FinishAsync);

        if (catalog.Find(range) is not { } row)
            return null;
        var isFormed = CatalogRange.IsFormed(row);
        var isRowBehind = isFormed && !HasVoters(row, configuration);
        var move = catalog.Current?.FindMove(range);

        // Only voters in the row can campaign. After two changes without it, a majority might have none of them.
        // The view may be ahead of the catalog's own row, which this node must save first.
        if (
            leader.LostVoters is [var lost, ..]
            && (
                !isRowBehind
                || HasVoters(catalog.Current?.FindRange(range), configuration)
                || ControlFaults.ReplaceBeforeRow
            )
            && (CanReplace(leader, lost) || ControlFaults.ReplaceWithoutQuorum)
            && nodes.IsUp(lost.Node)
            && !room.HasRefused(lost.Node, range)
            && Keeps(move, lost.Node)
        )
            return Replacing(leader, lost);
        if (isRowBehind)
            return Recording(leader);

        if (
            !isFormed
            || move is null
            || catalog.Current!.FindActive(row.Keyspace) is null
            || catalog.Current.FindSplit(range) is not null
        )
            return null; // replicas of a range that was split stay until those of the new range beside them are filled
        if (!move.IsReached)
            return leader.FullReason is null ? FindMove(leader, move) : null; // with a full disk it hands over first
        return leader.HasSettledVoters && (move.Leaving ?? []).Any(CanDelete)
            ? Finishing(leader, DeleteOldAsync)
            : null;
    }

    private static bool HasVoters(RangeDescriptor? row, RangeConfiguration configuration) =>
        row?.Replicas.ToHashSet().SetEquals(configuration.Voters) == true;

    /// <summary>
    /// A change that cannot commit must not reach the log. It would need both the lost replica and the new one on the
    /// same node, so the return of the old disk would no longer help.
    /// </summary>
    private bool CanReplace(RangeLeader leader, ReplicaDescriptor lost) =>
        leader is { HasLease: true, Configuration.Voters: var voters }
        && (leader.HasQuorumSinceLossOf(lost.Id) || ReplicationFaults.TrustOldAnswers)
        && voters.Except(leader.LostVoters).Count(voter => nodes.IsUp(voter.Node)) * 2 > voters.Length;

    private JobStep Finishing(RangeLeader leader, Func<RangeLeader, CancellationToken, Task> run) =>
        new(
            leader.Range,
            stopping => run(leader, stopping),
            why => SupervisionLog.NotFinished(logger, leader.Range, leader.Configuration.ToString(), why)
        );

    private JobStep Replacing(RangeLeader leader, ReplicaDescriptor lost) =>
        new(
            leader.Range,
            stopping => ReplaceAsync(leader, lost, stopping),
            why => SupervisionLog.NotReplaced(logger, leader.Range, lost.ToString(), why)
        );

    private JobStep Recording(RangeLeader leader) =>
        new(
            leader.Range,
            stopping => RecordAsync(leader, sent: 0, stopping),
            why => SupervisionLog.NotRecorded(logger, leader.Range, why)
        );

    private JobStep? FindMove(RangeLeader leader, MoveRow move)
    {
        var voters = leader.Configuration.Voters;
        string[] names = [.. voters.Select(voter => voter.Node)];
        if (names.ToHashSet(StringComparer.Ordinal).SetEquals(move.Target))
            return Recording(leader);
        if (SplitLeftovers.WouldBeCopied(catalog.Current, leader.Replica))
            return null;
        if (
            VoterSteps.Next(
                names,
                nodes.Self,
                move.Target,
                nodes.Health.CanLead,
                CanTakeOver,
                catalog.Current!.RegionOf
            )
                is not { } wanted
            || wanted.Any(name => room.HasRefused(name, leader.Range))
            || Volatile.Read(ref _moving) >= MaxMovesAtOnce
        )
            return null;

        bool CanTakeOver(string name) =>
            nodes.Health.CanLead(name) && leader.IsCaughtUp(Array.Find(voters, voter => voter.Node == name)!.Id);

        return new(
            leader.Range,
            stopping => MoveAsync(leader, wanted, move.Target, stopping),
            why => SupervisionLog.NotMoved(logger, leader.Range, string.Join(", ", wanted), why)
        );
    }

    /// <summary>
    /// Finishes a change of voters that an earlier leader began, or that failed for lack of disk space.
    /// </summary>
    private async Task FinishAsync(RangeLeader leader, CancellationToken stopping)
    {
        var voters = leader.Configuration.Voters;
        if (await leader.ChangeMembershipAsync(voters, StepTimeout, CancellationToken.None) is { } failure)
            throw new InvalidOperationException(failure.Detail);
        await RecordAsync(leader, sent: 0, stopping);
    }

    private async Task ReplaceAsync(RangeLeader leader, ReplicaDescriptor lost, CancellationToken stopping)
    {
        var fresh = await replicas.PrepareAsync(leader, lost.Node, lost.Id);
        SupervisionLog.Replacing(logger, leader.Range, lost.ToString(), fresh.ToString());
        await CopyAndChangeAsync(
            leader,
            [.. leader.Configuration.Voters.Select(voter => voter == lost ? fresh : voter)],
            move => Keeps(move, lost.Node),
            stopping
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
        Interlocked.Increment(ref _moving);
        try
        {
            var voters = new List<ReplicaDescriptor>();
            foreach (var name in wanted)
                voters.Add(
                    Array.Find(before, voter => voter.Node == name)
                        ?? await replicas.PrepareAsync(leader, name, lost: null)
                );
            SupervisionLog.Moving(
                logger,
                leader.Range,
                string.Join(", ", before.Select(voter => voter.Node)),
                string.Join(", ", wanted)
            );
            foreach (var early in ControlFaults.DeleteBeforeCommit ? before.Except(voters) : [])
                await nodes.RemoveReplicaAsync(early.Node, leader.Range, early.Id, leader.Epoch);
            await CopyAndChangeAsync(
                leader,
                [.. voters],
                move => move?.Target.ToHashSet(StringComparer.Ordinal).SetEquals(target) == true,
                stopping
            );
            await RecordAsync(leader, voters.Except(before).Sum(newcomer => leader.BytesSentTo(newcomer.Id)), stopping);
        }
        finally
        {
            Interlocked.Decrement(ref _moving);
        }
    }

    /// <summary>
    /// Copying a large range takes long. It is given up when the range is wanted elsewhere by now, or the new node is
    /// down.
    /// </summary>
    private async Task CopyAndChangeAsync(
        RangeLeader leader,
        ReplicaDescriptor[] voters,
        Func<MoveRow?, bool> isWanted,
        CancellationToken stopping
    )
    {
        var newcomers = voters.Except(leader.Configuration.Voters).ToList();
        using var copying = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        Action giveUp = copying.Cancel; // CancelAsync would leave the caller's context
        var changing = leader.ChangeMembershipAsync(voters, CatchUpTimeout, copying.Token);
        while (await Task.WhenAny(changing, Task.Delay(WatchInterval, time, CancellationToken.None)) != changing)
        {
            var isInVain =
                !isWanted(catalog.Current?.FindMove(leader.Range)) || newcomers.Exists(each => !nodes.IsUp(each.Node));
            if (isInVain && !ControlFaults.CopyInVain)
                giveUp();
        }

        if (await changing is { } failure)
            throw new InvalidOperationException(failure.Detail);
    }

    private static bool Keeps(MoveRow? move, string node) =>
        move is null || move.Target.Contains(node, StringComparer.Ordinal);

    /// <summary>
    /// Copies the voters from the range's log to its row in the catalog, and notes whether it is where it should be.
    /// </summary>
    private Task<bool> RecordAsync(RangeLeader leader, long sent, CancellationToken stopping) =>
        catalog.UpdateAsync(
            snapshot =>
                leader is { IsStopped: false, HasLease: true, Configuration: { IsJoint: false, Voters: var voters } }
                && snapshot.FindRange(leader.Range) is { } range
                && (
                    !range.Replicas.ToHashSet().SetEquals(voters) || snapshot.FindMove(range.Id) is { IsReached: false }
                )
                    ? Record(snapshot, range, voters, sent)
                    : [],
            stopping
        );

    private static IEnumerable<MetaChange> Record(
        CatalogSnapshot snapshot,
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

    private bool CanDelete(ReplicaDescriptor replica) => nodes.IsUp(replica.Node) || IsRemoved(replica.Node);

    private bool IsRemoved(string name) => catalog.Current?.FindNode(name) is null or { State: NodeState.Removed };

    private async Task DeleteOldAsync(RangeLeader leader, CancellationToken stopping)
    {
        var snapshot = await catalog.RefreshAsync(stopping);
        if (snapshot.FindMove(leader.Range) is not { IsReached: true, Leaving: { } leaving } move)
            return;
        var (kept, isOutbid) = (new List<ReplicaDescriptor>(), false);
        foreach (var replica in leaving.Where(replica => !IsRemoved(replica.Node)))
        {
            var isLive = nodes.IsUp(replica.Node);
            if (isLive && await nodes.RemoveReplicaAsync(replica.Node, leader.Range, replica.Id, leader.Epoch) is null)
                continue;
            kept.Add(replica);
            isOutbid |= isLive;
        }

        if (kept.Count < leaving.Length)
            await catalog.TryWriteAsync(
                snapshot,
                [MetaChange.Put(MetaRows.MoveKey(leader.Range), move with { Leaving = [.. kept] })],
                stopping
            );
        if (isOutbid)
            await handover.RaiseEpochAsync(leader, stopping);
    }
}
