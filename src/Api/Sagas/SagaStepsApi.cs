using System.Text.Json;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Requests;
using GrainDb.Api.Telemetry;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Sagas;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Sagas;

/// <summary>The routes for a service that runs a step of a saga in a transaction of its own.</summary>
internal sealed class SagaStepsApi(IRemoteSteps steps, ApiOptions options)
{
    /// <remarks>These requests do not queue, because their calls have waited for their turns already.</remarks>
    public void Map(IEndpointRouteBuilder routes, Operations operations)
    {
        Map(routes, "begin", operations.EndpointWithOwnRoom("saga_step_begin", BeginAsync))
            .WithName("beginSagaStep")
            .WithSummary("Ask whether to run a step")
            .WithDescription(
                "For a service that a saga has called with a transactional action. If run is true, do the work in a "
                    + "transaction, and name the call as a step among the sagas of its commit, or else reject the "
                    + "call. Then respond to the saga with 204: it reads the outcome from the step's record."
            )
            .WithJsonBody(typeof(SagaStepBeginBody), required: true)
            .WithAnswer(StatusCodes.Status200OK, "What to run.", typeof(SagaStepWorkDocument));
        Map(routes, "reject", operations.EndpointWithOwnRoom("saga_step_reject", RejectAsync))
            .WithName("rejectSagaStep")
            .WithSummary("Reject a step")
            .WithDescription(
                "Records that the service refuses a transactional action for a business reason. "
                    + "If another call has recorded an outcome before, that outcome stays."
            )
            .WithJsonBody(typeof(SagaStepRejectionBody), required: true)
            .WithAnswer(StatusCodes.Status204NoContent, "The step's outcome is recorded.");
    }

    private static IEndpointConventionBuilder Map(IEndpointRouteBuilder routes, string path, RequestDelegate handler) =>
        routes
            .MapMethods($"/v1/saga-steps/{path}", ["POST"], handler)
            .WithMetadata(handler.Method)
            .WithTags("Sagas")
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 10s by default, at most 60s.")
            .WithErrors(
                ErrorCode.SagaStateConflict,
                ErrorCode.Overloaded,
                ErrorCode.Unavailable,
                ErrorCode.OutcomeUnknown,
                ErrorCode.RequestTooLarge,
                ErrorCode.UnsupportedMediaType
            );

    private async ValueTask<Failure?> BeginAsync(HttpContext context)
    {
        var timeout = ReadTimeout(context);
        var body = await JsonBody.ReadAsync(
            context,
            SagaServiceJson.Default.SagaStepBeginBody,
            options.MaxRequestBytes
        );
        if (body is not { Saga: { } saga, Step: { } step, Action: { } action })
            throw BadInput.Request("The JSON body needs saga, step and action, as the saga's call has them.");
        var document = await steps.BeginAsync(saga, step, action, timeout, context.RequestAborted) is { } work
            ? new SagaStepWorkDocument(Run: true)
            {
                Call = work.Call,
                Service = work.Service,
                Action = work.Action,
                Undo = work.IsUndo,
                Input = OrNull(work.Input),
                Output = OrNull(work.Output),
                Cause = OrNull(work.Cause),
            }
            : new SagaStepWorkDocument(Run: false);
        await context.Response.WriteAsJsonAsync(
            document,
            SagaServiceJson.Default.SagaStepWorkDocument,
            null,
            context.RequestAborted
        );
        return null;
    }

    private async ValueTask<Failure?> RejectAsync(HttpContext context)
    {
        var timeout = ReadTimeout(context);
        var type = SagaServiceJson.Default.SagaStepRejectionBody;
        var body = await JsonBody.ReadAsync(context, type, options.MaxRequestBytes);
        if (body is not { Call: { } call, Reason: { } reason })
            throw BadInput.Request("The JSON body needs call and reason.");
        await steps.RejectAsync(call, reason, body.Details ?? default, timeout, context.RequestAborted);
        context.Response.StatusCode = StatusCodes.Status204NoContent;
        return null;
    }

    private static TimeSpan ReadTimeout(HttpContext context)
    {
        QueryParameters.Read(context);
        IdempotencyKey.Refuse(context.Request.Headers, "you can retry the request without it.");
        return KeyRequest.ReadTimeout(context.Request.Headers);
    }

    private static JsonElement? OrNull(JsonElement json) => json.ValueKind == JsonValueKind.Undefined ? null : json;
}
