using GrainDb.Engine.Metrics;

namespace GrainDb.Grains.Node;

/// <summary>
/// Metrics that belong to one node. They exist from its start to its stop, because several nodes can share a process,
/// and a stopped one must not be observed. Metrics of the whole process use <see cref="ProcessMeter"/>.
/// </summary>
internal abstract class NodeMeter(NodeOptions node) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private LivingGauges? _meter;

    public void Participate(ISiloLifecycle observer) =>
        observer.Subscribe(GetType().Name, NodeStage.Work, StartAsync, StopAsync);

    public void Dispose() => _meter?.Dispose();

    protected abstract void Observe(LivingGauges meter);

    private Task StartAsync(CancellationToken cancellationToken)
    {
        Observe(_meter = ProcessMeter.OfNode(node.Name));
        return Task.CompletedTask;
    }

    private Task StopAsync(CancellationToken cancellationToken)
    {
        Dispose();
        return Task.CompletedTask;
    }
}
