using System.Text.Json;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Api.Tests.Fakes;

/// <summary>Lets the API describe these routes. <c>RealNodeContractTests</c> calls them on a real node.</summary>
internal sealed class FakeSagaServices : IServiceActions, IRemoteSteps
{
    public Task RegisterAsync(
        string service,
        ServiceAction action,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    public Task<IReadOnlyList<ServiceAction>> ListAsync(
        string service,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    public Task<RemoteStep?> BeginAsync(
        string saga,
        string step,
        string action,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    public Task RejectAsync(
        string stepCall,
        string reason,
        JsonElement details,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();
}
