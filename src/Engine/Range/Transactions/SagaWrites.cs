using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>Turns the changes of sagas that a commit brings into writes.</summary>
internal delegate Task<SagaWrites> FormSagaWrites(
    IReadOnlyList<SagaChange> changes,
    SnapshotRead read,
    TimeBudget budget
);

/// <summary>
/// The rows that a commit appends to the logs of sagas. They continue the logs as they are at the commit, and not as
/// they are in the transaction's snapshot. Otherwise a saga that appends more often than the transaction can run would
/// win every conflict.
/// <para>
/// That is safe because a row of a log never changes, and the first write of each log requires that its key is free. So
/// the transaction commits only if the log is still the one from which its rows were decided.
/// </para>
/// </summary>
/// <param name="Writes">With routing keys, in the order in which they take effect.</param>
/// <param name="ReadAt">A timestamp that no row which was read exceeds.</param>
/// <param name="Committed">Wakes the sagas. Call it once after the commit. A crash may lose that call.</param>
internal sealed record SagaWrites(
    IReadOnlyList<(string Keyspace, KeyWrite Write)> Writes,
    Timestamp ReadAt,
    Action Committed
)
{
    public static readonly SagaWrites None = new([], Timestamp.Zero, static () => { });

    /// <summary>Why the transaction must not commit; null if it may.</summary>
    public Failure? Refusal { get; init; }

    /// <summary>
    /// The record of a step that the transaction carries out, with the user's key. Unlike the rows of logs, it is
    /// decided in the snapshot, and validated like any other write.
    /// </summary>
    public IReadOnlyList<TransactWrite> Records { get; init; } = [];

    public bool WritesTo(string keyspace) => Writes.Any(each => each.Keyspace == keyspace);

    /// <summary>Whether the node has decided the writes of a keyspace, so that no earlier read has a part.</summary>
    public bool Owns(string keyspace) => WritesTo(keyspace) || Records.Any(record => record.Keyspace == keyspace);

    /// <summary>
    /// Removes the keys of sagas from a conflict. The client would claim them, and a claimed key is read in the
    /// snapshot, so its next attempt would lose against any append since its begin.
    /// </summary>
    public CommitOutcome HideKeys(CommitOutcome outcome)
    {
        if (outcome.Failure is not { } failure || !failure.Keys.Any(key => Owns(key.Keyspace)))
            return outcome;
        ConflictKey[] others = [.. failure.Keys.Where(key => !Owns(key.Keyspace))];
        var detail = others is [] ? "a saga or its step has gone on during the commit; try again" : failure.Detail;
        return outcome with { Failure = failure with { Keys = others, Detail = detail } };
    }
}
