using System.Diagnostics;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Decides for one request whether its transaction, which may hold keys in other ranges, waits for the intents and
/// locks that it meets here. It waits for younger transactions, and for decided ones, which wait for nobody. An older
/// transaction that is undecided refuses it. So there are no deadlocks.
/// <para>
/// A commit is acknowledged before its ranges have the decision. So an older transaction that may have been
/// acknowledged before this one began counts as undecided only after its anchor has said so. If no answer comes in
/// time, the range is unavailable: a conflict could be untrue.
/// </para>
/// </summary>
internal sealed class WaitDie(
    TransactionWork work,
    Leadership leadership,
    TransactionsAhead ahead,
    TransactionConflicts conflicts,
    UnfinishedTransactions unfinished
)
{
    /// <summary>
    /// How long a part without a snapshot waits for anybody, since it can build on the holder's commit. A deadlock
    /// lasts as long.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(50);

    private Task? _patience;

    // The transaction that its anchor has called undecided since the request arrived. Written between two attempts.
    private TransactionId _undecided;

    /// <summary>Whether the transaction has no snapshot, and holds no key anywhere. It may wait for anybody.</summary>
    public bool HasNothingToLose { get; init; }

    /// <summary>Whether the request has met another transaction.</summary>
    public bool HasMet { get; private set; }

    /// <summary>Returns the refusal, or the event that the next attempt must wait for.</summary>
    public Attempted<T> Meet<T>(long timeout)
        where T : IFailable<T>
    {
        Debug.Assert(leadership.Replica.Gate.IsHeldByCurrentThread);
        var obstacles = conflicts.Obstacles(work).ToList();
        var holders = obstacles.Select(obstacle => obstacle.Holder).Distinct().ToList();

        // A conflict would make the client try again at once.
        if (holders.Select(unfinished.CheckReachable).FirstOrDefault(failure => failure is not null) is { } cutOff)
            return T.Failed(cutOff);
        HasMet = true;
        if (HasNothingToLose && !leadership.IsOver(timeout))
            return unfinished.WaitFor<T>(holders[0], timeout);
        if (
            work.Part is not null
            && !leadership.IsOver(timeout)
            && !(_patience ??= Task.Delay(Patience, leadership.Options.Time)).IsCompleted
        )
            return unfinished.BeginWait(holders[0], timeout, out var freed) is { } full
                ? T.Failed(full)
                : Attempted<T>.After(Task.WhenAny(freed, _patience));
        var older = holders.FindAll(holder => holder.Id < work.Transaction && ahead.FindResolve(holder.Id) is null);
        var younger = leadership.IsOver(timeout) ? holders.Find(holder => work.Transaction < holder.Id) : null;
        if ((older.Find(IsConcurrent) ?? younger) is { } concurrent)
        {
            return T.Failed(
                TransactionConflicts.Refuse(
                    ConflictReason.Undecided,
                    $"the undecided transaction {concurrent.Id} holds the same keys",
                    obstacles.Select(obstacle => obstacle.Key)
                )
            );
        }

        if (older is not [var doubtful, ..])
            return unfinished.WaitFor<T>(holders[0], timeout);
        if (unfinished.BeginWait(doubtful, timeout, out var resolved) is { } refusal)
            return T.Failed(refusal);
        return Attempted<T>.After(() => AskAnchorAsync(doubtful, resolved));
    }

    /// <summary>Whether a transaction was certainly not acknowledged within this one's snapshot.</summary>
    private bool IsConcurrent(PreparedTransaction holder) =>
        holder.Id == _undecided
        || holder.Prepared > work.ReadTimestamp
        || ahead.FindPrepare(holder.Id) is not null
        || TransactionFaults.DieForDecided;

    private async Task AskAnchorAsync(PreparedTransaction holder, Task resolved)
    {
        var asking = leadership.Options.Recovery.IsUndecidedAsync(holder.Id, holder.Participants, holder.Deadline);
        if (await Task.WhenAny(resolved, asking) == asking && await asking)
            _undecided = holder.Id;
        else
            await resolved;
    }
}
