using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using GrainDb.Engine.Control;

namespace GrainDb.Cluster.Tests.Recovery;

/// <summary>Passes all calls on to the nodes, except the order to give keys up, as if its sender crashed.</summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives a class from it")]
internal class OrderDropper : DispatchProxy
{
    private INodes _nodes = null!;

    public static INodes Around(INodes nodes)
    {
        var proxy = Create<INodes, OrderDropper>();
        ((OrderDropper)proxy)._nodes = nodes;
        return proxy;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        targetMethod!.Name == nameof(INodes.GiveUpAsync)
            ? throw new IOException("the order was not sent")
            : targetMethod.Invoke(_nodes, BindingFlags.DoNotWrapExceptions, binder: null, args, culture: null);
}
