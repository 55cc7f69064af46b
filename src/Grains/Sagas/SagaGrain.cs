using GrainDb.Engine.Control;
using GrainDb.Engine.Time;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;
using Orleans.Concurrency;
using Orleans.Placement;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// The address of a saga by its id alone, for Orleans clients and for clusters with nodes of 0.3.0. It forwards each
/// call to a <see cref="SagaActivation"/>. Orleans chooses it over that one because its name matches the interface's.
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

    public Task WakeAsync() =>
        routes.LeadToLeaders
            ? WaitAsync(0, TimeSpan.Zero, CancellationToken.None)
            : routes.Here(this.GetPrimaryKeyString()).WakeAsync();

    /// <summary>Beside nodes of 0.3.0 this grain's place is the saga's, so it stays until the saga has ended.</summary>
    private async Task<SagaAnswer> ForwardAsync(
        Func<ISagaGrain, TimeSpan, Task<SagaAnswer>> ask,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var (id, answer) = (this.GetPrimaryKeyString(), default(SagaAnswer));
        var budget = new TimeBudget(time, timeout);
        _requests++;
        try
        {
            if (!routes.LeadToLeaders)
            {
                answer = await ask(routes.Here(id), timeout);
                if (!HasMovedToLeader(answer))
                    return answer;
            }

            return answer = await routes.CallAsync(id, saga => ask(saga, budget.Left), budget, cancellationToken);
        }
        finally
        {
            if (
                --_requests == 0
                && (
                    routes.LeadToLeaders
                    || answer is { Saga.Summary.HasEnded: true } or { Failure.Code: ErrorCode.SagaNotFound }
                )
            )
                DeactivateOnIdle();
        }
    }

    /// <summary>If the upgrade ends during a call, an activation that is not at the leader refuses it.</summary>
    private bool HasMovedToLeader(SagaAnswer answer) =>
        routes.LeadToLeaders
        && answer.Failure is { } failure
        && RequestRules.IsWorthAnother(failure, waitsForLeader: false);
}
