using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replication;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Replicas;

/// <summary>
/// Tells all leaders of the node several times per heartbeat that time passes: they send heartbeats, try again, and end
/// waits.
/// </summary>
internal sealed class LeaderTicks(
    ReplicaHost host,
    ReplicationOptions options,
    TimeProvider time,
    ILogger<LeaderTicks> logger
) : BackgroundLoop(time, logger)
{
    /// <summary>Ticks per heartbeat interval.</summary>
    private const int PerHeartbeat = 4;

    /// <summary>Timers are late or early by some milliseconds.</summary>
    private const double HeartbeatDue = 0.9;

    /// <summary>A leader without requests for this long has nothing to do but its heartbeats.</summary>
    private static readonly TimeSpan QuietAfter = TimeSpan.FromMilliseconds(300);

    private long _sinceHeartbeats = time.GetTimestamp();
    private bool _hasWork = true;

    /// <summary>A longer pause would let leases expire.</summary>
    protected override TimeSpan LongestBackoff => options.HeartbeatInterval / 2;

    /// <summary>Leaders need their ticks until the node has stopped.</summary>
    public override LoopStage Stage => LoopStage.Storage;

    protected override TimeSpan Period =>
        _hasWork ? options.HeartbeatInterval / PerHeartbeat : options.HeartbeatInterval;

    protected override Task RoundAsync(CancellationToken stopping)
    {
        var (now, hasWork) = (Time.GetTimestamp(), false);
        var isHeartbeat = Time.GetElapsedTime(_sinceHeartbeats, now) >= options.HeartbeatInterval * HeartbeatDue;
        if (isHeartbeat)
            _sinceHeartbeats = now;
        foreach (var slot in host.Open)
        {
            if (slot.Leader is not { } leader)
                continue;
            var isQuiet = leader.IdleFor > QuietAfter;
            hasWork |= !isQuiet;
            if (isQuiet && !isHeartbeat)
                continue;
            try
            {
                leader.Tick();
            }
            catch (Exception exception)
            {
                CountFailures(1);
                ReplicaHostLog.TickFailed(Logger, exception, leader.Range); // the other leaders need their ticks
            }
        }

        _hasWork = hasWork;
        return Task.CompletedTask;
    }
}
