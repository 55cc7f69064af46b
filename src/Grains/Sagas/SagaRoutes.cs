using GrainDb.Engine.Time;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Calls a saga's grain, or its stand-in while a silent node keeps that grain from answering
/// (docs/adr/0034-around-silent-nodes.md).
/// </summary>
internal sealed class SagaRoutes(
    NodeOptions node,
    SagaHomes homes,
    GrainSearch search,
    HealthMonitor health,
    LiveNodes live,
    IGrainFactory grains,
    TimeProvider time
)
{
    /// <summary>
    /// Sends a call once. Orleans cannot take back a call that waits for the directory, so one without effect finds the
    /// way first.
    /// </summary>
    /// <exception cref="TimeoutException">
    /// The time is up, or the grain that got the call has stopped answering. Another call finds another way.
    /// </exception>
    public async Task<SagaAnswer> CallAsync(
        string id,
        Func<ISagaGrain, Task<SagaAnswer>> ask,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var own = grains.GetGrain<ISagaGrain>(id);
        if (homes.NodeFor(own.GetGrainId()) is not null)
            return await ask(own).WaitAsync(budget.Left, time, cancellationToken);

        var grain = await FindAsync(id, own).WaitAsync(budget.Left, time, cancellationToken);
        var call = ask(grain).WaitAsync(budget.Left, time, cancellationToken);
        return await search.WatchAsync(call, async () => (await FindAsync(id, own)).Equals(grain))
            ? await call
            : throw new TimeoutException($"the node of saga {id} does not answer");
    }

    private async Task<ISagaGrain> FindAsync(string id, ISagaGrain own)
    {
        var grain = own.GetGrainId();
        if (
            !await search.IsHeldUpAsync(own.PingAsync())
            || await search.FindAsync(grain, (name, other) =>
                health.UnlessSuspectedAsync(name, other.RunsSagaAsync(id))
            )
        )
            return own;

        // Nodes that suspect the same node choose the same stand-in.
        var hosts = live.Names()
            .Where(name => !live.IsRemote(name) && health.View.CanLead(name) && !health.View[name].IsSuspected)
            .Order(StringComparer.Ordinal)
            .DefaultIfEmpty(node.Name)
            .ToList();
        return grains.GetGrain<ISagaGrain>(
            new StandInKey(id, hosts[(int)(grain.GetUniformHashCode() % (uint)hosts.Count)]).ToGrainId()
        );
    }
}
