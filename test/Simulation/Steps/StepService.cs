using GrainDb.Engine.Participants;
using GrainDb.Engine.Records;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Clients;

namespace GrainDb.Simulation.Steps;

/// <summary>
/// A route of <c>MapSagaStep</c>, with what <c>RemoteSteps</c> does for it on a node. Each run rejects by chance,
/// as if the stock changed between the runs.
/// </summary>
internal sealed class StepService(ClientProcess process, IReadOnlyDictionary<string, StepSaga> sagas)
{
    /// <summary>Stands for "no outcome yet". It is compared by reference.</summary>
    public static readonly SagaCallResult MayRun = new(SagaCallStatus.Completed, default, "");

    public static readonly SagaCallResult Unknown = new(SagaCallStatus.Unknown, default, "no response");

    private static readonly SagaCallResult NoContent = new(SagaCallStatus.Completed, default, "");

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    public ClientProcess Process => process;

    /// <summary>Decides by the step's records on any node.</summary>
    public async Task<SagaCallResult> DecideAsync(
        StepSaga saga,
        SagaCall call,
        Func<KnownRows, EffectDecision> decide
    ) =>
        await process.CallAsync<SagaCallResult>(process.AnyNode(), call.IdempotencyKey, Timeout, node =>
            new(node.Requests.Participant.DecideAsync(saga.Keys, call, decide, CancellationToken.None))
        ) ?? Unknown;

    public async Task<SagaCallResult> RespondAsync(StepSaga saga, string action)
    {
        if (StepCallId.FindScheduled(saga.State, StepSaga.Step, action) is not { } call)
            return Unknown;
        var outcome = await DecideAsync(saga, call, rows =>
            EffectDecision.ByRecords(saga.Keys, rows, call) ?? new(MayRun, [], [])
        );
        if (ReferenceEquals(outcome, MayRun))
        {
            await process.PauseUpToAsync(process.Any([0.001, 0.05]));
            if (call.IsUndo || process.Random.Next(4) > 0)
                return await TransactAsync(saga, call) ? NoContent : Unknown;
            outcome = await DecideAsync(saga, call, rows =>
                EffectDecision.Reject(saga.Keys, rows, call, "no stock", details: default)
            );
        }

        return outcome.Status is SagaCallStatus.Completed or SagaCallStatus.Rejected ? NoContent : Unknown;
    }

    /// <summary>Runs on the node of a transaction, during its commit.</summary>
    public async Task<SagaWrites> FormRecordAsync(
        IReadOnlyList<SagaChange> changes,
        SnapshotRead read,
        TimeBudget budget
    )
    {
        var id = StepCallId.Parse(changes[0].Step!.Call)!;
        var saga = sagas[id.Saga];
        try
        {
            return SagaWrites.None with { Records = await StepCommit.FormAsync(saga.Keys, read, FindAsync, default) };
        }
        catch (GrainDbException refused)
        {
            return SagaWrites.None with { Refusal = refused.Failure with { Outcome = Outcome.NotApplied } };
        }

        // The log goes on while the response to its read is on the way.
        async Task<SagaCall> FindAsync()
        {
            var call = id.FindIn(saga.State);
            await budget.TryPauseAsync(TimeSpan.FromMilliseconds(process.Any([1, 50])), CancellationToken.None);
            return call ?? throw new GrainDbException(Failure.NotApplied(ErrorCode.SagaStateConflict, "not scheduled"));
        }
    }

    /// <summary>Returns whether the transaction has certainly committed.</summary>
    private async Task<bool> TransactAsync(StepSaga saga, SagaCall call)
    {
        var (name, key) = (process.AnyNode(), saga.Counter(call.IsUndo));

        // The records must be validated at every level.
        var isolation = process.Any([IsolationLevel.Snapshot, IsolationLevel.Serializable]);
        var options = new TransactionOptions(isolation, ReadOnly: false, default, TransactionLimits.MaxDuration);
        var begun = await process.CallAsync<TransactionBegun>(name, $"begin {key}", Timeout, node =>
            new(node.Requests.Transactions.BeginAsync(options, Timeout, CancellationToken.None))
        );
        if (begun is not { Failure: null })
            return false;
        var bytes = StepSaga.Counts.Read(key).Start;
        var read = await process.CallAsync(name, $"read {key}", Timeout, node =>
            node.Requests.Transactions.ReadAsync(begun.Id, StepSaga.Counts.Name, bytes, Timeout, CancellationToken.None)
        );
        if (read is not { Failure: null })
            return false;
        var count = read.Found ? Increment.Read(read.Value)!.Value : 0;
        var commit = await process.CallAsync<CommitResult>(name, $"commit {key}", Timeout, node =>
            new(
                node.Requests.Transactions.WriteAndCommitAsync(
                    begun.Id,
                    apiKeyId: null,
                    [StepSaga.Counts.Put(key, count + 1)],
                    [SagaChange.OfStep(StepCallId.Of(call).ToString(), output: default)],
                    unchangedSince: Timestamp.Zero,
                    idempotency: null,
                    Timeout,
                    CancellationToken.None
                )
            )
        );
        return commit is { Failure: null };
    }
}
