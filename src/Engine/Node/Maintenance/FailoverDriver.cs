using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Successions;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Transactions;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Maintenance;

/// <summary>
/// Fences this node after a forced failover or a recovery: it stops its replicas of the replaced ranges, and drops the
/// decisions that it has yet to send. <see cref="SuccessorFilling"/> and <see cref="ReplacedReplicas"/> do the rest.
/// </summary>
internal sealed class FailoverDriver(
    IReplicaStore store,
    CatalogCache catalog,
    FailoverFence fence,
    ResolutionQueue resolutions,
    SuccessorFilling filling,
    TimeProvider time,
    ILogger<FailoverDriver> logger
) : BackgroundLoop(time, logger)
{
    private string? _dropped;

    protected override TimeSpan Period => filling.Interval;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        if (catalog.Current is not { } snapshot || fence.Observe(snapshot).IsZero)
            return;
        await Task.WhenAll(
            store.Ranges.Where(range => snapshot.FindSuccession(range) is not null).Select(store.StopAsync)
        );
        DropDecisions(snapshot);
    }

    /// <summary>
    /// A coordinator in any region may still want to send commits that the successors have lost. So each node drops all
    /// decisions that wait, as in a crash; anchors send theirs again. It does that in two rounds, because coordinators
    /// were about to add some.
    /// </summary>
    private void DropDecisions(CatalogSnapshot snapshot)
    {
        if (fence.FindUnanswered(snapshot) is not { } failover)
            return;
        resolutions.DropAll();
        if (_dropped == failover.Id)
            fence.NoteActedOn(failover);
        _dropped = failover.Id;
    }
}
