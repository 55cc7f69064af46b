using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>The answers to requests that have taken effect before.</summary>
internal static class RepeatedAnswers
{
    /// <summary>Returns the answer of a one-request transaction.</summary>
    public static TransactResult OfTransaction(IdempotencyRecord record, TransactionId transaction)
    {
        if (record.IsAnswerDropped)
            return TransactResult.Failed(Dropped(record));
        if (TransactAnswer.Decode(record.Answer) is not { } stored)
        {
            var detail = $"the request took effect at {record.Version}, but its response is unreadable";
            return TransactResult.Failed(new Failure(ErrorCode.Internal, Outcome.Applied, detail));
        }

        return stored with
        {
            Committed = true,
            CommitTimestamp = record.Version,
            Repeated = record,
            Transaction = transaction,
        };
    }

    public static Failure Dropped(IdempotencyRecord record) =>
        new(
            ErrorCode.IdempotencyAnswerDropped,
            Outcome.Applied,
            $"the request took effect at {record.Version}, and its response was dropped for lack of space"
        );

    /// <summary>The answer of a committed transaction whose results cannot be found again.</summary>
    public static TransactResult Lost(TransactionId transaction, Timestamp commit)
    {
        var detail = $"the transaction is committed at {commit}; what it read was lost on the way";
        return TransactResult.Failed(
            new(ErrorCode.OutcomeUnknown, Outcome.Applied, detail) { Transaction = transaction }
        );
    }
}
