using GrainDb.Engine.Membership;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Tests.Membership;

public sealed class GroupVotersTests
{
    /// <param name="voters">One letter for each; <c>a</c> leads.</param>
    /// <param name="nodes">
    /// Each with marks: <c>?</c> silent for 5 s, <c>!</c> for a minute, <c>-</c> removed, <c>'</c> with a new replica.
    /// </param>
    /// <param name="expected">The new voters; null if they stay.</param>
    [Theory]
    [InlineData("a", "a", null)]
    [InlineData("a", "a b", null)]
    [InlineData("a", "a b c?", null)]
    [InlineData("a", "a b c", "a b c")]
    [InlineData("a", "b c d a", "a b c")]
    [InlineData("abc", "d e f a b c", null)]
    [InlineData("abc", "a b c d e f g", "a b c d e")]
    [InlineData("abcde", "a b c d e f", null)]
    [InlineData("abc", "a b c? d", null)]
    [InlineData("abc", "a b c! d", "a b d")]
    [InlineData("abc", "a b c!", null)]
    [InlineData("abc", "a b! c!", null)]
    [InlineData("abc", "a b c'", "a b c'")]
    [InlineData("abc", "a b c'?", null)]
    [InlineData("abc", "a b c- d", "a b d")]
    [InlineData("abc", "a- b c d", "b c d")]
    [InlineData("abc", "a b c-", "a")]
    [InlineData("abc", "a- b? c?", null)]
    [InlineData("abcde", "a b c d e-", "a b c")]
    [InlineData("a", "a- b", "b")]
    [InlineData("a", "a-", null)]
    public void Voters_are_one_three_or_five_and_fewer_only_when_nodes_were_removed(
        string voters,
        string nodes,
        string? expected
    )
    {
        var chosen = GroupVoters.Choose(
            [.. voters.Select(name => ReplicaOf($"{name}"))],
            "a",
            [.. nodes.Split(' ').Select(NodeOf)]
        );

        Assert.Equal(
            expected?.Split(' ').Select(ReplicaOf),
            chosen?.OrderBy(voter => voter.Node, StringComparer.Ordinal)
        );
    }

    private static ReplicaDescriptor ReplicaOf(string node) =>
        new(node[..1], new Guid(node[0], (short)(node.Contains('\'') ? 1 : 0), 0, new byte[8]));

    private static GroupNode NodeOf(string node) =>
        new(
            ReplicaOf(node),
            TimeSpan.FromSeconds(
                node.Contains('!') ? 60
                : node.Contains('?') ? 5
                : 0
            ),
            node.Contains('-')
        );
}
