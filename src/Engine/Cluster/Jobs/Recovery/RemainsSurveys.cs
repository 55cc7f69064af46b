using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Failover;
using GrainDb.Engine.Jobs.Successions;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Regions;

namespace GrainDb.Engine.Jobs.Recovery;

/// <summary>Tells the node that prepares a recovery what one of this node's replicas has. Changes nothing.</summary>
internal sealed class RemainsSurveys(INodes nodes, IReplicaStore store, ICatalog catalog)
{
    /// <summary>Null if the replica is gone, or nothing of its log can be used. Blocks.</summary>
    public async Task<ReplicaRemains?> AnswerAsync(RemainsSurvey survey)
    {
        if (store.Find(survey.Holder) is not { } entry)
            return null;
        if ((await store.OpenAsync(survey.Holder, entry.Id)).Acceptor is not { } acceptor)
            return store.Find(survey.Holder) is not { IsBroken: false, IsRetired: false }
                ? null
                : throw new GrainDbException(
                    Failure.NotApplied(
                        ErrorCode.Unavailable,
                        $"node {nodes.Self} cannot open its replica of range {survey.Holder} now; its log says why"
                    )
                );

        try
        {
            return Answer(survey, acceptor);
        }
        catch (WalCorruptionException damage)
        {
            // Its log and its vote count. Only the operator may decide to go on without them.
            throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.Corruption,
                    $"{damage.Message}. Restart node {nodes.Self}, which then keeps what is sound of this replica. "
                        + "If the error stays, stop the node and move this replica's folder away"
                )
            );
        }
    }

    private ReplicaRemains Answer(RemainsSurvey survey, ReplicaAcceptor acceptor)
    {
        var replica = acceptor.Replica;
        var (log, whole) = (replica.Log, survey.Parts is [] ? null : replica.ReadWholeLog());
        using var versions = whole?.Store;
        return new(
            survey.Holder,
            new(nodes.Self, acceptor.Id),
            log.LastEpoch,
            log.LastLsn,
            log.LastTimestamp,
            acceptor.Configuration,
            CanVote: !acceptor.IsRecovering,
            [.. survey.Parts.Select(part => Read(replica, whole!, part, survey.Window))]
        )
        {
            Generation = replica.Bound?.Generation ?? 0,
        };
    }

    private RangeRemains Read(RangeReplica replica, RangeReplica whole, RangeDescriptor part, LossSurvey? window)
    {
        // The log may still have keys that the replica has removed after a split.
        Timestamp? held;
        lock (replica.Gate)
            held = replica.FindHeldUntil(part.Start) is null ? null : whole.FindHeldUntil(part.Start);
        if (held is not { } until)
            return new(0, Timestamp.Zero, [], [], []);
        var decided = whole.Transactions.Decisions.Capture().Where(decision => decision.Commit > window?.After);
        var remains = new RangeRemains(
            whole.Store.Keys,
            until == Timestamp.Max ? whole.Log.LastTimestamp : until,
            Committed: [],
            [.. whole.Transactions.Prepared.ByAge.Select(each => each.Id)],
            [.. decided.Select(each => each.Id)]
        );
        try
        {
            var committed = window is null
                ? []
                : LaterWrites.FindKeptParts(whole, part, window, other => (catalog.Find(other) ?? part).Keyspace);
            remains = remains with { Committed = [.. committed.Distinct().Take(FailoverSurveys.MaxParts)] };
            return remains with { Keys = VersionPages.ReadNewest(whole, part).LongCount() };
        }
        catch (WalCorruptionException damage) when (damage.Gap is not null)
        {
            return remains with { IsDamaged = true }; // the operator can give the block up, and keep the rest
        }
    }
}
