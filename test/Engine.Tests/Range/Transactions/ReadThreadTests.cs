using System.Reflection;
using GrainDb.Engine.Control;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>The get of a transaction arrives in the thread that serves its socket.</summary>
public sealed class ReadThreadTests
{
    [Fact]
    public void A_get_leaves_the_thread_if_the_snapshot_must_move()
    {
        using var cluster = new TransactionCluster(seed: 1);
        var node = CoordinatingNode.On(cluster.LeaderOf("ordered", "a"));
        var (control, leaders) = (node.Host.Node.Control, node.Host.Node.Replicas.Leaders);
        var nodes = DispatchProxy.Create<INodes, CountingNodes>();
        var counting = (CountingNodes)(object)nodes;
        counting.Nodes = node.Host.Calls;
        var ranges = new TransactionRanges(
            control.View,
            control.Requests,
            nodes,
            leaders,
            control.Router,
            control.Fence
        );
        cluster.Put("ordered", "a", "1");
        cluster.Put("ordered", "a", "2");
        var id = node.Context.NewId();
        var reader = new TransactionReader(id, id.Began, []);
        var version = Read(id.Began).Version;
        counting.Leaves = 0;

        Assert.Equal((version, 0), (Read(version).Version, counting.Leaves));
        Assert.Equal((version, 1), (Read(version.Previous).UncertainAt, counting.Leaves));

        ReadResult Read(Timestamp at)
        {
            var read = new RangeRead("a"u8.ToArray(), at, Generation: 0) { Reader = reader };
            return cluster.Run(node, () =>
                ranges.ReadAsync("ordered", read, TimeSpan.FromSeconds(10), default).AsTask()
            );
        }
    }

#pragma warning disable CA1852 // A dispatch proxy's base must be open: the proxy derives from it.
    internal class CountingNodes : DispatchProxy
#pragma warning restore CA1852
    {
        public INodes Nodes { get; set; } = null!;

        public int Leaves { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            if (targetMethod!.Name == nameof(INodes.LeaveSocketThreadAsync))
                Leaves++;
            return targetMethod.Invoke(Nodes, args);
        }
    }
}
