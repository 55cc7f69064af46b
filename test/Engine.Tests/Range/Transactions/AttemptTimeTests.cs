using GrainDb.Engine.Catalog;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>
/// An attempt that comes after its time, or after its idempotency key went with a keyspace, gets a stored answer or
/// does nothing. That holds on each way to a range.
/// </summary>
public sealed class AttemptTimeTests : IDisposable
{
    /// <summary>It sorts before "ordered", so it stores the idempotency key of a transaction over both.</summary>
    private const string Keyspace = "brief";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);
    private static readonly IdempotencyStamp First = new("once", 4711, default);
    private static readonly IdempotencyStamp Repeated = First with { FollowsUnanswered = true };

    private readonly TransactionCluster _cluster = new(seed: 1);
    private readonly CoordinatingNode _node;

    public AttemptTimeTests()
    {
        _node = _cluster.NextNode();
        _cluster.Create(Keyspace);
    }

    public enum Way
    {
        Put,
        OneRange,
        TwoRanges,
        WithSnapshot,
    }

    public static TheoryData<Way> Ways => [.. Enum.GetValues<Way>()];

    private Timestamp Now => _node.Context.Clock.Now();

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [MemberData(nameof(Ways))]
    public void An_attempt_outside_its_time_gets_only_a_stored_answer(Way way)
    {
        var late = First with { NotAfter = Now.Add(TimeSpan.FromMilliseconds(-1)) };
        foreach (var untimely in new[] { late, First with { NotAfter = Now.Add(TimeSpan.FromHours(1)) } })
        {
            var before = Now;
            var refused = Send(way, untimely).Failure;
            Assert.Equal((ErrorCode.UntimelyAttempt, Outcome.NotApplied), (refused?.Code, refused?.Outcome));
            Assert.InRange(refused!.Now.Milliseconds, before.Milliseconds, Now.Milliseconds);
        }

        var done = Send(way, First with { NotAfter = Now.Add(Timeout) });

        Assert.Null(done.Failure);
        Assert.Equal(done, Send(way, late));
        Assert.True(_cluster.Quiesce());
        Assert.Single(_cluster.Versions(Keyspace, "a"));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public void A_repetition_has_an_unknown_outcome_after_its_keyspace_was_deleted(Way way)
    {
        Assert.Null(Send(way, First).Failure);

        _cluster.Delete(Keyspace);
        var whileMissing = Send(way, Repeated).Failure;
        _cluster.Create(Keyspace);
        var afterwards = Send(way, Repeated).Failure;

        Assert.All(new[] { whileMissing, afterwards }, failure =>
            Assert.Equal((ErrorCode.OutcomeUnknown, Outcome.Unknown), (failure?.Code, failure?.Outcome))
        );
        Assert.True(_cluster.Quiesce());
        Assert.Empty(_cluster.Versions(Keyspace, "a"));
        Assert.Equal(way >= Way.TwoRanges ? "1" : null, _cluster.Newest("ordered", "a"));

        var another = Send(way, First with { Key = "another" });
        Assert.Null(another.Failure);
        Assert.Equal(another, Send(way, Repeated with { Key = "another" }));
    }

    [Fact]
    public void A_check_that_the_first_attempt_has_made_false_is_not_called_final_after_the_deletion()
    {
        var request = RequestOf(Way.TwoRanges, First) with
        {
            Checks = [new("ordered", "a"u8.ToArray(), CheckKind.NotExists, default, default)],
        };
        Assert.True(Transact(request).Committed);
        Replace();

        Assert.Equal(Outcome.Unknown, Transact(request with { Idempotency = Repeated }).Failure?.Outcome);
    }

    [Fact]
    public void Keys_count_as_lost_only_in_the_deleted_keyspace_and_only_while_they_were_guaranteed()
    {
        Replace();
        var (view, guarantee) = (_node.Host.Catalog.Current!, IdempotencyBounds.Default.Guarantee);

        Assert.NotNull(LostIdempotencyKeys.Find(view, Keyspace, since: Now.Add(-guarantee)));
        Assert.Null(LostIdempotencyKeys.Find(view, Keyspace, since: Now));
        Assert.Null(LostIdempotencyKeys.Find(view, "ordered", since: Now.Add(-guarantee)));
        Assert.Null(LostIdempotencyKeys.Find(view, "never", since: Now.Add(-guarantee)));
    }

    [Fact]
    public void A_node_that_forgets_the_deletion_counts_a_repetition_twice()
    {
        using var made = DeliberateErrors.Make(typeof(AttemptFaults), nameof(AttemptFaults.ForgetDeletedKeyspace));
        Send(Way.TwoRanges, First);
        Replace();

        Send(Way.TwoRanges, Repeated);

        Assert.True(_cluster.Quiesce());
        Assert.Equal("2", _cluster.Newest("ordered", "a"));
    }

    private void Replace()
    {
        _cluster.Delete(Keyspace);
        _cluster.Create(Keyspace);
    }

    private (Failure? Failure, Timestamp Version) Send(Way way, IdempotencyStamp stamp)
    {
        if (way != Way.Put)
        {
            var result = Transact(RequestOf(way, stamp));
            return (result.Failure, result.CommitTimestamp);
        }

        var (put, options) = (ObservedTransaction.Put("a", "1"), new WriteOptions(WriteLevel.Quorum, stamp));
        var written = _cluster.Run(_node, () =>
            _node.Host.Requests.Keys.WriteAsync(Keyspace, put, options, Timeout, default).AsTask()
        );
        return (written.Failure, written.Version);
    }

    private TransactResult Transact(TransactRequest request) =>
        _cluster.Run(_node, () => _node.Host.Requests.OneRequest.RunAsync(request, Timeout, default).AsTask());

    /// <summary>A scan over several ranges needs a snapshot.</summary>
    private static TransactRequest RequestOf(Way way, IdempotencyStamp stamp) =>
        new()
        {
            Reads = way == Way.WithSnapshot ? [new("ordered", default, IsScan: true, End: null, Limit: 1)] : [],
            Writes = way == Way.OneRange ? [Increment(Keyspace)] : [Increment("ordered"), Increment(Keyspace)],
            Idempotency = stamp,
        };

    private static TransactWrite Increment(string keyspace) => new(keyspace, ObservedTransaction.Put("a", ""), 1);
}
