using System.Diagnostics;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// The interactive transactions that began on this node. Of one that is over it keeps only the outcome, for a while.
/// After that, and after a crash, the ranges tell. Thread-safe.
/// </summary>
/// <param name="context">The node's context.</param>
/// <param name="room">Limits the writes of all of them.</param>
internal sealed class OpenTransactions(CoordinatorContext context, WriteRoom room)
{
    private const int MaxOutcomes = 200_000;

    private static readonly TimeSpan SweepInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RememberFor = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly RepeatedLosers _losers = new(context.Time);
    private readonly Dictionary<TransactionId, OpenTransaction> _open = [];
    private readonly Dictionary<TransactionId, CommitOutcome> _outcomes = [];
    private readonly Queue<(TransactionId Id, long At)> _ends = new();
    private bool _isSweeping;
    private volatile bool _isStopped;

    /// <summary>The number of those that are not over.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
                return _open.Count;
        }
    }

    /// <summary>Whether a transaction is open here, or its outcome is kept.</summary>
    public bool Contains(TransactionId id)
    {
        lock (_gate)
            return _open.ContainsKey(id) || _outcomes.ContainsKey(id);
    }

    /// <summary>Whether this node has an interactive transaction, or is committing one of any kind.</summary>
    public bool Coordinates(TransactionId id) => Contains(id) || context.Commits.Contains(id);

    /// <summary>Returns null unless the transaction is open here.</summary>
    public TransactionCoordinator? Find(TransactionId id)
    {
        lock (_gate)
            return _open.GetValueOrDefault(id)?.Coordinator;
    }

    /// <summary>Begins a transaction. Unless that fails, its end releases the claim.</summary>
    public TransactionBegun Begin(TransactionId id, TransactionOptions options, Claim? claim = null)
    {
        var open = new OpenTransaction(context, new(context, id, options, room), options, _losers) { Claim = claim };
        lock (_gate)
        {
            if (_open.Count >= TransactionLimits.MaxOpenPerNode)
                return TransactionBegun.Failed(Full);
            if (_outcomes.ContainsKey(id) || !_open.TryAdd(id, open))
                return TransactionBegun.Failed(Taken);
            if (!_isSweeping)
                SweepAsync().Abandon();
        }

        return open.Begun;
    }

    /// <summary>Answers a call. It runs to its end whether or not the caller waits.</summary>
    public async Task<object?> AnswerAsync(CoordinatorCall call, TimeSpan timeout)
    {
        OpenTransaction? open;
        lock (_gate)
        {
            if (!_open.TryGetValue(call.Transaction, out open))
                return _outcomes.TryGetValue(call.Transaction, out var outcome)
                    ? AnswerAfter(outcome.AsFinal(), call)
                    : call.NotFound();
        }

        var (started, wasActive) = (
            context.Time.GetTimestamp(),
            open.Coordinator.State.Status == TransactionStatus.Active
        );
        var answer = await open.AnswerAsync(call, timeout);
        if (wasActive && answer is CommitResult commit)
            TransactionInstruments.Answered(context.Time.GetElapsedTime(started), commit.Failure);
        if (!open.Coordinator.IsOver)
            return answer;
        End(open);
        return
            answer is CommitResult { Failure: not null }
            && open.Coordinator.State.AsFinal() is { Failure.IsFinal: true } final
            ? final.ToResult()
            : answer;
    }

    /// <summary>Ends the sweeps, which would keep a stopped node in memory.</summary>
    public void Stop() => _isStopped = true;

    private static Failure Taken =>
        Failure.NotApplied(ErrorCode.TransactionConflict, "another transaction has drawn the same id; begin again");

    private static Failure Full =>
        Failure.NotApplied(
            ErrorCode.Overloaded,
            $"{TransactionLimits.MaxOpenPerNode} transactions are open on this node, which is the limit"
        ) with
        {
            RetryAfter = TimeSpan.FromSeconds(1),
        };

    private static object? AnswerAfter(CommitOutcome outcome, CoordinatorCall call) =>
        call.Verb switch
        {
            CoordinatorVerb.Find => outcome.ToView(call.Transaction),
            CoordinatorVerb.Commit when call.Writes is [] || !CoordinatorFaults.RefuseRepeatedWrites =>
                outcome.ToResult(),
            CoordinatorVerb.Rollback => CommitOutcome.OfRollback(call.Transaction, outcome.ToResult()),
            _ => call.Refuse(outcome.ToRefusal(call.Transaction)!),
        };

    private void End(OpenTransaction open)
    {
        var (id, outcome) = (open.Coordinator.Id, open.Coordinator.State);
        lock (_gate)
        {
            if (!_open.Remove(id))
                return;
            if (outcome.Status is TransactionStatus.Committed or TransactionStatus.Aborted)
            {
                _ends.Enqueue((id, context.Time.GetTimestamp()));
                _outcomes[id] = outcome;
            }
        }

        open.End();
    }

    /// <summary>Runs while the table has anything. Requires the gate until its pause.</summary>
    private async Task SweepAsync()
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        var pause = Task.Delay(SweepInterval, context.Time);
        _isSweeping = true;
        await pause;
        OpenTransaction[] all;
        lock (_gate)
        {
            _isSweeping = false;
            while (
                _ends.TryPeek(out var end)
                && (_ends.Count > MaxOutcomes || context.Time.GetElapsedTime(end.At) >= RememberFor)
            )
                _outcomes.Remove(_ends.Dequeue().Id);
            if (_isStopped || _open.Count + _ends.Count == 0)
                return;
            SweepAsync().Abandon();
            all = [.. _open.Values];
        }

        foreach (var open in all)
        {
            var coordinator = open.Coordinator;
            coordinator.ExpireIfDue();
            if (coordinator.IsOver || context.Clock.Now() > TransactionDeadline.RememberedUntil(coordinator.Id))
                End(open);
            else if (open.Claim is { HasLapsed: true } lapsed)
                lapsed.Dispose(); // it must not refuse first attempts here
        }
    }
}
