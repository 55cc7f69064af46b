using GrainDb.Engine.Control;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;

namespace GrainDb.Engine.Feeds;

/// <summary>What all feeds of a node share.</summary>
internal sealed record FeedContext(RangeRouter Router, INodes Nodes, HybridLogicalClock Clock, TimeProvider Time)
{
    /// <summary>
    /// Cancels calls in another task, so the caller may hold a lock. The calls may have ended by then.
    /// </summary>
    public Task CancelAsync(CancellationTokenSource calls) =>
        Nodes.Scheduler.RunAsync(() =>
        {
            try
            {
                calls.Cancel();
                return true;
            }
            catch (ObjectDisposedException)
            {
                return false;
            }
        });
}
