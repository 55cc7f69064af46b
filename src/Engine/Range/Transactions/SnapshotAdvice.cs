using GrainDb.Engine.Records;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// Tells the caller of a serializable transaction when snapshot isolation would have committed it. Plain puts ignore
/// claims, so a transaction that reads busy keys can lose every attempt, and no retry shows the way out.
/// </summary>
internal static class SnapshotAdvice
{
    /// <summary>Adds the advice to a failure that only the validation of reads can cause.</summary>
    public static Failure AddTo(Failure failure) =>
        failure with
        {
            Detail =
                $"{failure.Detail.TrimEnd('.')}. A serializable transaction must validate the keys that it only reads. "
                + "If its writes are right even after a change of those keys, ask for snapshot isolation: "
                + "Isolation.Snapshot in C#, or \"isolation\":\"snapshot\" over HTTP",
        };

    /// <summary>Whether a range has refused because of keys that the transaction only reads.</summary>
    /// <param name="participant">The range, with the transaction's work in it.</param>
    /// <param name="refusal">Its refusal, with routing keys.</param>
    public static bool IsAboutReads(CommitParticipant participant, Failure refusal)
    {
        if (refusal.Code != ErrorCode.TransactionConflict)
            return participant.Work.Writes.Length == 0 && refusal.Code != ErrorCode.TransactionExpired;
        var written = participant.Work.Writes.Select(write => write.Key).ToHashSet(KeyComparer.Instance);
        return refusal.Keys.Any(key => !written.Contains(key.Key));
    }
}
