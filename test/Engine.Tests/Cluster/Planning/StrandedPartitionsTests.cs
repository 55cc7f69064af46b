using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs.Recovery;
using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;

namespace GrainDb.Engine.Tests.Planning;

/// <summary>Which eventual partitions a recovery takes. Each word is the state of one node's replica.</summary>
public sealed class StrandedPartitionsTests
{
    private readonly RegionCatalog _catalog = new(3, "eu");

    public StrandedPartitionsTests() =>
        _catalog.Create(
            new()
            {
                Name = "carts",
                Family = KeyspaceFamily.Eventual,
                Partitioning = KeyspacePartitioning.Hash,
                Partitions = 1,
                Conflict = ConflictPolicy.Siblings,
            }
        );

    private RangeDescriptor Range => _catalog.Snapshot.FindKeyspace("carts")!.Ranges[0];

    [Theory]
    [InlineData("unreadable unreadable sound")]
    [InlineData("unreadable down idle")]
    [InlineData("newer newer newer")]
    [InlineData("joining joining down")]
    public void One_that_is_not_damaged_or_can_mend_itself_is_left_alone(string states) => Assert.Empty(Find(states));

    [Theory]
    [InlineData("unreadable unreadable unreadable", 3, null)]
    [InlineData("unreadable joining lost", 1, null)]
    [InlineData("unreadable joining unrepaired", 1, "eu3")]
    [InlineData("unreadable block unreadable", 3, "eu2")]
    public void One_without_a_sound_replica_goes_on_from_what_can_be_read(string states, int damaged, string? source)
    {
        var stranded = Assert.Single(Find(states));
        Assert.Equal((damaged, source), (stranded.Lost.Count, stranded.Source?.Replica.Node));
    }

    [Theory]
    [InlineData("unreadable unreadable down")]
    [InlineData("unreadable unreadable newer")]
    public void A_replica_that_may_be_sound_prevents_it(string states) =>
        Assert.Equal(ErrorCode.Unavailable, Assert.Throws<GrainDbException>(() => Find(states)).Failure.Code);

    [Fact]
    public void The_operation_ends_with_its_last_consent_and_later_damage_is_another_plan()
    {
        var plan = RecoveryPlan.DigestOf(Find("block joining joining"));
        var consent = new GivenUpReplica(Range.Id, Range.On("eu1")!);
        var operation = new OperationRow("recovery", OperationKind.Recovery, null, default) { GivenUp = [consent] };
        _catalog.Write(MetaChange.Put(MetaRows.OperationKey(operation.Id), operation));
        Assert.False(IsDone());

        _catalog.Write([.. GivenUpReplica.End(_catalog.Snapshot, [consent])]);

        Assert.True(IsDone());
        Assert.NotEqual(plan, RecoveryPlan.DigestOf(Find("block joining joining")), StringComparer.Ordinal);

        bool IsDone() =>
            OperationRows.IsDone(_catalog.Snapshot, _catalog.Snapshot.Operations.Single(row => row.Id == operation.Id));
    }

    private List<StrandedRange> Find(string states)
    {
        var byNode = states.Split(' ').Select((state, index) => (Node: $"eu{index + 1}", State: state)).ToList();
        return new RecoveryPlan(
            _catalog.Snapshot,
            new([.. byNode.Where(each => each.State == "lost").Select(each => each.Node)], null),
            byNode
                .Where(each => each.State is not ("down" or "lost"))
                .ToDictionary(
                    each => each.Node,
                    each => new NodeReport("", [Report(each.Node, each.State)]),
                    StringComparer.Ordinal
                )
        ).FindStrandedPartitions();
    }

    private ReplicaReport Report(string node, string state) =>
        new()
        {
            Range = Range.Id,
            Replica = Range.On(node)!.Id,
            State = state switch
            {
                "unreadable" or "newer" => ReplicaState.Broken,
                "joining" or "unrepaired" => ReplicaState.Recovering,
                "idle" => ReplicaState.Idle,
                _ => ReplicaState.Member,
            },
            IsDamagedPartition = state is "unreadable" or "block",
            Eventual = state is "joining" or "unrepaired" ? new(0, state != "joining", true, 0, 0, 0, 0, null) : null,
        };
}
