using System.Text;
using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>A transfer from the key a to the key x, which lie in two ranges.</summary>
public sealed class EvaluatedCommitTests : IDisposable
{
    private static readonly TransactRequest Transfer = new()
    {
        Checks = [AtLeast("a", 3)],
        Reads = [Read("a"), Read("x")],
        Writes = [Increment("a", -3), Increment("x", 3)],
    };

    private readonly TransactionCluster _cluster = new(seed: 1);
    private readonly CoordinatingNode _node;

    public EvaluatedCommitTests()
    {
        _node = _cluster.NextNode();
        _cluster.Put("ordered", "a", "10");
        _cluster.Put("ordered", "x", "20");
    }

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(IsolationLevel.Snapshot)]
    [InlineData(IsolationLevel.Serializable)]
    public void It_needs_only_a_prepare_a_commit_a_decision_and_its_settling(IsolationLevel isolation)
    {
        AssertTransferred(Run(Transfer with { Isolation = isolation }));

        Assert.Equal(4, int.MaxValue - _node.Reach.CallsLeft);
    }

    [Theory]
    [InlineData("a")]
    [InlineData("x")]
    public void The_results_are_found_again_when_the_answer_of_a_range_is_lost(string key)
    {
        var losses = 1;
        _node.Reach.LosesAnswer = range => range == _cluster.RangeOf("ordered", key).Id && losses-- > 0;

        AssertTransferred(Run(Transfer));
        Assert.True(losses < 0);
    }

    [Theory]
    [InlineData(11, 20, new[] { 0 })]
    [InlineData(10, 21, new[] { 1 })]
    [InlineData(11, 21, new[] { 0, 1 })]
    public void The_answer_names_the_failed_checks_of_all_ranges(long a, long x, int[] failed)
    {
        var result = Run(Transfer with { Checks = [AtLeast("a", a), AtLeast("x", x)] });

        Assert.Equal(failed, result.FailedChecks);
        Assert.Equal(("10", "20"), Balances());
    }

    [Fact]
    public void The_range_with_the_checks_is_asked_first()
    {
        _node.Reach.RefusalOfCommit = (_, _) => throw new InvalidOperationException("the anchor was asked");

        Assert.Equal([0], Run(Transfer with { Checks = [AtLeast("a", 11)] }).FailedChecks);
        Assert.Equal([0], Run(Transfer with { Checks = [AtLeast("x", 21)] }).FailedChecks);
    }

    [Theory]
    [InlineData(IsolationLevel.Snapshot, 0)]
    [InlineData(IsolationLevel.Serializable, 1)]
    public void Only_a_serializable_transaction_locks_a_key_that_it_only_reads(IsolationLevel isolation, int locks)
    {
        var found = -1;
        _node.Reach.RefusalOfCommit = (_, _) =>
        {
            found = LocksOn("b") + LocksOn("y");
            return null;
        };

        Assert.True(Run(Transfer with { Isolation = isolation, Reads = [Read("b"), Read("y")] }).Committed);
        Assert.Equal(locks, found);

        int LocksOn(string key) =>
            _cluster.StateOf(_cluster.RangeOf("ordered", key)).Prepared.LockersOf(Encoding.UTF8.GetBytes(key)).Count();
    }

    private void AssertTransferred(TransactResult result)
    {
        Assert.Equal([7, 23], result.Increments);
        Assert.Equal(["10", "20"], result.Reads.Select(read => Encoding.UTF8.GetString(read.Item!.Value.Value.Span)));
        Assert.Equal(("7", "23"), Balances());
    }

    private (string?, string?) Balances()
    {
        Assert.True(_cluster.Quiesce());
        return (_cluster.Newest("ordered", "a"), _cluster.Newest("ordered", "x"));
    }

    private TransactResult Run(TransactRequest request) =>
        _cluster.Run(_node, () =>
            new OneRequestTransaction(_node.Context, request)
                .RunAsync(TimeSpan.FromSeconds(10), CancellationToken.None)
                .AsTask()
        );

    private static TransactCheck AtLeast(string key, long bound) =>
        new("ordered", Encoding.UTF8.GetBytes(key), CheckKind.AtLeast, default, default) { Bound = bound };

    private static TransactRead Read(string key) => new("ordered", Encoding.UTF8.GetBytes(key), IsScan: false, null, 0);

    private static TransactWrite Increment(string key, long by) => new("ordered", ObservedTransaction.Put(key, ""), by);
}
