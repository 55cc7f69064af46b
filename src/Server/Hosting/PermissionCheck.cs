using GrainDb.Engine.Storage;
using GrainDb.Grains.Node;

namespace GrainDb.Server.Hosting;

/// <summary>Ends the start of a silo that may not use some file of its node.</summary>
internal sealed class PermissionCheck(NodeOptions node) : ILifecycleParticipant<ISiloLifecycle>
{
    public void Participate(ISiloLifecycle observer) =>
        observer.Subscribe(nameof(PermissionCheck), NodeStage.Storage - 1, StartAsync);

    private Task StartAsync(CancellationToken cancellationToken) =>
        FilePermissions.OfProcess.CheckNode(node.DataDirectory) is { } problem
            ? throw new NodeStartException($"node {node.Name}: {problem}")
            : Task.CompletedTask;
}
