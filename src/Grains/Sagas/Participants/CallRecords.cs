using System.Collections.Concurrent;
using System.Text.Json;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Grains.Sagas.Participants;

/// <summary>
/// The effect records of all services that are not built in, in <c>system.calls</c> or the keyspace of the saga's
/// region. For an external service they say that a person settled a step, or that its undo has begun. The node reads
/// them before each call, so no later <c>do</c> leaves the cluster. The service must refuse a <c>do</c> that had left
/// before, by its idempotency key. A transactional step has all kinds of records here.
/// </summary>
internal sealed class CallRecords(Participant participant, SagaHomes homes)
{
    private readonly ConcurrentDictionary<(string Keyspace, StepKind Kind), bool> _confirmedKinds = [];

    public EffectKeys KeysOf(SagaCall call) => new(RowsOf(call.Saga), call.Saga, call.Step);

    /// <summary>Checks that an action has kept its kind. Only its first call on this node reads the database.</summary>
    /// <returns>The call's answer; null if the step's class may be called.</returns>
    public async Task<SagaCallResult?> CheckKindAsync(SagaCall call, StepKind kind, CancellationToken cancellationToken)
    {
        var rows = RowsOf(call.Saga);
        if (_confirmedKinds.ContainsKey((rows.Name, kind)))
            return null;
        var result = await participant.RequireKindAsync(rows, call, kind, cancellationToken);
        if (result.Status != SagaCallStatus.Completed)
            return result;
        _confirmedKinds[(rows.Name, kind)] = true;
        return null;
    }

    /// <summary>Reads the records of a step before a call of an external service.</summary>
    /// <returns>The recorded answer; null if the service must be called.</returns>
    public async Task<SagaCallResult?> BeginAsync(SagaCall call, CancellationToken cancellationToken)
    {
        var keys = KeysOf(call);
        var mayCall = new SagaCallResult(SagaCallStatus.Completed, default, "");
        var result = await participant.DecideAsync(
            keys,
            call,
            rows => EffectDecision.BeforeExternalCall(keys, rows, call, mayCall),
            cancellationToken
        );
        return ReferenceEquals(result, mayCall) ? null : result;
    }

    /// <summary>
    /// Records the refusal of a transactional step. If another call has recorded an outcome meanwhile, that is the
    /// answer.
    /// </summary>
    public Task<SagaCallResult> RejectAsync(SagaCall call, string reason, CancellationToken cancellationToken)
    {
        var keys = KeysOf(call);
        return participant.DecideAsync(
            keys,
            call,
            rows =>
                EffectDecision.ByRecords(keys, rows, call)
                ?? EffectDecision.ByPlan(keys, call, new EffectPlan.Reject([], reason)),
            cancellationToken
        );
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
