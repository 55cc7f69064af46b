using GrainDb.Engine.Eventual;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Tests.Eventual;

/// <summary>The replica of node3 has the only copy of a write, was replaced, and comes back.</summary>
public sealed class DepartureTests
{
    private static readonly ReplicaDescriptor Old = EventualTrio.IdOf("node3");

    private readonly EventualTrio _trio = new();

    public DepartureTests()
    {
        _trio.Write("node1", ReplicaRig.Put("deleted", "v"), EventualLevel.All);
        _trio.Isolate("node3");
        _trio.Write("node3", ReplicaRig.Put("alone", "v"), EventualLevel.One);
        _trio.Heal();
        Replace("node3");
        Assert.True(_trio.Run(_trio.Repair("node3").RunAsync(_trio.Configuration, CancellationToken.None)).IsComplete);
    }

    [Fact]
    public void It_is_deleted_when_the_others_have_taken_its_states()
    {
        Assert.Equal(new DepartureVerdict(DepartureStep.Delete), _trio.Depart(Old));

        Assert.Equal(["v"], EventualTrio.Values(_trio.StateAt("node2", "alone")));
    }

    [Fact]
    public void It_is_set_aside_if_the_others_have_forgotten_a_deletion_and_refuse_its_states()
    {
        _trio.Write("node1", ReplicaRig.Delete("deleted"), EventualLevel.All);
        Assert.Equal(3, _trio.Round("node1")); // one key on each replica

        Assert.Equal(new DepartureVerdict(DepartureStep.SetAside, Refused: 2), _trio.Depart(Old));

        Assert.True(_trio.StateAt("node1", "deleted").IsEmpty);
    }

    [Fact]
    public void It_says_for_whom_it_waits_while_a_replica_that_may_have_data_is_down()
    {
        _trio.Dead.Add("node1");
        BringBack("node2");

        Assert.Equal(
            new DepartureVerdict(DepartureStep.Wait, "it must give its states to node1: no response came"),
            _trio.Depart(Old, "node2")
        );
    }

    [Fact]
    public void It_is_reinstated_if_all_nodes_came_back_together()
    {
        BringBack("node1");
        BringBack("node2");

        Assert.Equal(new DepartureVerdict(DepartureStep.Reinstate), _trio.Depart(Old, "node1", "node2"));

        Assert.True(_trio.Replicas[Old.Id].Standing.NeedsRepair);
    }

    [Fact]
    public void It_is_reinstated_if_the_only_other_replica_waits_to_join()
    {
        Replace("node1");
        BringBack("node2");

        Assert.Equal(new DepartureVerdict(DepartureStep.Reinstate), _trio.Depart(Old, "node2"));
    }

    /// <summary>The node ran with an earlier directory for a moment, and has its replica of the row again.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void It_is_not_reinstated_beside_a_node_that_only_lists_a_leaving_replica(bool isDown)
    {
        BringBack("node1");
        if (isDown)
            _trio.Dead.Add("node2");

        Assert.Equal(DepartureStep.Wait, _trio.Depart(Old, "node1", "node2").Step);
    }

    [Fact]
    public void It_is_not_reinstated_while_a_node_that_lists_nothing_cannot_open_its_replica()
    {
        BringBack("node1");
        BringBack("node2");

        Assert.Equal(DepartureStep.Wait, _trio.Depart(Old, "node1").Step);
    }

    /// <summary>The row names a later replica of the node, and the earlier one answers in its place.</summary>
    private void BringBack(string node)
    {
        var earlier = _trio.Replica(node);
        Replace(node);
        _trio.Replicas[_trio.Replica(node).Id] = earlier;
    }

    private void Replace(string node)
    {
        var fresh = new ReplicaDescriptor(node, new Guid(node[^1], 1, 1, new byte[8]));
        _trio.Open(fresh, ReplicaStanding.Later);
        _trio.Configuration = _trio.Configuration with
        {
            Version = _trio.Configuration.Version + 1,
            Members = [.. _trio.Configuration.Members.Select(member => member.Node == node ? fresh : member)],
        };
    }
}
