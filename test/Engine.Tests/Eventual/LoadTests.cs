using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;

namespace GrainDb.Engine.Tests.Eventual;

/// <summary>Many puts that one replica coordinates together.</summary>
public sealed class LoadTests
{
    private static readonly EventualWrite Wrong = ReplicaRig.Put("wrong", "1", context: "no context"u8.ToArray());

    [Fact]
    public void All_replicas_get_all_puts_and_each_put_has_its_own_dot()
    {
        var trio = new EventualTrio();
        string[] keys = [.. Enumerable.Range(0, 100).Select(number => $"k{number}")];
        var puts = Array.ConvertAll(keys, key => ReplicaRig.Put(key, key));

        var coordination = trio.NewWrite("node1", EventualLevel.All);
        var result = trio.Run(coordination.RunAsync(puts[0], idempotency: null, TimeSpan.FromSeconds(2), puts[1..]));

        Assert.Null(result.Failure);
        foreach (var node in (string[])["node1", "node2", "node3"])
            Assert.Equal(keys, keys.SelectMany(key => EventualTrio.Values(trio.StateAt(node, key))));
        Assert.Equal(100, keys.DistinctBy(key => trio.StateAt("node2", key).Siblings[0].Dot).Count());
    }

    [Fact]
    public void A_load_whose_first_put_is_refused_has_done_nothing()
    {
        var rig = ReplicaRig.New();

        var local = rig.Run(
            rig.Replica.LoadAsync([Wrong, ReplicaRig.Put("k", "1")], configuration: 1, peersFull: null)
        );

        Assert.Equal(Outcome.NotApplied, local.Failure?.Outcome);
        Assert.True(rig.Read("k").IsEmpty);
    }

    /// <summary>Otherwise a second replica would be asked, and would give the stored puts a second dot.</summary>
    [Fact]
    public void A_load_whose_later_put_is_refused_has_an_unknown_outcome()
    {
        var rig = ReplicaRig.New();

        var local = rig.Run(
            rig.Replica.LoadAsync([ReplicaRig.Put("k", "1"), Wrong], configuration: 1, peersFull: null)
        );

        Assert.Equal(Outcome.Unknown, local.Failure?.Outcome);
        Assert.False(rig.Read("k").IsEmpty);
    }
}
