using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Maintenance;

/// <summary>
/// Hands over the node's leaderships when the node begins to stop, while it is still a full member of the cluster. A
/// silo that shuts down drops calls that are on their way to it, and their callers cannot know the outcome. So the node
/// first stops campaigning and tells the others, which would hand leaderships back to it otherwise. Then it transfers
/// every leadership, and waits until its own replicas follow the new leaders.
/// </summary>
internal sealed class LeaderDrain(
    INodes nodes,
    ReplicaHost host,
    LeaderHandover handover,
    RangeObserver observer,
    TimeProvider time,
    ILogger<LeaderDrain> logger
)
{
    /// <summary>How long the other nodes may take to hear that this one stops.</summary>
    private static readonly TimeSpan StopNoticeTimeout = TimeSpan.FromMilliseconds(300);

    /// <summary>After this time the node stops even if it still leads ranges. Their leases then expire.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(8);

    /// <summary>
    /// The same when a long request has used up the host's time to stop. To successors that have everything,
    /// leaderships go in milliseconds.
    /// </summary>
    private static readonly TimeSpan LateDrainTimeout = TimeSpan.FromMilliseconds(300);

    /// <summary>How long this node's replica may take to hear from an elected successor.</summary>
    private static readonly TimeSpan FollowTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// Rounds to wait after the last handover, for calls that were sent here before their senders knew the new leader.
    /// Also where this node led nothing, because another leader may just have named it as the next. Rounds are counted
    /// instead of time, so that a process that was suspended does not stop too early.
    /// </summary>
    private const int LastRounds = 10;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        host.IsLeaving = true;
        var others = nodes.Health.Up.Where(name => name != nodes.Self).ToList();
        await TellAsync(others);
        var isLate = cancellationToken.IsCancellationRequested;
        var started = time.GetTimestamp();
        using var limit = new CancellationTokenSource(isLate ? LateDrainTimeout : DrainTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(
            isLate ? CancellationToken.None : cancellationToken,
            limit.Token
        );
        var (count, left) = (0, 0);
        try
        {
            // Repeat, because this node may still win an election that had already begun.
            var known = new HashSet<RangeLeader>();
            while (
                host
                    .Open.Select(slot => slot.Leader)
                    .OfType<RangeLeader>()
                    .Where(leader => !leader.IsStopped && known.Add(leader))
                    .ToList()
                    is [_, ..] leaders
            )
            {
                var handed = await Task.WhenAll(leaders.Select(leader => HandOverAsync(leader, either.Token)));
                count += handed.Count(outcome => outcome != DrainOutcome.NoOtherVoter);
                left += handed.Count(outcome => outcome == DrainOutcome.Leaderless);
            }

            for (var round = 0; others.Count > 0 && round < LastRounds; round++)
                await Task.Delay(Round, time, either.Token);
        }
        catch (OperationCanceledException)
        {
            // The time is up.
        }

        if (count > 0)
            ReplicaHostLog.Drained(logger, count, (long)time.GetElapsedTime(started).TotalMilliseconds, left);
    }

    /// <summary>A node that misses this may hand a range back, and takes it again when this node refuses.</summary>
    private async Task TellAsync(List<string> others)
    {
        var told = Task.WhenAll(others.Select(nodes.NoteStoppingAsync));
        await told.WaitAsync(StopNoticeTimeout, time).Quietly();
        told.Abandon();
    }

    private async Task<DrainOutcome> HandOverAsync(RangeLeader leader, CancellationToken cancellationToken)
    {
        if (Transferees.ForDrain(observer.Observe(leader.Range, leader)) is not [_, ..] transferees)
            return DrainOutcome.NoOtherVoter;
        return
            await handover.DrainAsync(leader, transferees, cancellationToken)
            && await FollowsNewLeaderAsync(leader.Range, cancellationToken)
            ? DrainOutcome.LedElsewhere
            : DrainOutcome.Leaderless;
    }

    /// <summary>Whether this node's replica follows the new leader. It does so shortly after the election.</summary>
    private async Task<bool> FollowsNewLeaderAsync(RangeId range, CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        while (host.FindOpen(range) is { ExpectsLeader: false })
        {
            if (time.GetElapsedTime(started) > FollowTimeout)
                return false;
            await Task.Delay(Round, time, cancellationToken);
        }

        return true;
    }

    private enum DrainOutcome
    {
        NoOtherVoter,
        LedElsewhere,
        Leaderless,
    }
}
