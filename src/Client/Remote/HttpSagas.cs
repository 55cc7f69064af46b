using GrainDb.Client.Core.Backend;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Remote;

/// <summary>Sends the <see cref="SagaCalls"/>, and reads their answers.</summary>
internal sealed class HttpSagas(Transport transport) : ISagaBackend
{
    public SagaVersions Versions { get; } = new();

    public async Task DefineAsync(string definition, int version, byte[] json, CancellationToken cancellationToken) =>
        (await transport.SendAsync(SagaCalls.Define(definition, version, json), cancellationToken)).Require();

    public async Task<Saga> StartAsync(string definition, string id, byte[] input, CancellationToken cancellationToken)
    {
        var version = Versions.Find(definition);
        try
        {
            return await SendAsync(SagaCalls.Start(definition, version, id, input), cancellationToken);
        }
        catch (GrainDbException taken) when (version is not null && taken.Code == "idempotency_mismatch")
        {
            // A node of 0.7.0 refuses a repeated start that names another version than the saga has.
            return await SendAsync(SagaCalls.Start(definition, version: null, id, input), cancellationToken);
        }
    }

    public Task<Saga> GetAsync(string id, CancellationToken cancellationToken) =>
        SendAsync(SagaCalls.Get(id), cancellationToken);

    public Task<Saga> WaitAsync(string id, CancellationToken cancellationToken) =>
        SendAsync(SagaCalls.Wait(id, transport.Timeout), cancellationToken);

    public async Task<SagaPage> ListAsync(SagaFilter filter, string? cursor, CancellationToken cancellationToken) =>
        (await transport.SendAsync(SagaCalls.List(filter, cursor), cancellationToken)).Read(WireJson.Default.SagaPage);

    public async Task<SagaHistoryPage> HistoryAsync(string id, int from, CancellationToken cancellationToken)
    {
        var answer = await transport.SendAsync(SagaCalls.History(id, from), cancellationToken);
        return answer.Read(WireJson.Default.SagaHistoryPage);
    }

    public Task<Saga> ActAsync(string id, SagaAction action, CancellationToken cancellationToken)
    {
        var call = action switch
        {
            { Name: SagaAction.Move } => SagaCalls.Move(id, action.Version, action.Reason!),
            { Target: null } => SagaCalls.Act(id, action.Name, action.Reason),
            { Name: SagaAction.Signal } => SagaCalls.Signal(id, action.Target, action.Json),
            _ => SagaCalls.ActOnStep(id, action.Target, action.Name, action.Reason!, action.Json),
        };
        return SendAsync(call, cancellationToken);
    }

    private async Task<Saga> SendAsync(Call call, CancellationToken cancellationToken) =>
        (await transport.SendAsync(call, cancellationToken)).Read(WireJson.Default.Saga);
}
