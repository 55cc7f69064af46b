using System.Collections.Concurrent;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Records;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Splits;

/// <summary>
/// Splits ranges that are led here: (1) a row of the catalog names the new range; (2) each node with a replica
/// makes an unfilled one of it, if it has the room; (3) the leader logs the split, and leads no more; (4) both ranges
/// get their rows, and are led again. Each node fills its new replica by itself (<see cref="SplitFilling"/>). If the
/// leader dies, the next one goes on from the row and the log.
/// </summary>
internal sealed class RangeSplits(
    INodes nodes,
    ReplicationOptions options,
    ControlOptions control,
    ICatalog catalog,
    MetaRequests requests,
    SplitCatalog splitRows,
    CopyRoom room,
    MajorityCheck majorities,
    Elections elections,
    TimeProvider time,
    ILogger<RangeSplits> logger
) : ILeaderJob
{
    /// <summary>For splits that nobody waits for. An attempt that fails may have written the catalog twice.</summary>
    public static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(30);

    /// <summary>How long all voters may take to have everything before the leader logs the split.</summary>
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(10);

    private readonly ConcurrentDictionary<RangeId, bool> _splitting = new();

    /// <summary>Splits a range.</summary>
    /// <param name="key">The first routing key of the new range; null for the middle.</param>
    /// <param name="cancellationToken">Ends the preparation.</param>
    /// <returns>The new range.</returns>
    /// <exception cref="GrainDbException">The range is not split, or the outcome is unknown.</exception>
    public async Task<RangeDescriptor> SplitAsync(RangeLeader leader, byte[]? key, CancellationToken cancellationToken)
    {
        if (!_splitting.TryAdd(leader.Range, true))
            throw Failed(ErrorCode.Unavailable, $"range {leader.Range} is being split");
        try
        {
            if (SagaCuts(leader.Descriptor) is [_, ..] cuts)
                key ??= cuts[cuts.Length / 2];
            key ??= await nodes.Scheduler.RunAsync(leader.FindMiddle)
                ?? throw Failed(ErrorCode.InvalidRequest, $"range {leader.Range} has fewer than two keys");
            while (true)
            {
                var snapshot = await requests.RefreshAsync(cancellationToken);
                var range = Check(snapshot, leader, key);
                var split = SplitRow.Plan(
                    snapshot,
                    range,
                    key,
                    leader.Configuration.Voters,
                    leader.Epoch,
                    nodes.IsUp,
                    nodes.NewId
                );
                if (control.MergesRanges)
                    split = split with { New = split.New with { SplitAt = leader.Replica.Clock.Now() } };
                var changed = snapshot.Catalog with { NextRangeId = snapshot.Catalog.NextRangeId + 1 };
                if (
                    await requests.TryChangeAsync(
                        snapshot,
                        changed,
                        [MetaChange.Put(MetaRows.SplitKey(range.Id), split)],
                        cancellationToken
                    )
                )
                    return await CarryOutAsync(leader, split, cancellationToken);
            }
        }
        finally
        {
            _splitting.TryRemove(leader.Range, out _);
        }
    }

    /// <summary>Where a range of sagas may be split, so that more nodes run them; none for any other range.</summary>
    public static byte[][] SagaCuts(RangeDescriptor range) =>
        SystemKeyspaces.HasSagas(range.Keyspace) ? SagaKeys.CutsInside(range) : [];

    /// <summary>Whether a split or a move of the range must end before it can be split.</summary>
    public static bool IsSplittingOrMoving(CatalogSnapshot snapshot, RangeId range) =>
        snapshot.FindSplit(range) is not null
        || snapshot.FindSplitInto(range) is not null
        || snapshot.FindMove(range) is { IsReached: false };

    public JobStep? Next(RangeLeader leader)
    {
        if (catalog.Current is not { } snapshot)
            return null;
        if (snapshot.FindSplitInto(leader.Range) is { IsDivided: true } done)
            return Step(leader.Range, stopping => splitRows.FinishAsync(done, stopping));
        return
            snapshot.FindSplit(leader.Range) is { IsDivided: false }
            && leader.HasSettledVoters
            && !_splitting.ContainsKey(leader.Range)
            && !ControlFaults.SplitInMemory
            ? Step(leader.Range, stopping => GoOnAsync(leader, stopping))
            : null;
    }

    private JobStep Step(RangeId range, Func<CancellationToken, Task> run) =>
        new(range, run, why => RangeSplitsLog.NotSplit(logger, range, why));

    /// <summary>Goes on with a split whose leader died before it was in the log.</summary>
    private async Task GoOnAsync(RangeLeader leader, CancellationToken stopping)
    {
        if (!_splitting.TryAdd(leader.Range, true))
            return;
        try
        {
            if (!leader.IsStopped && await splitRows.TryClaimAsync(leader, nodes.NewId, stopping) is { } claimed)
                await CarryOutAsync(leader, claimed, stopping);
        }
        finally
        {
            _splitting.TryRemove(leader.Range, out _);
        }
    }

    private static RangeDescriptor Check(CatalogSnapshot snapshot, RangeLeader leader, byte[] key)
    {
        if (
            snapshot.FindRange(leader.Range) is not { } range
            || snapshot.FindActive(range.Keyspace) is not { Keyspace: var keyspace }
        )
            throw Failed(ErrorCode.RangeNotFound, $"there is no range {leader.Range}");
        if (
            SystemNames.HasOwnData(keyspace.Name)
            && !Array.Exists(SagaCuts(range), cut => cut.AsSpan().SequenceEqual(key))
        )
            throw Failed(
                ErrorCode.Forbidden,
                $"range {range.Id} belongs to keyspace '{keyspace.Name}', whose ranges are not split"
                    + (SystemKeyspaces.HasSagas(keyspace.Name) ? " inside a bucket" : "")
            );
        if (!range.Contains(key) || key.AsSpan().SequenceEqual(range.Start))
            throw Failed(ErrorCode.InvalidRequest, $"the key is not inside range {range.Id}");
        if (snapshot.FindSplit(range.Id) is not null || snapshot.FindSplitInto(range.Id) is not null)
            throw Failed(ErrorCode.Unavailable, $"range {range.Id} has just been split; try again in a moment");
        // The record would name a generation that the range already has, and later leaders would not notice the split.
        if (snapshot.HasGrownSince(leader.Descriptor) && !MergingFaults.SplitOutdated)
            throw Failed(ErrorCode.Unavailable, $"range {range.Id} has just grown; try again in a moment");
        if (snapshot.FindMove(range.Id) is { IsReached: false } || !leader.HasSettledVoters)
            throw Failed(ErrorCode.Unavailable, $"range {range.Id} is changing its nodes; try again when it has");
        return range;
    }

    private async Task<RangeDescriptor> CarryOutAsync(
        RangeLeader leader,
        SplitRow split,
        CancellationToken cancellationToken
    )
    {
        RangeSplitsLog.Splitting(logger, split.Range, split.New.Id);
        try
        {
            await PrepareAsync(leader, split, cancellationToken);
        }
        catch
        {
            await GiveUpAsync(split, cancellationToken);
            throw;
        }

        var failure = await leader.SplitAsync(
            split.New.Start,
            split.New.Id,
            new RangeConfiguration(split.New.Replicas, [])
        );
        if (failure is { Outcome: Outcome.NotApplied })
        {
            // A leader that has ended leaves the decision to the next one.
            if (!leader.IsStopped)
                await GiveUpAsync(split, cancellationToken);
            else
                elections.AskToCampaign(split.Range, nodes.Self, ElectionReason.Split);
            throw new GrainDbException(failure);
        }

        // Whoever leads next looks into the log, and does the rest if this node cannot.
        if (failure is null && await TryDivideAsync(split, cancellationToken) is { } unknown)
            failure = unknown;
        elections.AskToCampaign(split.Range, nodes.Self, ElectionReason.Split);
        return failure is null ? split.New : throw new GrainDbException(failure);
    }

    /// <summary>
    /// Makes one attempt even after a cancellation, as <see cref="TryDivideAsync"/> does. The token ends only the
    /// waiting for an election.
    /// </summary>
    private Task GiveUpAsync(SplitRow split, CancellationToken cancellationToken) =>
        requests.RepeatAsync(() => splitRows.GiveUpAsync(split, CancellationToken.None), cancellationToken);

    private async Task<Failure?> TryDivideAsync(SplitRow split, CancellationToken cancellationToken)
    {
        try
        {
            await requests.RepeatAsync(() => splitRows.DivideAsync(split, CancellationToken.None), cancellationToken);
            return null;
        }
        catch (GrainDbException exception)
        {
            return Failure.Unknown(
                ErrorCode.OutcomeUnknown,
                $"range {split.Range} is split, and the catalog does not say so yet: {exception.AsDetail()}"
            );
        }
    }

    /// <summary>
    /// All voters must be there, have everything, and have room: then each of them soon fills the new replica beside
    /// it. After the record there is no way back.
    /// </summary>
    private async Task PrepareAsync(RangeLeader leader, SplitRow split, CancellationToken cancellationToken)
    {
        var snapshot = catalog.Current!;
        var voters = new RangeConfiguration(split.New.Replicas, []);

        // Even an empty part needs files.
        var bytes = await nodes.Scheduler.RunAsync(() => leader.Replica.MeasureCopy(split.New.Start, end: null));
        var request = new RoomRequest(split.New.Id, Math.Max(1, bytes), Waiting: split.Range);
        foreach (var replica in split.New.Replicas)
        {
            if (!nodes.IsUp(replica.Node) || snapshot.FindNode(replica.Node) is not { } row)
                throw Down(replica.Node);
            var creation = new ReplicaCreation(
                row.Incarnation,
                [new PlannedReplica(split.New.Id, replica.Id, voters) { IsUnfilled = true }]
            );
            var silent = Failure.NotApplied(
                ErrorCode.Unavailable,
                $"node {replica.Node} does not respond; a range is split when all its replicas are there"
            );
            var creating = CreateAsync(replica.Node, request, creation);
            await creating.OrDefaultAsync(CatchUpTimeout, time, cancellationToken);
            if ((creating.IsCompletedSuccessfully ? await creating : silent) is { } refused)
                throw new GrainDbException(refused);
        }

        await Task.WhenAll(
            (split.New.Readers ?? []).Select(reader => CreateReaderAsync(reader, request, cancellationToken))
        );
        await RequireRoomInCatalogAsync(cancellationToken);
        var budget = new TimeBudget(time, CatchUpTimeout);
        while (
            !leader.Configuration.Voters.All(voter =>
                voter.Id == leader.Replica.Options.Incarnation || leader.IsCaughtUp(voter.Id)
            )
        )
        {
            if (!await budget.TryPauseAsync(Round, cancellationToken))
                throw Failed(ErrorCode.Unavailable, $"not all replicas of range {leader.Range} are up to date");
        }
    }

    /// <exception cref="GrainDbException">The node of a voter is down.</exception>
    public void RequireUp(ReplicaDescriptor[] voters)
    {
        if (Array.Find(voters, voter => !nodes.IsUp(voter.Node)) is { } down)
            throw Down(down.Node);
    }

    /// <summary>
    /// The split's first row may have been the last that fitted into the catalog's log. Neither part would serve while
    /// the catalog refuses the rows that follow the record.
    /// </summary>
    public async Task RequireRoomInCatalogAsync(CancellationToken cancellationToken)
    {
        var meta = catalog.Find(RangeId.Meta)!;
        var facts = await majorities.SurveyAsync(meta.Nodes, cancellationToken);
        if (StepReadiness.LacksRoom(meta, facts))
            throw Failed(
                ErrorCode.Unavailable,
                $"the disk is full on {string.Join(", ", StepReadiness.FindFull(meta, facts))}; "
                    + "a range is split when a majority of the catalog's voters have free space"
            );
    }

    /// <summary>
    /// Only a refusal ends the split. A reader that is not created counts as lost, and the leader of the new range
    /// replaces it. The old reader keeps the keys until then.
    /// </summary>
    private async Task CreateReaderAsync(
        ReplicaDescriptor reader,
        RoomRequest request,
        CancellationToken cancellationToken
    )
    {
        if (!nodes.IsUp(reader.Node) || catalog.Current!.FindNode(reader.Node) is not { } row)
            return;
        var planned = new PlannedReplica(request.Range, reader.Id, RangeConfiguration.Unknown) { IsUnfilled = true };
        var creating = CreateAsync(reader.Node, request, new ReplicaCreation(row.Incarnation, [planned]));
        if (await creating.OrDefaultAsync(options.ReaderTimeout, time, cancellationToken) is { } refused)
            throw new GrainDbException(refused);
    }

    private async Task<Failure?> CreateAsync(string name, RoomRequest request, ReplicaCreation creation) =>
        await room.ReserveAsync(name, request) ?? await nodes.CreateReplicasAsync(name, creation);

    private static GrainDbException Down(string node) =>
        Failed(ErrorCode.Unavailable, $"node {node} is down; a range is split when all its replicas are there");

    private static GrainDbException Failed(ErrorCode code, string detail) => new(Failure.NotApplied(code, detail));
}

/// <summary>Log messages of leaders that split their ranges: event ids 2410–2419.</summary>
internal static partial class RangeSplitsLog
{
    [LoggerMessage(2410, LogLevel.Information, "range {Range}: its upper part becomes range {New}")]
    public static partial void Splitting(ILogger logger, RangeId range, RangeId @new);

    [LoggerMessage(
        2411,
        LogLevel.Warning,
        "range {Range}: its split is not finished yet: {Reason} (if this repeats, look for nodes that are down or full)"
    )]
    public static partial void NotSplit(ILogger logger, RangeId range, string reason);
}
