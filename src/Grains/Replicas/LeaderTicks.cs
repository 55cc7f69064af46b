using GrainDb.Engine.Replication;
using GrainDb.Grains.Node;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Replicas;

/// <summary>
/// Tells all leaders of the node several times per heartbeat that time passes: they send heartbeats, try again, and end
/// waits.
/// </summary>
internal sealed class LeaderTicks(
    ReplicaHost host,
    ReplicationOptions options,
    TimeProvider time,
    ILogger<LeaderTicks> logger
) : BackgroundLoop
{
    /// <summary>Ticks per heartbeat interval.</summary>
    private const int PerHeartbeat = 4;

    /// <summary>Timers are late or early by some milliseconds.</summary>
    private const double HeartbeatDue = 0.9;

    /// <summary>A leader without requests for this long has nothing to do but its heartbeats.</summary>
    private static readonly TimeSpan QuietAfter = TimeSpan.FromMilliseconds(300);

    /// <summary>Leaders need their ticks until the node has stopped.</summary>
    protected override int Stage => NodeStage.Storage;

    protected override ILogger Logger => logger;

    protected override async Task RunAsync(CancellationToken stopping)
    {
        using var timer = new SharedTimer(options.HeartbeatInterval / PerHeartbeat, time);
        var sinceHeartbeats = time.GetTimestamp();
        while (await timer.WaitForNextTickAsync(stopping))
        {
            var (now, hasWork) = (time.GetTimestamp(), false);
            var isHeartbeat = time.GetElapsedTime(sinceHeartbeats, now) >= options.HeartbeatInterval * HeartbeatDue;
            if (isHeartbeat)
                sinceHeartbeats = now;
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
                    ReplicaHostLog.TickFailed(logger, exception, leader.Range); // the other leaders need their ticks
                }
            }

            timer.Period = hasWork ? options.HeartbeatInterval / PerHeartbeat : options.HeartbeatInterval;
        }
    }
}
