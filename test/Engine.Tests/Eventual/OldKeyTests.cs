using System.Text;
using GrainDb.Engine.Eventual;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Eventual;

/// <summary>A key that more replicas have written than a client's context may add.</summary>
public sealed class OldKeyTests
{
    private const int Replicas = 400;

    private static readonly Timestamp Now = Timestamp.FromParts(1_000_000_000, 0);
    private static readonly EventualWrite Delete = new() { Key = "k"u8.ToArray(), Kind = EventualWriteKind.Delete };

    [Fact]
    public void Each_new_replica_replaces_the_value_with_a_context_that_0_4_0_takes_too()
    {
        var set = DottedSet.Empty;
        for (var replica = 0; replica < Replicas; replica++)
        {
            var context = CausalContext.Of(ConflictPolicy.Siblings, set, "k"u8);
            Assert.InRange(context.Seen.Count, 0, EventualLimits.MaxActors);
            set = Apply(ConflictPolicy.Siblings, set, Put(context.Encode()), replica);
            Assert.Single(set.Siblings);
        }

        Assert.True(Assert.Single(Apply(ConflictPolicy.Siblings, set, Delete, Replicas).Siblings).IsTombstone);
    }

    [Fact]
    public void A_node_of_0_4_0_may_hand_out_a_context_with_all_of_them()
    {
        var set = Enumerable
            .Range(0, 200)
            .Aggregate(DottedSet.Empty, (state, replica) => Apply(ConflictPolicy.Siblings, state, Delete, replica));
        var whole = new CausalContext(set.Context, Now, CausalContext.HashOf("k"u8));

        Assert.Single(Apply(ConflictPolicy.Siblings, set, Put(whole.Encode()), 200).Siblings);
    }

    [Fact]
    public void The_context_of_a_set_covers_the_elements_of_all_of_them()
    {
        const ConflictPolicy Policy = ConflictPolicy.ObservedRemoveSet;
        var set = DottedSet.Empty;
        for (var replica = 0; replica < Replicas; replica++)
        {
            var add = new CrdtOperation(CrdtAction.Add, 0, [new(Encoding.UTF8.GetBytes($"{replica}"), default)]);
            set = Apply(Policy, set, Delete with { Kind = EventualWriteKind.Operate, Operation = add }, replica);
        }

        set = Apply(Policy, set, Delete with { Context = CausalContext.Of(Policy, set, "k"u8).Encode() }, Replicas);

        Assert.Equal(0, CrdtReading.Map(set).Count);
    }

    [Fact]
    public void Invented_replicas_do_not_pile_up()
    {
        var set = DottedSet.Empty;
        for (var round = 1; round <= 5; round++)
            set = Apply(ConflictPolicy.LastWriterWins, set, Put(Invented(round * 1000)), round);

        Assert.Equal(127 + 5, set.Context.Count);
    }

    [Fact]
    public void A_coordinator_that_is_behind_fetches_what_the_context_may_not_add()
    {
        var trio = new EventualTrio();
        var first = trio.Write("node1", Put(Invented(1000)), EventualLevel.All);
        trio.Isolate("node3");
        var second = trio.Write("node2", Put(first.Context), EventualLevel.Quorum);
        trio.Heal();

        Assert.Null(trio.Write("node3", Put(second.Context), EventualLevel.All).Failure);

        Assert.Single(trio.StateAt("node1", "k").Siblings);
    }

    [Fact]
    public void So_does_one_whose_client_has_a_short_context_from_a_new_replica()
    {
        var trio = new EventualTrio();
        trio.Isolate("node3");
        var old = trio.Write("node1", Put(Invented(1000)), EventualLevel.Quorum);
        trio.Write("node1", Delete with { Context = old.Context }, EventualLevel.Quorum);
        var added = trio.Write("node3", Put(default), EventualLevel.One);
        trio.Heal();

        Assert.Null(trio.Write("node1", Delete with { Context = added.Context }, EventualLevel.All).Failure);

        Assert.All(trio.StateAt("node3", "k").Siblings, sibling => Assert.True(sibling.IsTombstone));
    }

    private static byte[] Invented(int first) =>
        new CausalContext(
            VersionVector.Of(Enumerable.Range(first, 127).Select(replica => new Dot(CausalHistory.Actor(replica), 1))),
            Now,
            CausalContext.HashOf("k"u8)
        ).Encode();

    private static EventualWrite Put(ReadOnlyMemory<byte> context) =>
        Delete with
        {
            Kind = EventualWriteKind.Put,
            Value = "v"u8.ToArray(),
            Context = context,
        };

    private static DottedSet Apply(ConflictPolicy policy, DottedSet set, EventualWrite write, int replica)
    {
        Assert.Null(
            WriteEvaluator.Evaluate(policy, set, write, new(CausalHistory.Actor(replica), 1), Now, out var result)
        );
        return result.Set;
    }
}
