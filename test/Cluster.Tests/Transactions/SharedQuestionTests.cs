using System.Threading.Channels;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Transactions;

/// <summary>Many writers meet the same intent, and each must know whether its anchor has decided it.</summary>
public sealed class SharedQuestionTests
{
    private readonly FakeRanges _ranges = new("n1");
    private readonly SlowAnchor _anchor = new();
    private readonly RecoveryReports _reports;

    public SharedQuestionTests()
    {
        var recovery = new TransactionRecovery(_anchor, new NoResolutions(), _ranges.Clock);
        _reports = new(_ => null, () => recovery, _ranges.Nodes.Scheduler);
    }

    [Fact]
    public async Task Writers_that_come_during_a_question_share_the_next_one()
    {
        var first = AskAsync(transaction: 1);
        var early = await _anchor.NextQuestionAsync();

        // The anchor commits while its first answer is on the way, so that answer is wrong for those who come later.
        _anchor.Decision = new() { Outcome = _ranges.Clock.Now() };
        var later = Enumerable.Range(0, 1_000).Select(_ => AskAsync(transaction: 1)).ToList();
        early.SetResult(new());

        Assert.True(await first);
        Assert.DoesNotContain(true, await Task.WhenAll(later));
        Assert.Equal(2, _anchor.Questions);
    }

    [Fact]
    public async Task A_question_about_another_transaction_does_not_wait()
    {
        var first = AskAsync(transaction: 1);
        var unanswered = await _anchor.NextQuestionAsync();
        _anchor.Decision = new() { Outcome = Timestamp.Zero };

        Assert.False(await AskAsync(transaction: 2));

        unanswered.SetResult(new());
        Assert.True(await first);
    }

    private Task<bool> AskAsync(ulong transaction) =>
        _reports.IsUndecidedAsync(
            new TransactionId(new(1), transaction),
            [FakeRanges.Left, FakeRanges.Right],
            Timestamp.Max
        );

    private sealed class SlowAnchor : ITransactionRanges
    {
        private readonly Channel<TaskCompletionSource<RangeDecision>> _unanswered = Channel.CreateUnbounded<
            TaskCompletionSource<RangeDecision>
        >();
        private int _questions;

        /// <summary>While it is null, the test answers each question.</summary>
        public RangeDecision? Decision { get; set; }

        public int Questions => _questions;

        public ValueTask<TaskCompletionSource<RangeDecision>> NextQuestionAsync() =>
            _unanswered.Reader.ReadAsync(TestContext.Current.CancellationToken);

        public ValueTask<RangeDecision> DecideAsync(RangeId range, RangeDecide request, TimeSpan timeout)
        {
            Interlocked.Increment(ref _questions);
            if (Decision is { } decision)
                return new(decision);
            var answer = new TaskCompletionSource<RangeDecision>();
            _unanswered.Writer.TryWrite(answer);
            return new(answer.Task);
        }

        public ValueTask<IKeyspaceRoutes?> FindKeyspaceAsync(
            string keyspace,
            TimeSpan timeout,
            CancellationToken cancellationToken
        ) => throw new NotSupportedException();

        public ValueTask<ReadResult> ReadAsync(
            string keyspace,
            RangeRead request,
            TimeSpan timeout,
            CancellationToken cancellationToken
        ) => throw new NotSupportedException();

        public ValueTask<ScanResult> ScanAsync(
            string keyspace,
            RangeScan request,
            TimeSpan timeout,
            CancellationToken cancellationToken
        ) => throw new NotSupportedException();

        public ValueTask<Failure?> RefreshAsync(
            RangeId range,
            RangeRefresh request,
            TimeSpan timeout,
            CancellationToken cancellationToken
        ) => throw new NotSupportedException();

        public ValueTask<RangeCommitResult> CommitAsync(RangeId range, RangeCommit request, TimeSpan timeout) =>
            throw new NotSupportedException();

        public ValueTask<PrepareResult> PrepareAsync(RangeId range, RangePrepare request, TimeSpan timeout) =>
            throw new NotSupportedException();
    }

    private sealed class NoResolutions : IResolutions
    {
        public Task<bool> ResolveAsync(Resolution resolution, IReadOnlyList<RangeId> participants) =>
            Task.FromResult(true);

        public void Settle(TransactionId transaction, RangeId anchor) { }

        public void Hurry(RangeId range) { }
    }
}
