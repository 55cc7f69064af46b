using System.Text;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>Claims and busy anchors on simulated nodes. The keys a and x lie in two ranges.</summary>
public sealed class QueueingTests : IDisposable
{
    private const string Ordered = "ordered";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly CancellationToken None = CancellationToken.None;
    private static readonly ConflictKey[] Both = [new(Ordered, Records.Key("a")), new(Ordered, Records.Key("x"))];

    private readonly TransactionCluster _cluster = new(seed: 1, hasSkew: true);
    private readonly CoordinatingNode _node;

    public QueueingTests() => _node = _cluster.NextNode();

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void Transactions_of_all_nodes_that_claim_their_keys_meet_no_conflict()
    {
        var ends = new List<Failure?>();
        foreach (var node in Enumerable.Range(0, 12).Select(_ => _cluster.NextNode()))
            node.Process.Start(async () => ends.Add(await CountAsync(node, Both)));

        Assert.True(_cluster.World.RunUntil(() => ends.Count == 12, KeyQueue.LongestHold));
        Assert.All(ends, Assert.Null);
        Assert.True(_cluster.Quiesce());
        Assert.Equal(("12", "12"), (_cluster.Newest(Ordered, "a"), _cluster.Newest(Ordered, "x")));
    }

    [Fact]
    public void Only_a_client_that_will_queue_gives_way_to_a_claim_and_only_until_that_lapses()
    {
        _cluster.Run(_node, () => BeginAsync(_node, Both));

        Assert.Equal(ErrorCode.TransactionConflict, _cluster.Run(_node, () => CountAsync(_node, []))?.Code);
        Assert.Null(_cluster.Run(_node, () => CountAsync(_node, claim: null)));
        _cluster.World.RunUntil(() => false, TimeSpan.FromSeconds(3));
        Assert.Null(_cluster.Run(_node, () => CountAsync(_node, [])));
    }

    [Fact]
    public void A_slow_client_that_never_claims_gets_its_turn_among_those_that_do()
    {
        var (isDone, rivals) = (false, _cluster.NextNode());
        for (var i = 0; i < 3; i++)
            rivals.Process.Start(async () =>
            {
                while (!isDone)
                    await CountAsync(rivals, Both);
            });

        var runs = 1;
        while (
            runs < 10
            && _cluster.Run(_node, () => CountAsync(_node, claim: null, TimeSpan.FromMilliseconds(100))) is not null
        )
            runs++;
        isDone = true;

        Assert.Equal(RepeatedLosers.Losses + 1, runs);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(nameof(TransactionFaults.NeverLapse))]
    public void The_claim_of_a_dead_node_lapses(string? error)
    {
        using var made = DeliberateErrors.Make(typeof(TransactionFaults), error);
        _cluster.Run(_node, () => BeginAsync(_node, Both));
        _node.Process.Die();
        var (other, died) = (_cluster.NextNode(), _cluster.World.Elapsed);

        Assert.Null(_cluster.Run(other, () => CountAsync(other, Both)));
        Assert.Equal(error is null, _cluster.World.Elapsed - died < KeyQueue.LongestWait);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(nameof(CoordinatorFaults.StampOnlyAtAnchor))]
    public void The_busy_range_becomes_the_anchor_and_repetitions_get_their_answers(string? error)
    {
        using var made = DeliberateErrors.Make(typeof(CoordinatorFaults), error);

        var requests = Enumerable
            .Range(0, 40)
            .Select(i => new TransactRequest
            {
                Writes = [Increment($"x{i}"), Increment($"a{i}"), Increment("x")],
                Idempotency = new($"key{i}", 1, default),
                RepeatsExactly = true,
            })
            .ToList();
        var first = RunAll(_node);

        // Another node begins with the usual anchor, and gets the last requests first.
        requests.Reverse();
        var again = Enumerable.Reverse(RunAll(_cluster.NextNode()));

        Assert.Equal(error is null, first.Select(Answer).SequenceEqual(again.Select(Answer), StringComparer.Ordinal));
        Assert.True(_cluster.Quiesce());
        Assert.Equal(error is null, _cluster.Newest(Ordered, "x") == "40");
        Assert.NotNull(_cluster.StateOf(_cluster.RangeOf(Ordered, "x")).FindCommit(first[^1].Transaction));

        TransactResult[] RunAll(CoordinatingNode node) =>
            _cluster.Run(node, () =>
                Task.WhenAll(
                    requests.Select(each => node.Host.Requests.OneRequest.RunAsync(each, Timeout, None).AsTask())
                )
            );

        static string Answer(TransactResult result) =>
            $"{result.Failure} {result.CommitTimestamp} {string.Join(' ', result.Increments)}";

        static TransactWrite Increment(string key) => new(Ordered, ObservedTransaction.Put(key, ""), 1);
    }

    [Fact]
    public void A_node_does_not_claim_for_a_client_whose_claim_would_lapse()
    {
        var slow = KeyQueue.LongestHold * 1.5;
        for (var i = 0; i <= RepeatedLosers.Losses; i++)
        {
            var (lost, hasEnded) = (default(Failure), false);
            _node.Process.Start(async () => (lost, hasEnded) = (await CountAsync(_node, claim: null, slow), true));
            _cluster.World.RunUntil(() => false, TimeSpan.FromMilliseconds(100));

            // It would have to give way to a claim.
            Assert.Null(_cluster.Run(_node, () => CountAsync(_node, [])));
            Assert.True(_cluster.World.RunUntil(() => hasEnded, Timeout));
            Assert.Equal(ErrorCode.TransactionConflict, lost?.Code);
        }
    }

    [Fact]
    public void A_refusal_that_has_aborted_a_commit_is_final()
    {
        var (store, id) = (
            _node.Host.Requests.Transactions,
            _cluster.Run(_node, () => BeginAsync(_node, claim: null)).Id
        );
        TransactWrite[] writes =
        [
            new(Ordered, ObservedTransaction.Put("a", "1"), null),
            new(Ordered, ObservedTransaction.Put("x", "1"), null),
        ];
        _cluster.Network.Drops = message => message.Content is RangeMessage { Content: RangePrepare };

        var first = _cluster.Run(_node, CommitAsync);
        _cluster.Network.Drops = null;

        Assert.True(
            first.Failure is { Outcome: Outcome.NotApplied, Retryable: true, IsFinal: true },
            $"{first.Failure}"
        );
        Assert.Equal(first.Failure, _cluster.Run(_node, CommitAsync).Failure);

        Task<CommitResult> CommitAsync() =>
            store.WriteAndCommitAsync(
                id,
                apiKeyId: null,
                writes,
                sagas: [],
                unchangedSince: default,
                idempotency: null,
                Timeout,
                None
            );
    }

    [Fact]
    public void A_loser_delays_nobody_who_shares_only_a_read_with_it()
    {
        var losers = new RepeatedLosers(_node.Time);
        for (var i = 0; i < RepeatedLosers.Losses; i++)
            losers.Note(owner: null, Both, [Both[1]], hasLost: true, TimeSpan.Zero);

        Assert.Null(losers.ClaimFor(owner: null, Claim.HashOf(Both[0])));
    }

    [Fact]
    public void No_id_names_two_nodes()
    {
        var others = Enumerable.Range(0, 3).Select(_ => _cluster.NextNode().Name).ToList();
        var ids = Enumerable.Range(0, 100_000).Select(_ => _node.Host.Requests.Coordinators.DrawId(owner: null));

        Assert.DoesNotContain(ids, id => others.Exists(other => TransactionOrigin.Names(id, other)));
    }

    private static Task<TransactionBegun> BeginAsync(CoordinatingNode node, ConflictKey[]? claim) =>
        node.Host.Requests.Transactions.BeginAsync(
            new(IsolationLevel.Serializable, ReadOnly: false, default, Timeout) { Claim = claim },
            Timeout,
            None
        );

    /// <summary>Reads a, and writes the next number to a and x.</summary>
    private static async Task<Failure?> CountAsync(
        CoordinatingNode node,
        ConflictKey[]? claim,
        TimeSpan pause = default
    )
    {
        var (store, id) = (node.Host.Requests.Transactions, (await BeginAsync(node, claim)).Id);
        var read = await store.ReadAsync(id, Ordered, Both[0].Key, Timeout, None);
        var next = $"{(read.Found ? int.Parse(read.Value.Span) : 0) + 1}";
        await Task.Delay(pause, node.Time, None);
        TransactWrite[] writes =
        [
            .. Both.Select(key => new TransactWrite(
                Ordered,
                ObservedTransaction.Put(Encoding.UTF8.GetString(key.Key.Span), next),
                null
            )),
        ];
        return (
            await store.WriteAndCommitAsync(
                id,
                apiKeyId: null,
                writes,
                sagas: [],
                unchangedSince: default,
                idempotency: null,
                Timeout,
                None
            )
        ).Failure;
    }
}
