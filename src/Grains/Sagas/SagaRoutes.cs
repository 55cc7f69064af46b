using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Takes calls to a saga's activation, which lives on the node that leads the range of its log. So a saga needs no
/// entry in the grain directory, and its appends are local.
/// </summary>
internal sealed class SagaRoutes(
    NodeOptions node,
    SagaHomes homes,
    CatalogCache catalog,
    LocalRanges local,
    LeaderRoutes leaders,
    RangeRouter router,
    HealthMonitor health,
    IGrainFactory grains,
    TimeProvider time
)
{
    /// <summary>For the node that leads the saga's range.</summary>
    public Task WakeAsync(string id) => Here(id).WakeAsync();

    /// <summary>The refusal of a saga that must run on another node; otherwise null.</summary>
    public Failure? CheckPlace(string id) =>
        catalog.Current is { } view && RangeOf(view, id) is { } range && local.Find(range.Id) is null
            ? NotLed.On(range.Id, node.Name, campaign: null)
            : null;

    /// <summary>Sends a call. It is repeated only while it certainly has had no effect.</summary>
    public Task<SagaAnswer> CallAsync(
        string id,
        Func<ISagaGrain, Task<SagaAnswer>> ask,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) =>
        router
            .RunAsync(
                RequestKind.Step,
                view => AttemptAsync(view, id, ask),
                budget.Left,
                cancellationToken,
                view => [RangeOf(view, id)]
            )
            .AsTask();

    private ValueTask<SagaAnswer> AttemptAsync(
        CatalogSnapshot view,
        string id,
        Func<ISagaGrain, Task<SagaAnswer>> ask
    ) =>
        RangeOf(view, id) is not { } range ? new(SagaAnswer.Failed(SagaRows.NotCreated(homes.KeyspaceOf(id))))
        : local.Find(range.Id) is not null ? new(ask(Here(id)))
        : leaders
            .FindRemote(range.Id, range)
            .AskNodeAsync(ask, (name, call, _) => WatchAsync(range, name, call(On(name, id))));

    /// <summary>Many calls wait on purpose, so silence counts only while a node is suspected.</summary>
    private async ValueTask<SagaAnswer> WatchAsync(RangeDescriptor range, string name, Task<SagaAnswer> call)
    {
        var began = time.GetTimestamp();
        try
        {
            return await health.WatchAsync(call, () =>
                !leaders.Finder.IsReplaced(range.Id, range, name, time.GetElapsedTime(began))
            )
                ? await call
                : throw new LeaderReplacedException(range.Id);
        }
        catch (Exception exception) when (GrainCalls.IsCallFailure(exception))
        {
            leaders.Finder.NoteSilence(range, name);
            throw;
        }
    }

    private RangeDescriptor? RangeOf(CatalogSnapshot view, string id) =>
        view.FindActive(homes.KeyspaceOf(id))?.Find([(byte)SagaKeys.BucketOf(id)]);

    private ISagaGrain Here(string id) => On(node.Name, id);

    private ISagaGrain On(string name, string id) => grains.GetGrain<ISagaGrain>(new SagaPlace(id, name).ToGrainId());
}
