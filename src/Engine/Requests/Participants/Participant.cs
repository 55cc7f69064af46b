using System.Text.Json;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Participants;

/// <summary>
/// Makes exactly one effect of all calls of a step, in any number, order and delay (docs/protocols/participants.md). It
/// works in rounds. The rules (<see cref="EffectDecision"/>) decide from the rows that were read. One transaction then
/// checks everything that the decision depends on, and writes the business rows together with the effect record. If a
/// check fails, the same transaction returns the current rows, and the next round decides with them.
/// <para>
/// The first round of an action reads no rows that many calls write. It assumes their content, and the checks find out.
/// So concurrent calls on one row follow each other in the leader's log without conflicts. Rows that seldom change are
/// assumed to be as this node last saw them.
/// </para>
/// <para>
/// After a crash in any round the same call starts again. Before the commit nothing has happened; after it the effect
/// record answers. The record also answers if the outcome of a commit was lost.
/// </para>
/// </summary>
internal sealed class Participant(SystemTransactions transactions, TimeProvider time, Func<double> jitter)
{
    private readonly SeldomChangedRows _seldomChanged = new();

    /// <summary>
    /// Every round except the first has lost a race. So many losses are still normal in a healthy cluster.
    /// </summary>
    public const int MaxRounds = 64;

    /// <summary>The number of steps whose records one transaction deletes.</summary>
    public const int MaxForgottenAtOnce = 100;

    private static readonly TimeSpan ForgetTimeout = TimeSpan.FromSeconds(10);

    private static readonly Backoff Pauses = new(TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(500));

    /// <summary>Carries out a call.</summary>
    /// <param name="keyspace">The service's keyspace.</param>
    /// <param name="effect">The business effect of the step.</param>
    /// <param name="cancellationToken">Ends the waiting. A commit that has begun continues.</param>
    public Task<SagaCallResult> CallAsync(
        KeyspaceRows keyspace,
        SagaCall call,
        IEffect effect,
        CancellationToken cancellationToken
    )
    {
        var keys = new EffectKeys(keyspace, call.Saga, call.Step);
        string[] all = [keys.Do, keys.Undo, .. effect.Rows];
        var first = call.IsUndo ? all : effect.Needed;
        return RunAsync(
            keyspace,
            call,
            isOptimistic: !call.IsUndo,
            waitsForRegion: true,
            first,
            all,
            rows => EffectDecision.Of(keys, rows, call, effect),
            cancellationToken
        );
    }

    /// <summary>Stores the kind of an action, or compares it with the stored one.</summary>
    public Task<SagaCallResult> RequireKindAsync(
        KeyspaceRows keyspace,
        SagaCall call,
        StepKind kind,
        CancellationToken cancellationToken
    ) =>
        RunAsync(
            keyspace,
            call,
            isOptimistic: false,
            waitsForRegion: false,
            [kind.Key],
            [kind.Key],
            rows => kind.Decide(keyspace, rows),
            cancellationToken
        );

    /// <summary>Records that a person settled a step.</summary>
    /// <returns>Null once the record is durable, otherwise the reason why not.</returns>
    public async Task<string?> SettleAsync(
        KeyspaceRows keyspace,
        SagaCall call,
        bool isDone,
        JsonElement output,
        CancellationToken cancellationToken
    )
    {
        var keys = new EffectKeys(keyspace, call.Saga, call.Step);
        var result = await DecideAsync(
            keys,
            call,
            rows => EffectDecision.Settle(keys, rows, call, isDone, output),
            cancellationToken
        );
        return result.Status == SagaCallStatus.Completed ? null : result.Reason;
    }

    /// <summary>
    /// Deletes the effect records of steps whose sagas ended before the retention began. Records written after
    /// <paramref name="cutoff"/> stay: they belong to a new saga with the same id.
    /// </summary>
    /// <param name="keyspace">The service's keyspace.</param>
    /// <param name="steps">At most <see cref="MaxForgottenAtOnce"/>.</param>
    /// <param name="cutoff">Only records written before this time are deleted.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>Null once the records are durably deleted, otherwise the reason why not.</returns>
    public async Task<Failure?> ForgetAsync(
        KeyspaceRows keyspace,
        IReadOnlyList<(string Saga, string Step)> steps,
        Timestamp cutoff,
        CancellationToken cancellationToken
    )
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(steps.Count, MaxForgottenAtOnce, nameof(steps));
        string[] keys =
        [
            .. steps
                .Select(step => new EffectKeys(keyspace, step.Saga, step.Step))
                .SelectMany(step => new[] { step.Do, step.Undo }),
        ];
        var read = await transactions.TransactAsync(
            new TransactRequest { Reads = [.. keys.Select(keyspace.Read)] },
            ForgetTimeout,
            cancellationToken
        );
        if (read.Failure is not null)
            return read.Failure;
        var old = keys.Zip(read.Reads, (key, found) => (key, found.Item))
            .Where(row => row.Item is { } item && item.Version < cutoff)
            .ToList();
        if (old.Count == 0)
            return null;
        var removed = await transactions.TransactAsync(
            new TransactRequest
            {
                Checks = [.. old.Select(row => keyspace.Unchanged(row.key, row.Item))],
                Writes = [.. old.Select(row => keyspace.Remove(row.key))],
            },
            ForgetTimeout,
            cancellationToken
        );
        return removed.Failure
            ?? (
                removed.Committed
                    ? null
                    : Failure.NotApplied(
                        ErrorCode.TransactionConflict,
                        $"an effect record in {keyspace.Name} changed while it was being deleted"
                    )
            );
    }

    /// <summary>Decides by the effect records alone, and commits the decision.</summary>
    public Task<SagaCallResult> DecideAsync(
        EffectKeys keys,
        SagaCall call,
        Func<KnownRows, EffectDecision> decide,
        CancellationToken cancellationToken
    )
    {
        string[] all = [keys.Do, keys.Undo];
        return RunAsync(
            keys.Rows,
            call,
            isOptimistic: false,
            waitsForRegion: false,
            all,
            all,
            decide,
            cancellationToken
        );
    }

    /// <remarks>
    /// A step waits for an unreachable region until its timeout, so that a short cut costs few of its attempts. The
    /// request of a person does not wait.
    /// </remarks>
    private async Task<SagaCallResult> RunAsync(
        KeyspaceRows keyspace,
        SagaCall call,
        bool isOptimistic,
        bool waitsForRegion,
        IReadOnlyList<string> first,
        IReadOnlyList<string> all,
        Func<KnownRows, EffectDecision> decide,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, call.Timeout);
        var isUnknown = false;
        var (failed, reason) = (0, $"{MaxRounds} attempts conflicted with other calls");
        var rows = isOptimistic ? _seldomChanged.Find(keyspace.Name, first) : null;
        var toRead = first;
        for (var round = 0; round < MaxRounds; round++)
        {
            EffectDecision? decision = null;
            if (rows is not null)
            {
                decision = Decide(decide, rows);
                if (decision.Writes.Count == 0)
                    return decision.Answer;
            }

            if (budget.IsOver)
                return OutOfTime(isUnknown, $"{keyspace.Name} did not respond within {call.Timeout.TotalSeconds} s");
            var asked = decision is null ? toRead : all;
            var result = await transactions.TransactAsync(
                new TransactRequest
                {
                    Checks = decision?.Checks ?? [],
                    Reads = [.. asked.Select(keyspace.Read)],
                    Writes = decision?.Writes ?? [],
                },
                budget.Left,
                cancellationToken
            );
            if (result.Failure is not { } failure)
            {
                if (result.Committed && decision is not null)
                {
                    if (isOptimistic && decision.Answer.Status == SagaCallStatus.Completed)
                        _seldomChanged.Remember(keyspace.Name, first, rows!);
                    return decision.Answer;
                }

                rows = KnownRows.Of(asked, result.Reads);
                continue;
            }

            isUnknown |=
                failure.Outcome != Outcome.NotApplied && decision is not null && !ParticipantFaults.ForgetUnknown;
            if (IsBug(failure))
                return new SagaCallResult(
                    isUnknown ? SagaCallStatus.Unknown : SagaCallStatus.Bug,
                    default,
                    failure.Detail
                );

            // The effect records tell whether the transaction committed.
            rows = null;
            reason = failure.Code == ErrorCode.RegionUnreachable ? failure.Detail : reason;
            toRead = decision is null ? toRead : all;
            if (
                (!waitsForRegion && failure.Code == ErrorCode.RegionUnreachable)
                || !await budget.TryPauseAsync(Pauses.After(++failed, jitter()), cancellationToken)
            )
                return OutOfTime(isUnknown, failure.Detail);
        }

        return OutOfTime(isUnknown, reason);
    }

    private static EffectDecision Decide(Func<KnownRows, EffectDecision> decide, KnownRows rows)
    {
        try
        {
            return decide(rows);
        }
        catch (JsonException exception)
        {
            return new EffectDecision(new SagaCallResult(SagaCallStatus.Bug, default, exception.Message), [], []);
        }
    }

    private static SagaCallResult OutOfTime(bool isUnknown, string reason) =>
        new(isUnknown ? SagaCallStatus.Unknown : SagaCallStatus.Transient, default, reason);

    /// <summary>The store would refuse the same transaction again.</summary>
    private static bool IsBug(Failure failure) =>
        failure
            is {
                Outcome: Outcome.NotApplied,
                Code: ErrorCode.InvalidRequest
                    or ErrorCode.InvalidKey
                    or ErrorCode.KeyTooLarge
                    or ErrorCode.ValueTooLarge
                    or ErrorCode.TransactionTooLarge
                    or ErrorCode.Forbidden
                    or ErrorCode.NotAnInteger
                    or ErrorCode.UniqueRuleRequired
                    or ErrorCode.UnsupportedForFamily,
            };
}
