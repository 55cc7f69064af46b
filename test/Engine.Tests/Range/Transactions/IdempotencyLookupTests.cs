using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>A request over several ranges that is refused asks whether it has taken effect before.</summary>
public sealed class IdempotencyLookupTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);
    private static readonly IdempotencyStamp Stamp = new("once", 4711, default) { FollowsUnanswered = true };

    /// <summary>The range of the key a stores its stamp.</summary>
    private static readonly TransactRequest Sale = new()
    {
        Checks = [new("ordered", "x"u8.ToArray(), CheckKind.AtLeast, default, default) { Bound = 1 }],
        Writes = [Increment("x", -1), Increment("a", 1)],
        Idempotency = Stamp,
    };

    private readonly TransactionCluster _cluster = new(seed: 1);
    private readonly CoordinatingNode _node;

    public IdempotencyLookupTests() => _node = _cluster.NextNode();

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_refusal_is_final_after_one_attempt(int callers)
    {
        var attempts = 0;
        var refusal = new FinalRefusal(
            _node.Host.Requests.Refusals,
            Stamp,
            FinalRefusal.KeysOf(Sale),
            _node.Context.Budget(Timeout)
        );

        var results = _cluster.Run(_node, () =>
            Task.WhenAll(
                Enumerable.Range(0, callers).Select(_ => refusal.TransactAsync(AttemptAsync, default).AsTask())
            )
        );

        Assert.All(results, result => Assert.Equal((false, true), (result.Committed, result.IsFinal)));
        Assert.Equal(callers, attempts);

        ValueTask<TransactResult> AttemptAsync()
        {
            attempts++;
            return new OneRequestTransaction(_node.Context, Sale).RunAsync(Timeout, default);
        }
    }

    [Fact]
    public void A_failed_check_holds_nothing_in_the_range_of_its_stamp()
    {
        Assert.Equal([0], Run(Sale).FailedChecks);

        var state = _cluster.StateOf(_cluster.RangeOf("ordered", "a"));
        Assert.Equal((0, 0, 0), (state.Prepared.Count, state.Decisions.Count, state.Commits.Count));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_repetition_asks_the_range_that_has_its_stamp(bool stampsFirstWrite)
    {
        // A scan needs a snapshot, so no range sees the stamp before the check has failed.
        _cluster.Put("ordered", "x", "1");
        var request = Sale with
        {
            Reads = [new("ordered", default, IsScan: true, End: null, Limit: 1)],
            StampsFirstWrite = stampsFirstWrite,
        };

        AssertRepeated(Run(request), Run(request));
    }

    [Fact]
    public void A_repetition_gets_its_answer_after_a_key_that_it_reads_has_grown()
    {
        var request = new TransactRequest
        {
            Reads = [.. Enumerable.Repeat(Read("ordered"), 20)],
            Writes = [Increment("a", 1)],
            Idempotency = Stamp,
        };
        var first = Run(request);
        _cluster.Put("ordered", "x", new('v', 4_000));

        AssertRepeated(first, Run(request));
        var another = request with { Idempotency = Stamp with { Key = "another" } };
        Assert.Equal(ErrorCode.TransactionTooLarge, Run(another).Failure?.Code);
    }

    [Fact]
    public void A_repetition_gets_its_answer_after_another_of_its_keyspaces_is_deleted()
    {
        _cluster.Create("short");
        var request = new TransactRequest
        {
            Reads = [Read("short")],
            Writes = [Increment("a", 1)],
            Idempotency = Stamp,
        };
        var first = Dispatch(request);
        _cluster.Delete("short");

        AssertRepeated(first, Dispatch(request));
        var another = request with { Idempotency = Stamp with { Key = "another" } };
        Assert.Equal(ErrorCode.KeyspaceNotFound, Dispatch(another).Failure?.Code);

        TransactResult Dispatch(TransactRequest asked) =>
            _cluster.Run(_node, () => _node.Host.Requests.OneRequest.RunAsync(asked, Timeout, default).AsTask());
    }

    [Fact]
    public void A_repetition_gets_its_answer_while_another_of_its_ranges_is_cut_off()
    {
        _cluster.Put("ordered", "x", "5");
        var first = Run(Sale);
        _node.Reach.IsCutOff = range => range == _cluster.RangeOf("ordered", "x").Id;

        AssertRepeated(first, Run(Sale));
    }

    [Fact]
    public void A_failed_check_is_no_answer_while_the_stamp_cannot_be_looked_up()
    {
        _node.Reach.LosesAnswer = range => range == _cluster.RangeOf("ordered", "a").Id;

        Assert.Equal(ErrorCode.Unavailable, Run(Sale).Failure?.Code);
    }

    [Theory]
    [InlineData("a")]
    [InlineData("a", "k")]
    public void A_failed_check_is_answered_beside_busy_keys(params string[] keys)
    {
        var request = Sale with { Writes = [Increment("x", -1), .. keys.Select(key => Increment(key, 1))] };

        var result = RunBeside(keys, request);

        Assert.Null(result.Failure);
        Assert.Equal([0], result.FailedChecks);
    }

    [Fact]
    public void A_request_that_needed_a_snapshot_once_commits_beside_a_busy_key()
    {
        _cluster.Put("ordered", "x", "1");
        var commits = 0;
        _node.Reach.RefusalOfCommit = (_, _) => commits++ == 0 ? Findings.NeedsSnapshot : null;

        Assert.True(RunBeside(["a"], Sale).Committed);
    }

    private static void AssertRepeated(TransactResult first, TransactResult again)
    {
        Assert.Null(again.Failure);
        Assert.Equal((true, first.CommitTimestamp), (again.Committed, again.CommitTimestamp));
        Assert.Equal(first.Increments, again.Increments);
    }

    private TransactResult RunBeside(string[] busyKeys, TransactRequest request)
    {
        TransactResult? result = null;
        foreach (var key in busyKeys)
        {
            var leader = _cluster.LeaderOf("ordered", key);
            Write();

            void Write()
            {
                var increment = new TransactRequest { Writes = [Increment(key, 1)] };
                leader.Process.Start(() => leader.Requests.OneRequest.RunAsync(increment, Timeout, default).AsTask());
                if (result is null)
                    _cluster.World.Schedule(TimeSpan.FromMilliseconds(0.2), owner: null, Write);
            }
        }

        return result = Run(request);
    }

    private TransactResult Run(TransactRequest request) =>
        _cluster.Run(_node, () =>
            new OneRequestTransaction(_node.Context, request).RunAsync(Timeout, default).AsTask()
        );

    private static TransactRead Read(string keyspace) => new(keyspace, "x"u8.ToArray(), IsScan: false, null, 0);

    private static TransactWrite Increment(string key, long by) => new("ordered", ObservedTransaction.Put(key, ""), by);
}
