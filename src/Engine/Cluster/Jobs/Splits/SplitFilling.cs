using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Records;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Splits;

/// <summary>
/// Gives this node's replicas of new ranges their data: as soon as the replica of the old range has applied a split,
/// the one of the new range is filled from it. When that is done or given up, and the new range is led, the old replica
/// removes what left; a reader only when no range names it as an earlier copy. After a crash the record is applied
/// again, and with it this begins again.
/// </summary>
/// <remarks>
/// A node does not create a reader's new replica by itself when it applies a split. The new leader may ask for that
/// replica first, and would take it for lost.
/// </remarks>
internal sealed class SplitFilling(
    INodes nodes,
    IReplicaStore store,
    ILeaderHost host,
    ICatalog catalog,
    Elections elections,
    ReplicationOptions options,
    TimeProvider time,
    ILogger<SplitFilling> logger
)
{
    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RoundWhenFilled = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Whether a replica may remove the upper part: the new range is led, or gone again, and no range needs the keys
    /// there. A view from before the split does not know. A replica whose range was failed over must list the lost
    /// writes of both parts.
    /// </summary>
    public static bool MayRemove(CatalogSnapshot snapshot, RangeId range, Guid replica, SplitCodec.Head split) =>
        split.Right.Value < snapshot.Catalog.NextRangeId
        && snapshot.FindSplit(range)?.New.Id != split.Right
        && snapshot.FindSuccession(range) is null
        && !snapshot
            .FindDependents(replica)
            .Any(dependent => dependent.End is null || split.Key.Span.SequenceCompareTo(dependent.End) < 0);

    /// <summary>Runs until the open replica has no unfinished split. One call at a time for a range.</summary>
    public async Task FinishSplitsAsync(RangeId range, Action countFailure, CancellationToken stopping)
    {
        TimeBudget? patience = null;
        while (!stopping.IsCancellationRequested && host.FindOpen(range)?.Replica is { UnfinishedSplit: { } split } old)
        {
            var (pause, isFilled) = (Round, false);
            try
            {
                isFilled = await TryFillAsync(old, split, stopping);
                if (isFilled)
                    pause = RoundWhenFilled;
            }
            catch (Exception exception)
                when (exception is not OperationCanceledException || !stopping.IsCancellationRequested)
            {
                countFailure();
                SplitFillingLog.NotFilled(logger, split.Head.Right, range, exception.Message);
                pause = PauseAfterFailure;
            }

            // An unfilled replica has no vote, and a leader that loses another voter cannot fill it. So the upper part
            // stays for further attempts. But not for good: on a full disk the old replica needs its checkpoints.
            if (
                catalog.Current is { } snapshot
                && MayRemove(snapshot, range, old.Options.Incarnation, split.Head)
                && (isFilled || (patience ??= new TimeBudget(time, options.FillTimeout)).IsOver)
            )
            {
                try
                {
                    if (await nodes.Scheduler.RunAsync(() => old.TryFinish(split)))
                    {
                        patience = null;
                        continue;
                    }
                }
                catch (Exception exception)
                    when (exception
                            is IOException
                                or WalCorruptionException
                                or WalBrokenException
                                or ObjectDisposedException
                    )
                {
                    countFailure();
                    SplitFillingLog.NotFilled(logger, split.Head.Right, range, exception.Message);
                    pause = PauseAfterFailure;
                }
            }

            await Task.Delay(pause, time, stopping).Quietly();
        }
    }

    /// <returns>False: try again.</returns>
    private async Task<bool> TryFillAsync(RangeReplica old, RangeSplit split, CancellationToken stopping)
    {
        // The replica may have moved on since, when the record is applied again after a restart.
        var right = split.Head.Right;
        var voter = Array.Find(split.Head.Voters.Voters, each => each.Node == nodes.Self);
        if (store.Find(right) is not { IsUnfilled: true } entry || (voter is not null && voter.Id != entry.Id))
            return true; // a reader may still be created
        var (replica, isLost) = await store.OpenAsync(right, entry.Id);
        if (replica is not { IsUnfilled: true })
            return replica is not null || isLost;
        var started = time.GetTimestamp();
        if (!await nodes.Scheduler.RunAsync(() => replica.TryFill(old, split, stopping)))
            return false;
        store.ReleaseRoom(right);
        SplitFillingLog.Filled(
            logger,
            right,
            old.Range,
            replica.Replica.GetFigures().PayloadBytes,
            (long)time.GetElapsedTime(started).TotalMilliseconds
        );
        if (!ControlFaults.NoDemandAfterSplit)
            elections.Demand(right, ElectionReason.Split);
        return true;
    }
}

/// <summary>Log messages of splits: event ids 2440–2449.</summary>
internal static partial class SplitFillingLog
{
    [LoggerMessage(
        2440,
        LogLevel.Information,
        "range {Right}: split off range {Range}, {Bytes} bytes copied in {Milliseconds} ms"
    )]
    public static partial void Filled(ILogger logger, RangeId right, RangeId range, long bytes, long milliseconds);

    [LoggerMessage(
        2441,
        LogLevel.Warning,
        "range {Right} cannot be split off range {Range} on this node yet: {Reason} (if this repeats, look for "
            + "nodes that are down or full)"
    )]
    public static partial void NotFilled(ILogger logger, RangeId right, RangeId range, string reason);
}
