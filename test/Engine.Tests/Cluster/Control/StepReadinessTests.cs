using GrainDb.Engine.Control;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Tests.Control;

/// <summary>Each case names the states of a range's three voters.</summary>
public sealed class StepReadinessTests
{
    private static readonly RangeDescriptor Range = new(
        new(7),
        "shop",
        [],
        null,
        1,
        [.. ((string[])["a", "b", "c"]).Select(node => new ReplicaDescriptor(node, Guid.NewGuid()))]
    );

    [Theory]
    [InlineData("Member Member Idle", true)]
    [InlineData("Member Member Broken", false)]
    [InlineData("Member Member Recovering", false)]
    [InlineData("Member Member ReadOnly", false)]
    [InlineData("Member Member full", false)]
    [InlineData("Member Member silent", false)]
    [InlineData("Member Member replaced", false)]
    public void A_node_that_is_up_need_not_have_a_replica_that_takes_writes(string states, bool takeWrites) =>
        Assert.Equal(takeWrites, StepReadiness.AllTakeWrites(Range, Facts(states)));

    [Theory]
    [InlineData("Member Member silent", "", false)]
    [InlineData("Member Member full", "c", false)]
    [InlineData("Member silent full", "c", true)]
    [InlineData("Member full full", "bc", true)]
    public void The_catalog_lacks_room_if_its_majority_needs_a_full_disk(string states, string full, bool lacksRoom)
    {
        Assert.Equal(full, string.Concat(StepReadiness.FindFull(Range, Facts(states))));
        Assert.Equal(lacksRoom, StepReadiness.LacksRoom(Range, Facts(states)));
    }

    private static Dictionary<string, NodeFacts> Facts(string states) =>
        Range
            .Replicas.Zip(states.Split(' '))
            .ToDictionary(each => each.First.Node, each => Facts(each.First, each.Second), StringComparer.Ordinal);

    private static NodeFacts Facts(ReplicaDescriptor voter, string state)
    {
        if (state == "silent")
            return NodeFacts.Silent;
        var report = new ReplicaReport
        {
            Range = Range.Id,
            Replica = state == "replaced" ? Guid.NewGuid() : voter.Id,
            State = Enum.TryParse<ReplicaState>(state, out var named) ? named : ReplicaState.Member,
        };
        return new(null, new Dictionary<RangeId, ReplicaReport> { [Range.Id] = report })
        {
            IsDiskFull = state == "full",
        };
    }
}
