using System.Text.Json;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Participants;

/// <summary>
/// The answer to a call, and the transaction that must commit before the answer is given. These are the pure rules of
/// docs/protocols/participants.md. The checks cover every row that a decision depends on, so the transaction commits
/// only if the rules would still decide the same.
/// </summary>
/// <param name="Answer">The answer, once the transaction has committed.</param>
/// <param name="Checks">The transaction's checks.</param>
/// <param name="Writes">The transaction's writes. If there are none, the answer is already recorded.</param>
internal sealed record EffectDecision(
    SagaCallResult Answer,
    IReadOnlyList<TransactCheck> Checks,
    IReadOnlyList<TransactWrite> Writes
)
{
    private const string UndoneBefore = "the step was already undone";

    /// <summary>Decides a call.</summary>
    /// <param name="keys">The keys of the step's effect records.</param>
    /// <param name="rows">The rows that were read.</param>
    /// <param name="effect">The business effect of the step.</param>
    /// <exception cref="JsonException">An effect record cannot be read.</exception>
    public static EffectDecision Of(EffectKeys keys, KnownRows rows, SagaCall call, IEffect effect) =>
        ByRecords(keys, rows, call)
        ?? ByPlan(keys, call, call.IsUndo ? effect.Undo(rows, keys.OutputOfDo(rows)) : effect.Do(rows));

    /// <summary>
    /// Decides a call by its records alone. Returns null if the service must plan the effect or its inverse.
    /// </summary>
    /// <exception cref="JsonException">An effect record cannot be read.</exception>
    public static EffectDecision? ByRecords(EffectKeys keys, KnownRows rows, SagaCall call) =>
        call.IsUndo ? Undo(keys, rows, call) : Do(keys, rows, call);

    /// <summary>Decides a call that <see cref="ByRecords"/> left to the service.</summary>
    public static EffectDecision ByPlan(EffectKeys keys, SagaCall call, EffectPlan plan)
    {
        var digest = EffectRecord.DigestOf(call.Input);
        return plan switch
        {
            EffectPlan.Carry undo when call.IsUndo => new EffectDecision(
                Completed(undo.Output),
                [keys.Rows.Exists(keys.Do), keys.Rows.Absent(keys.Undo), .. undo.Checks],
                [
                    .. undo.Writes,
                    keys.Rows.Put(keys.Undo, new EffectRecord(EffectKind.Undone, digest, undo.Output, Reason: null)),
                ]
            ),
            EffectPlan.Carry carry => new EffectDecision(
                Completed(carry.Output),
                [.. Untouched(keys), .. carry.Checks],
                [
                    .. carry.Writes,
                    keys.Rows.Put(keys.Do, new EffectRecord(EffectKind.Done, digest, carry.Output, Reason: null)),
                ]
            ),
            EffectPlan.Reject reject when !call.IsUndo => new EffectDecision(
                Rejected(reject.Reason, reject.Details),
                [.. Untouched(keys), .. reject.Checks],
                [keys.Rows.Put(keys.Do, new EffectRecord(EffectKind.Rejected, digest, reject.Details, reject.Reason))]
            ),
            EffectPlan.Broken broken => Bug(broken.Reason),
            _ => throw new InvalidOperationException($"a plan of type {plan.GetType().Name} for {call.Action}"),
        };
    }

    /// <summary>Decides the rejection of an action. An outcome that another call has recorded goes first.</summary>
    public static EffectDecision Reject(
        EffectKeys keys,
        KnownRows rows,
        SagaCall call,
        string reason,
        JsonElement details
    ) => ByRecords(keys, rows, call) ?? ByPlan(keys, call, new EffectPlan.Reject([], reason) { Details = details });

    /// <summary>
    /// Whether <see cref="BeforeExternalCall"/> must precede the call of an HTTP service. A transactional action asks
    /// for its records itself, so its first attempt saves that read.
    /// </summary>
    public static bool NeedsRecordsFirst(SagaCall call, bool? isTransactional) =>
        isTransactional != true || call is not { IsUndo: false, Attempt: 1 };

    /// <summary>
    /// Whether the records may know better than the response of an HTTP service. A transactional action responds to a
    /// success and to a rejection alike, without a body. So such a response is also checked if the node does not know
    /// the action's kind, because its settings list the action, or its region's reader lags.
    /// </summary>
    public static bool NeedsRecordsAfter(SagaCall call, SagaCallResult response, bool? isTransactional) =>
        isTransactional
        ?? (
            !call.IsUndo && response is { Status: SagaCallStatus.Completed, Output.ValueKind: JsonValueKind.Undefined }
        );

    /// <summary>Decides a call that <see cref="NeedsRecordsAfter"/> its <paramref name="response"/>.</summary>
    public static EffectDecision AfterHttpCall(
        EffectKeys keys,
        KnownRows rows,
        SagaCall call,
        SagaCallResult response,
        bool? isTransactional
    )
    {
        if (ParticipantFaults.TrustResponse)
            return Answered(response);
        if (isTransactional != true)
            return keys.Find(rows, keys.Do) is { } done ? AnswerFromRecord(done, call) : Answered(response);
        if (ByRecords(keys, rows, call) is { } recorded)
            return recorded;

        // Another call can commit until there is a record, so a rejection by status code needs one too.
        if (response.Status == SagaCallStatus.Rejected && !call.IsUndo)
            return Reject(keys, rows, call, response.Reason, response.Output);
        return response.Status == SagaCallStatus.Completed
            ? Bug($"action '{call.Action}' is transactional, but has responded without committing its step")
            : Answered(response);
    }

    /// <summary>
    /// Decides how to record that a person settled a step. An existing record stays. Rejected if the service has
    /// already undone the step.
    /// </summary>
    public static EffectDecision Settle(EffectKeys keys, KnownRows rows, SagaCall call, bool isDone, JsonElement output)
    {
        var (done, undone) = (keys.Find(rows, keys.Do), keys.Find(rows, keys.Undo));
        if (isDone ? done is not null : undone is { Kind: not EffectKind.Begun })
            return Answered(Completed(default));
        if (isDone && undone is not null)
            return Answered(
                Rejected(
                    $"the service has already undone step {call.Step} of saga {call.Saga}; it cannot count as done"
                )
            );
        var record = new EffectRecord(
            EffectKind.Settled,
            EffectRecord.DigestOf(call.Input),
            isDone ? output : default,
            Reason: null
        );
        return isDone
            ? new EffectDecision(Completed(default), Untouched(keys), [keys.Rows.Put(keys.Do, record)])
            : new EffectDecision(
                Completed(default),
                [keys.Rows.Unchanged(keys.Undo, rows.Find(keys.Undo))],
                [keys.Rows.Put(keys.Undo, record)]
            );
    }

    /// <summary>
    /// Decides whether an external service may be called: returns <paramref name="mayCall"/>, or the recorded answer.
    /// Before the first undo, the transaction records that the undo begins.
    /// </summary>
    public static EffectDecision BeforeExternalCall(
        EffectKeys keys,
        KnownRows rows,
        SagaCall call,
        SagaCallResult mayCall
    )
    {
        var (done, undone) = (keys.Find(rows, keys.Do), keys.Find(rows, keys.Undo));
        return call.IsUndo switch
        {
            false when done is not null => ParticipantFaults.RejectionIsSuccess
                ? Answered(Completed(done.Output))
                : AnswerFromRecord(done, call),
            false => Answered(undone is null ? mayCall : Rejected(UndoneBefore)),
            true when undone is null => new EffectDecision(
                mayCall,
                [keys.Rows.Absent(keys.Undo)],
                [
                    keys.Rows.Put(
                        keys.Undo,
                        new EffectRecord(EffectKind.Begun, EffectRecord.DigestOf(call.Input), default, Reason: null)
                    ),
                ]
            ),
            true => Answered(undone.Kind == EffectKind.Begun ? mayCall : Completed(undone.Output)),
        };
    }

    private static EffectDecision? Do(EffectKeys keys, KnownRows rows, SagaCall call)
    {
        var digest = EffectRecord.DigestOf(call.Input);
        if (keys.Find(rows, keys.Do) is { } done)
            return AnswerFromRecord(done, call);
        if (keys.Find(rows, keys.Undo) is not null)
        {
            return new EffectDecision(
                Rejected(UndoneBefore),
                [keys.Rows.Absent(keys.Do), keys.Rows.Exists(keys.Undo)],
                [keys.Rows.Put(keys.Do, new EffectRecord(EffectKind.Refused, digest, default, UndoneBefore))]
            );
        }

        return null;
    }

    /// <summary>Answers a repeated <c>do</c> from its record.</summary>
    private static EffectDecision AnswerFromRecord(EffectRecord done, SagaCall call) =>
        done switch
        {
            { Kind: EffectKind.Settled } => Answered(Completed(done.Output)),
            _ when done.Input != EffectRecord.DigestOf(call.Input) => Bug(
                $"step {call.Step} of saga {call.Saga} was called before with a different input"
            ),
            { Kind: EffectKind.Done } => Answered(Completed(done.Output)),
            _ => Answered(Rejected(done.Reason ?? "", done.Output)),
        };

    private static EffectDecision? Undo(EffectKeys keys, KnownRows rows, SagaCall call)
    {
        // The mark that an undo has begun stops later actions, but nothing is undone yet.
        if (
            keys.Find(rows, keys.Undo) is { } undone
            && (undone.Kind != EffectKind.Begun || ParticipantFaults.BegunIsUndone)
        )
            return Answered(Completed(undone.Output));
        var digest = EffectRecord.DigestOf(call.Input);
        if (keys.Find(rows, keys.Do) is not { Kind: EffectKind.Done } done)
        {
            // If <c>do</c> is absent, the new record stops a delayed <c>do</c> from having an effect. An existing
            // record never changes.
            var before = keys.Find(rows, keys.Do) is null ? keys.Rows.Absent(keys.Do) : keys.Rows.Exists(keys.Do);
            return new EffectDecision(
                Completed(default),
                [before, keys.Rows.Unchanged(keys.Undo, rows.Find(keys.Undo))],
                [keys.Rows.Put(keys.Undo, new EffectRecord(EffectKind.Nothing, digest, default, Reason: null))]
            );
        }

        return done.Input == digest
            ? null
            : Bug($"step {call.Step} of saga {call.Saga} was carried out with a different input");
    }

    private static TransactCheck[] Untouched(EffectKeys keys) =>
        ParticipantFaults.DoAfterUndo ? [keys.Rows.Absent(keys.Do)]
        : ParticipantFaults.DoAgain ? [keys.Rows.Absent(keys.Undo)]
        : [keys.Rows.Absent(keys.Do), keys.Rows.Absent(keys.Undo)];

    private static EffectDecision Answered(SagaCallResult answer) => new(answer, [], []);

    private static EffectDecision Bug(string reason) =>
        Answered(new SagaCallResult(SagaCallStatus.Bug, default, reason));

    private static SagaCallResult Completed(JsonElement output) => new(SagaCallStatus.Completed, output, "");

    private static SagaCallResult Rejected(string reason, JsonElement details = default) =>
        new(SagaCallStatus.Rejected, details, reason);
}
