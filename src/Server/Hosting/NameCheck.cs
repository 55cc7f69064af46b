using GrainDb.Engine.Storage;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Server.Hosting;

/// <summary>
/// Refuses the start if a running silo has this node's name. The two would take each other's replicas. A row in the
/// membership table proves nothing, because a crashed silo leaves one. So this calls the node of that name before this
/// silo is active. It does not find a silo that starts at the same moment.
/// </summary>
internal sealed class NameCheck(NodeOptions node, LiveNodes live, IGrainFactory grains, TimeProvider time)
    : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>
    /// A silo that is silent for this long has ended. After a crash of all silos, none is left to declare it dead.
    /// </summary>
    private static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(30);

    public void Participate(ISiloLifecycle observer) =>
        observer.Subscribe(nameof(NameCheck), ServiceLifecycleStage.BecomeActive - 1, CheckAsync);

    private async Task CheckAsync(CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        while (live.Find(node.Name) is { } other && time.GetElapsedTime(started) < LongestSilence)
        {
            try
            {
                await grains.GetGrain<INodeGrain>(node.Name).GetMetaKnowledgeAsync().WaitAsync(cancellationToken);
            }
            catch (TimeoutException)
            {
                continue;
            }
            catch (Exception exception) when (exception is OrleansException or PlacementUnavailableException)
            {
                return; // no connection to its address, or it was declared dead meanwhile
            }

            throw new NodeStartException(
                $"node {node.Name} at {other.Endpoint} is already running; "
                    + $"each silo needs a name of its own ({nameof(GrainDbOptions.Node)})"
            );
        }
    }
}
