using System.Text.Json;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Sagas.Participants;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Grains.Sagas.Http;

/// <summary>
/// The effect records of HTTP services, in <c>system.calls</c> or the keyspace of the saga's region. They say that a
/// person settled a step, or that its undo has begun. The node reads them before each call, so no later <c>do</c>
/// leaves the cluster. The service must refuse a <c>do</c> that had left before, by its idempotency key.
/// </summary>
internal sealed class HttpCallRecords(Participant participant, SagaHomes homes)
{
    /// <summary>Reads the records of a step before a call of its service.</summary>
    /// <returns>The recorded answer; null if the service must be called.</returns>
    public async Task<SagaCallResult?> BeginAsync(SagaCall call, CancellationToken cancellationToken)
    {
        var keys = new EffectKeys(RowsOf(call.Saga), call.Saga, call.Step);
        var mayCall = new SagaCallResult(SagaCallStatus.Completed, default, "");
        var result = await participant.DecideAsync(
            keys,
            call,
            rows => EffectDecision.BeforeHttpCall(keys, rows, call, mayCall),
            cancellationToken
        );
        return ReferenceEquals(result, mayCall) ? null : result;
    }

    /// <summary>Records that a person settled a step.</summary>
    public Task<string?> SettleAsync(
        SagaCall call,
        bool isDone,
        JsonElement output,
        CancellationToken cancellationToken
    ) => participant.SettleAsync(RowsOf(call.Saga), call, isDone, output, cancellationToken);

    /// <summary>Deletes the records of steps that no call can reach any more.</summary>
    public async Task<Failure?> ForgetAsync(
        IReadOnlyList<(string Saga, string Step)> steps,
        Timestamp cutoff,
        CancellationToken cancellationToken
    )
    {
        foreach (var together in steps.GroupBy(step => RowsOf(step.Saga)))
        {
            if (await participant.ForgetAsync(together.Key, [.. together], cutoff, cancellationToken) is { } failure)
                return failure;
        }

        return null;
    }

    private KeyspaceRows RowsOf(string saga) => new(SystemKeyspaces.CallsBeside(homes.KeyspaceOf(saga)));
}
