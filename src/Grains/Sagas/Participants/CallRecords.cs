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
    /// <summary>Stands for "no answer yet" in a decision. It is compared by reference.</summary>
    private static readonly SagaCallResult MayCall = new(SagaCallStatus.Completed, default, "");

    private readonly ConcurrentDictionary<(string Keyspace, StepKind Kind), bool> _confirmedKinds = [];

    public EffectKeys KeysOf(SagaCall call) => KeysOf(call.Saga, call.Step);

    public EffectKeys KeysOf(string saga, string step) => new(RowsOf(saga), saga, step);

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
        var result = await DecideAsync(
            call,
            (keys, rows) => EffectDecision.BeforeExternalCall(keys, rows, call, MayCall),
            cancellationToken
        );
        return ReferenceEquals(result, MayCall) ? null : result;
    }

    /// <summary>Reads the records of a transactional step before its code runs in another process.</summary>
    /// <returns>The recorded answer, or null if the code must run; and the output that an undo then gets.</returns>
    public async Task<(SagaCallResult? Answer, JsonElement Output)> BeginTransactionalAsync(
        SagaCall call,
        CancellationToken cancellationToken
    )
    {
        JsonElement output = default;
        var result = await DecideAsync(
            call,
            (keys, rows) =>
            {
                output = keys.Find(rows, keys.Do)?.Output ?? default;
                return EffectDecision.ByRecords(keys, rows, call) ?? new EffectDecision(MayCall, [], []);
            },
            cancellationToken
        );
        return (ReferenceEquals(result, MayCall) ? null : result, output);
    }

    /// <summary>
    /// Records the refusal of a transactional step. If another call has recorded an outcome meanwhile, that is the
    /// answer.
    /// </summary>
    public Task<SagaCallResult> RejectAsync(
        SagaCall call,
        string reason,
        JsonElement details,
        CancellationToken cancellationToken
    ) =>
        SagaJson.WhyNot(details) is { } why
            ? Task.FromResult(
                new SagaCallResult(SagaCallStatus.Bug, default, $"the details of the rejection are invalid: {why}")
            )
            : DecideAsync(
                call,
                (keys, rows) => EffectDecision.Reject(keys, rows, call, SagaLimits.Shorten(reason), details),
                cancellationToken
            );

    /// <summary>Returns the outcome of a call to an HTTP service, which may have committed a record itself.</summary>
    /// <param name="call">The call.</param>
    /// <param name="response">What the service has responded.</param>
    /// <param name="isTransactional">The kind of the action; null if this node does not know it.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    public async Task<SagaCallResult> EndAsync(
        SagaCall call,
        SagaCallResult response,
        bool? isTransactional,
        CancellationToken cancellationToken
    )
    {
        if (!EffectDecision.NeedsRecordsAfter(call, response, isTransactional))
            return response;
        var result = await DecideAsync(
            call,
            (keys, rows) => EffectDecision.AfterHttpCall(keys, rows, call, response, isTransactional),
            cancellationToken
        );

        // The records could not be read, but the service has got the call.
        return result.Status == SagaCallStatus.Transient && response.Status != SagaCallStatus.Transient
            ? result with
            {
                Status = SagaCallStatus.Unknown,
            }
            : result;
    }

    /// <summary>Decides by the records of a step, and commits the decision.</summary>
    private Task<SagaCallResult> DecideAsync(
        SagaCall call,
        Func<EffectKeys, KnownRows, EffectDecision> decide,
        CancellationToken cancellationToken
    )
    {
        var keys = KeysOf(call);
        return participant.DecideAsync(keys, call, rows => decide(keys, rows), cancellationToken);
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
