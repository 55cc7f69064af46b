using GrainDb.Engine.Time;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;
using Orleans.Concurrency;
using Orleans.Placement;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// The address of a saga by its id alone, for Orleans clients. It forwards each call to a <see cref="SagaActivation"/>.
/// Orleans chooses it over that one because its name matches the interface's.
/// </summary>
[PreferLocalPlacement]
[GrainType(GrainTypes.Saga)]
[Reentrant]
[Immovable]
internal sealed class SagaGrain(SagaRoutes routes, TimeProvider time) : Grain, ISagaGrain
{
    /// <summary>What a call may take beyond its wait.</summary>
    private static readonly TimeSpan WayTimeout = TimeSpan.FromSeconds(10);

    private int _requests;

    public Task<SagaAnswer> StartAsync(SagaStart start, TimeSpan timeout) =>
        ForwardAsync((saga, left) => saga.StartAsync(start, left), timeout, CancellationToken.None);

    public Task<SagaAnswer> WaitAsync(int rows, TimeSpan wait, CancellationToken cancellationToken) =>
        ForwardAsync(
            (saga, left) =>
                saga.WaitAsync(rows, left > WayTimeout ? left - WayTimeout : TimeSpan.Zero, cancellationToken),
            wait + WayTimeout,
            cancellationToken
        );

    public Task<SagaAnswer> ActAsync(SagaCommand command, IdempotencyStamp? idempotency, TimeSpan timeout) =>
        ForwardAsync((saga, left) => saga.ActAsync(command, idempotency, left), timeout, CancellationToken.None);

    public Task WakeAsync() => WaitAsync(0, TimeSpan.Zero, CancellationToken.None);

    private async Task<SagaAnswer> ForwardAsync(
        Func<ISagaGrain, TimeSpan, Task<SagaAnswer>> ask,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var (id, budget) = (this.GetPrimaryKeyString(), new TimeBudget(time, timeout));
        _requests++;
        try
        {
            return await routes.CallAsync(id, saga => ask(saga, budget.Left), budget, cancellationToken);
        }
        finally
        {
            if (--_requests == 0)
                DeactivateOnIdle();
        }
    }
}
