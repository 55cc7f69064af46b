using GrainDb.Client.Core.Backend;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Server.Backend;

/// <summary>The calls of a saga's HTTP service that runs in this silo.</summary>
internal sealed class NodeSteps(NodeAccess node) : IStepBackend
{
    public Task RegisterAsync(ActionRegistration action, CancellationToken cancellationToken) =>
        node.CallAsync(
            new("saga.register"),
            async left =>
            {
                var wanted = new ServiceAction(action.Action, action.Compensation, action.IsTransactional);
                await node.Get<IServiceActions>().RegisterAsync(action.Service, wanted, left, cancellationToken);
                return true;
            },
            cancellationToken
        );

    public async Task<StepWork?> BeginAsync(StepRequest request, CancellationToken cancellationToken)
    {
        var (saga, step, action) = request;
        var work = await node.CallAsync(
            new("saga.step.begin"),
            async left => await node.Get<IRemoteSteps>().BeginAsync(saga, step, action, left, cancellationToken),
            cancellationToken
        );
        return work is null
            ? null
            : new(work.Call, work.Service, work.Action, work.IsUndo, work.Input, work.Output, work.Cause);
    }

    public Task RejectAsync(StepRejection rejection, CancellationToken cancellationToken) =>
        node.CallAsync(
            new("saga.step.reject"),
            async left =>
            {
                var (call, reason, details) = rejection;
                await node.Get<IRemoteSteps>().RejectAsync(call, reason, details ?? default, left, cancellationToken);
                return true;
            },
            cancellationToken
        );
}
