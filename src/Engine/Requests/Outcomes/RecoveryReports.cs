using System.Collections.Concurrent;
using System.Threading.Channels;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>
/// Transactions that this node's leaders report, until <see cref="RecoveryWorkers"/> takes them up. Needs nothing
/// itself, since the leaders, which recovery calls, need it. What finds no room is dropped: the leader reports it again
/// while the intent is there.
/// </summary>
/// <param name="unreachableRegionOf">
/// Called only after the node has started, because the catalog that it needs is read from leaders too.
/// </param>
/// <param name="recovery">Likewise.</param>
/// <param name="scheduler">Runs the questions to anchors that requests share.</param>
internal sealed class RecoveryReports(
    Func<RangeId, string?> unreachableRegionOf,
    Func<TransactionRecovery> recovery,
    IScheduler scheduler
) : ITransactionRecovery
{
    private const int MaxWaiting = 10_000;

    private static readonly TimeSpan AnchorTimeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<(TransactionId Transaction, bool IsCommitted), bool> _reported = new();
    private readonly Channel<Report> _waiting = Channel.CreateBounded<Report>(MaxWaiting);
    private readonly Lock _gate = new();

    /// <summary>The transactions about which requests are asking their anchors. The gate guards it.</summary>
    private readonly Dictionary<TransactionId, Question> _questions = [];

    /// <summary>
    /// What one leader found: an intent, or a commit that it decided and that is not resolved in all ranges.
    /// </summary>
    /// <param name="Participants">Every range of it, the anchor first.</param>
    /// <param name="Deadline">Of one that is prepared.</param>
    /// <param name="Prepared">When it was prepared.</param>
    /// <param name="Commit">When it committed; zero for one that is prepared.</param>
    internal readonly record struct Report(
        TransactionId Transaction,
        RangeId[] Participants,
        Timestamp Deadline,
        Timestamp Prepared,
        Timestamp Commit
    )
    {
        public (TransactionId Transaction, bool IsCommitted) Key => (Transaction, !Commit.IsZero);
    }

    public void Recover(TransactionId transaction, RangeId[] participants, Timestamp deadline, Timestamp prepared) =>
        Add(new Report(transaction, participants, deadline, prepared, Timestamp.Zero));

    public void Finish(Resolution resolution, RangeId[] others, RangeId anchor) =>
        Add(
            new Report(
                resolution.Transaction,
                [anchor, .. others],
                Timestamp.Zero,
                Timestamp.Zero,
                resolution.CommitTimestamp
            )
        );

    /// <remarks>
    /// All writers of a busy key meet the same intent, so they share their questions. None takes the answer to a
    /// question that was sent before it asked, because the anchor may have committed since.
    /// </remarks>
    public async Task<bool> IsUndecidedAsync(TransactionId transaction, RangeId[] participants, Timestamp deadline)
    {
        Question? question;
        lock (_gate)
        {
            if (!_questions.TryGetValue(transaction, out question))
                _questions[transaction] = question = new(new(scheduler, AskAsync));
            question.Callers++;
        }

        try
        {
            return await question.Rounds.NextAsync();
        }
        finally
        {
            lock (_gate)
            {
                if (--question.Callers == 0)
                    _questions.Remove(transaction);
            }
        }

        Task<bool> AskAsync() => recovery().IsUndecidedAsync(transaction, participants, deadline, AnchorTimeout);
    }

    public string? UnreachableRegionOf(RangeId anchor) => unreachableRegionOf(anchor);

    /// <summary>Waits for the next report. The caller ends it with <see cref="Done"/>.</summary>
    public ValueTask<Report> TakeAsync(CancellationToken cancellationToken) =>
        _waiting.Reader.ReadAsync(cancellationToken);

    /// <summary>The same may be reported again.</summary>
    public void Done(Report report) => _reported.TryRemove(report.Key, out _);

    private void Add(Report report)
    {
        if (_reported.TryAdd(report.Key, true) && !_waiting.Writer.TryWrite(report))
            _reported.TryRemove(report.Key, out _);
    }

    private sealed class Question(SharedRounds<bool> rounds)
    {
        public SharedRounds<bool> Rounds => rounds;

        public int Callers { get; set; }
    }
}
