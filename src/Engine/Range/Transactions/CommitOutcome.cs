using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>A transaction's work in one range, at its commit.</summary>
/// <param name="Keyspace">The range's keyspace.</param>
internal sealed record CommitParticipant(RangeId Range, KeyspaceDescriptor Keyspace, TransactionWork Work);

/// <summary>The known outcome of a commit.</summary>
internal sealed record CommitOutcome
{
    /// <summary>Committed, aborted or, until the outcome is known, unknown.</summary>
    public required TransactionStatus Status { get; init; }

    /// <summary>The commit timestamp, if the transaction is committed.</summary>
    public Timestamp CommitTimestamp { get; init; }

    /// <summary>Why the transaction is not committed.</summary>
    public Failure? Failure { get; init; }

    /// <summary>The result of an earlier transaction for the same request. This transaction is then aborted.</summary>
    public IdempotencyRecord? Repeated { get; init; }

    /// <summary>See <see cref="RangeCommitResult.Found"/>.</summary>
    public TransactResult? Found { get; init; }

    public static CommitOutcome Committed(Timestamp at) =>
        new() { Status = TransactionStatus.Committed, CommitTimestamp = at };

    public static CommitOutcome Aborted(Failure why) => new() { Status = TransactionStatus.Aborted, Failure = why };

    public static CommitOutcome RepeatedAs(IdempotencyRecord record) =>
        new()
        {
            Status = TransactionStatus.Aborted,
            Repeated = record,
            CommitTimestamp = record.Version,
        };

    public static CommitOutcome Unknown(TransactionId transaction) =>
        new()
        {
            Status = TransactionStatus.Unknown,
            Failure = Failure.Unknown(
                ErrorCode.OutcomeUnknown,
                $"transaction {transaction} was not decided in time; ask for its status"
            ) with
            {
                Transaction = transaction,
            },
        };

    /// <summary>The anchor may have committed, and its region is unreachable now.</summary>
    public static CommitOutcome CutOff(TransactionId transaction, Failure why) =>
        new()
        {
            Status = TransactionStatus.Unknown,
            Failure = Failure.Unknown(
                ErrorCode.OutcomeUnknown,
                $"transaction {transaction} may be committed: {why.Detail}; ask for its status"
            ) with
            {
                Transaction = transaction,
            },
        };

    /// <summary>
    /// Marks a refusal that has aborted an interactive transaction, if its code would invite the same request again.
    /// Each repetition would get this refusal, so the client must begin anew. A conflict says that by its code.
    /// </summary>
    public CommitOutcome AsFinal() =>
        this
            is {
                Status: TransactionStatus.Aborted,
                Failure: { Retryable: true, Code: not ErrorCode.TransactionConflict }
            }
            ? this with
            {
                Failure = Failure with { IsFinal = true },
            }
            : this;

    /// <summary>Returns the client's answer.</summary>
    public CommitResult ToResult() =>
        new()
        {
            Failure = Failure,
            CommitTimestamp = CommitTimestamp,
            IsRepeated = Repeated is not null,
        };

    public TransactionView ToView(TransactionId id) => new(id, Status, CommitTimestamp, Failure?.Detail);

    /// <summary>Returns why a transaction in this state takes no more reads and writes; null if it does.</summary>
    public Failure? ToRefusal(TransactionId id) =>
        Status switch
        {
            TransactionStatus.Active => null,
            TransactionStatus.Aborted => Failure,
            TransactionStatus.Committed => Failure.NotApplied(
                ErrorCode.TransactionExpired,
                $"transaction {id} is committed"
            ),
            _ => Failure.NotApplied(ErrorCode.TransactionExpired, $"transaction {id} is being committed"),
        };

    /// <summary>Returns the answer to a rollback that comes after a commit.</summary>
    public static Failure? OfRollback(TransactionId id, CommitResult commit) =>
        commit.Failure switch
        {
            null => new Failure(ErrorCode.TransactionExpired, Outcome.Applied, $"transaction {id} is committed"),
            { Outcome: Outcome.NotApplied } => null,
            var failure => failure,
        };
}
