using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Http;

namespace GrainDb.Client.Remote;

/// <summary>The routes below <c>/v1/saga-services</c> and <c>/v1/saga-steps</c>.</summary>
internal sealed partial class HttpSteps(Transport transport) : IStepBackend
{
    public async Task RegisterAsync(ActionRegistration action, CancellationToken cancellationToken)
    {
        var service = SagaCalls.Segment(action.Service, "service");
        var path = $"/v1/saga-services/{service}/actions/{SagaCalls.Segment(action.Action, "action")}";
        var body = JsonSerializer.SerializeToUtf8Bytes(
            new ActionBody(action.Compensation, action.IsTransactional),
            Json.Default.ActionBody
        );
        (await SendAsync("saga.register", HttpMethod.Put, path, body, cancellationToken)).Require();
    }

    public async Task<StepWork?> BeginAsync(StepRequest request, CancellationToken cancellationToken)
    {
        var body = JsonSerializer.SerializeToUtf8Bytes(request, Json.Default.StepRequest);
        var answer = await SendAsync(
            "saga.step.begin",
            HttpMethod.Post,
            "/v1/saga-steps/begin",
            body,
            cancellationToken
        );
        return answer.Read(Json.Default.StepWork) is { Call: not null } work ? work : null;
    }

    public async Task RejectAsync(StepRejection rejection, CancellationToken cancellationToken)
    {
        var body = JsonSerializer.SerializeToUtf8Bytes(rejection, Json.Default.StepRejection);
        (
            await SendAsync("saga.step.reject", HttpMethod.Post, "/v1/saga-steps/reject", body, cancellationToken)
        ).Require();
    }

    private async Task<Answer> SendAsync(
        string operation,
        HttpMethod method,
        string path,
        byte[] body,
        CancellationToken cancellationToken
    ) =>
        await transport.SendAsync(
            Call.Harmless(method, path, body, "application/json").Named(operation),
            cancellationToken
        );

    private sealed record ActionBody(string? Compensation, bool Transactional);

    [JsonSourceGenerationOptions(
        JsonSerializerDefaults.Web,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull
    )]
    [JsonSerializable(typeof(ActionBody))]
    [JsonSerializable(typeof(StepRequest))]
    [JsonSerializable(typeof(StepWork))]
    [JsonSerializable(typeof(StepRejection))]
    private sealed partial class Json : JsonSerializerContext;
}
