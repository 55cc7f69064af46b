using System.Text;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>
/// Transactions when a region is cut off. Each writes key a in range 1 and key k in range 2. All times are virtual.
/// </summary>
public sealed class RegionTests : IDisposable
{
    private static readonly RangeId First = new(1),
        Second = new(2);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10),
        AtOnce = TimeSpan.FromMilliseconds(250);

    private readonly TransactionCluster _cluster = new(seed: 1);
    private readonly CoordinatingNode _node;

    public RegionTests() => _node = _cluster.NextNode();

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void An_id_names_its_region_also_with_an_owner_and_an_id_of_a_node_without_links_names_none()
    {
        var named = TransactionOrigin.With(new(new Timestamp(7), ulong.MaxValue), 2);

        Assert.Equal((byte)2, TransactionOrigin.PlaceOf(named));
        // The hash of an owner.
        Assert.Equal((byte)2, TransactionOrigin.PlaceOf(named with { Nonce = named.Nonce ^ uint.MaxValue }));
        Assert.Null(TransactionOrigin.PlaceOf(TransactionOrigin.With(named, place: null)));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_commit_that_needs_an_unreachable_region_is_refused_before_any_range_is_asked(long range)
    {
        _node.Reach.IsCutOff = each => each.Value == range;
        _node.Reach.CallsLeft = 0;

        var failure = Commit(_node).Failure!;

        Assert.Equal((ErrorCode.RegionUnreachable, Outcome.NotApplied), (failure.Code, failure.Outcome));
        Assert.Contains("region us", failure.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_cut_of_the_anchor_after_the_prepare_aborts_and_leaves_no_locks()
    {
        _node.Reach.IsCutOff = range => range == First && _cluster.HasIntents;

        var failure = Commit(_node).Failure!;

        Assert.Equal((ErrorCode.RegionUnreachable, Outcome.NotApplied), (failure.Code, failure.Outcome));
        Assert.False(_cluster.HasIntents);
    }

    [Theory]
    [InlineData(1, Outcome.Unknown, "1")]
    [InlineData(2, Outcome.NotApplied, null)]
    public void A_cut_that_swallows_an_answer_ends_the_request_at_once_and_the_link_settles_the_rest(
        long range,
        Outcome outcome,
        string? value
    )
    {
        var isCut = false;
        _node.Reach.LosesAnswer = each => isCut = each.Value == range;
        _node.Reach.IsCutOff = each => isCut && each.Value == range;

        var failure = Commit(_node).Failure!;
        Assert.Equal(outcome, failure.Outcome);
        Assert.Contains("region us", failure.Detail, StringComparison.Ordinal);

        isCut = false;
        Assert.True(_cluster.Quiesce());
        Assert.Equal((value, value), (_cluster.Newest("ordered", "a"), _cluster.Newest("ordered", "k")));
    }

    [Fact]
    public void The_rank_of_a_range_makes_it_the_anchor_although_another_is_led_here()
    {
        var node = _node with
        {
            Context = _node.Context with
            {
                AnchorRank = range => range == Second ? 1 : 0,
                IsLedHere = range => range == First,
            },
        };
        var answered = new List<RangeId>();
        node.Reach.LosesAnswer = range =>
        {
            answered.Add(range);
            return false;
        };

        Assert.Null(Commit(node).Failure);
        Assert.Equal([First, Second], answered);
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public void A_request_that_only_reads_asks_for_no_clocks_of_other_regions(bool areFar, int rounds)
    {
        var asked = 0;
        _cluster.Put("ordered", "k", "1");
        var context = _node.Context with
        {
            AreClocksRemote = () => areFar,
            ReadClocks = () =>
            {
                asked++;
                return _node.Context.ReadClocks();
            },
        };
        var request = new TransactRequest
        {
            Reads = [new("ordered", "a"u8.ToArray(), false, null, 1), new("ordered", "k"u8.ToArray(), false, null, 1)],
        };

        var result = _cluster.Run(_node, () =>
            new OneRequestTransaction(context, request).RunAsync(Timeout, CancellationToken.None).AsTask()
        );

        Assert.Equal("1", Encoding.UTF8.GetString(result.Reads[1].Item!.Value.Value.Span));
        Assert.Equal(rounds, asked);
    }

    [Fact]
    public void Keys_that_wait_for_an_unreachable_anchor_refuse_at_once_and_the_range_shows_the_transaction()
    {
        var rig = new ParticipantRig();
        var (id, _) = rig.Prepared(RangeRig.Put("a", "1"));
        var waiting = rig.BeginRead("a");
        Assert.Null(rig.Range.Leader.FindUndecided());

        rig.Range.Recovery.Unreachable = "us";
        rig.Range.Pass(TimeSpan.FromMilliseconds(100));

        var younger = rig.NewId();
        Failure?[] refusals =
        [
            waiting.Answered().Failure,
            rig.Range.Write(RangeRig.Put("a", "2")).Failure,
            rig.Prepare(rig.Work(younger, younger.Began, RangeRig.Put("a", "3"))).Failure,
        ];
        Assert.All(refusals, failure => Assert.Equal(ErrorCode.RegionUnreachable, failure!.Code));
        Assert.All(refusals, failure => Assert.Contains("region us", failure!.Detail, StringComparison.Ordinal));
        Assert.Null(rig.Range.Write(RangeRig.Put("b", "1")).Failure);

        rig.Range.Pass(TimeSpan.FromSeconds(2));
        var shown = Assert.Single(rig.Range.Leader.FindUndecided()!);
        Assert.Equal((id, ParticipantRig.Participants[0], false), (shown.Id, shown.Anchor, shown.IsAnchorReachable));
        Assert.InRange(shown.Age, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(3));
    }

    private CommitResult Commit(CoordinatingNode node) =>
        _cluster.Run(
            node,
            async () =>
            {
                var transaction = node.Begin();
                Assert.Null(
                    await transaction.WriteAsync("ordered", RangeRig.Put("a", "1"), Timeout, CancellationToken.None)
                );
                Assert.Null(
                    await transaction.WriteAsync("ordered", RangeRig.Put("k", "1"), Timeout, CancellationToken.None)
                );
                return await transaction.CommitAsync(idempotency: null, Timeout, CancellationToken.None);
            },
            AtOnce
        );
}
