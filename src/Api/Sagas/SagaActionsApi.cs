using System.Text;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Api.Telemetry;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Sagas;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Sagas;

internal sealed class SagaActionsApi(ISagaStore sagas, ApiOptions options)
{
    /// <summary>Creates the operation for a command.</summary>
    /// <param name="ofStep">Whether the path names a step.</param>
    /// <param name="needsReason">Whether the body must have a reason.</param>
    public Operation Act(SagaCommandKind kind, bool ofStep, bool needsReason) =>
        async context =>
        {
            QueryParameters.Read(context);
            var bytes = await SagaRequest.ReadBodyAsync(context, options.MaxRequestBytes, isRequired: false);
            var body =
                bytes.Length == 0 ? new SagaActionBody() : JsonBody.Parse(bytes, SagaBodyJson.Default.SagaActionBody);
            if (needsReason && string.IsNullOrWhiteSpace(body.Reason))
                throw BadInput.Request("\"reason\" is missing. Say why you do this; the saga's history keeps it.");
            if (body.Output is not null && kind != SagaCommandKind.Skip)
                throw BadInput.Request("\"output\" is only valid when you skip a step.");
            if (body.Version is not null && kind != SagaCommandKind.Move)
                throw BadInput.Request("\"version\" is only valid when you move a saga.");
            var target = ofStep ? SagaRequest.Route(context, SagaRequest.StepParameter) : null;
            var output = body.Output is { } given ? Encoding.UTF8.GetBytes(given.GetRawText()) : default;
            return await ActAsync(
                context,
                new SagaCommand(kind, target, ActorOf(context, body), body.Reason ?? "", output)
                {
                    Version = body.Version ?? 0,
                },
                bytes
            );
        };

    public async ValueTask<Failure?> SignalAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        var payload = await SagaRequest.ReadBodyAsync(context, options.MaxRequestBytes, isRequired: false);
        return await ActAsync(
            context,
            new SagaCommand(
                SagaCommandKind.Signal,
                SagaRequest.Route(context, SagaRequest.NameParameter),
                ActorOf(context, null),
                "",
                payload
            ),
            payload
        );
    }

    private static string ActorOf(HttpContext context, SagaActionBody? body)
    {
        var named = Headers.Single(context.Request.Headers, SagaRequest.ActorHeader);
        if (named is not null && body?.Actor is not null && named != body.Actor)
            throw BadInput.Request(
                $"\"actor\" is '{QueryParameters.Shorten(body.Actor)}', but the header {SagaRequest.ActorHeader} "
                    + $"is '{QueryParameters.Shorten(named)}'. Give only one of them."
            );
        return named ?? body?.Actor ?? SagaRequest.UnnamedActor;
    }

    private async ValueTask<Failure?> ActAsync(HttpContext context, SagaCommand command, byte[] body)
    {
        var id = SagaRequest.Route(context, SagaRequest.IdParameter);
        var headers = context.Request.Headers;
        var stamp = RequestHash.Stamp(
            IdempotencyKey.Read(context),
            $"POST /v1/sagas/{command.Kind}",
            $"{id}/{command.Target}",
            body
        );
        var answer = await sagas.ActAsync(id, command, stamp, KeyRequest.ReadTimeout(headers), context.RequestAborted);
        if (answer.Failure is not null)
            return answer.Failure;
        IdempotencyKey.SetReplay(context.Response.Headers, answer.IsRepeated);
        var saga = SagaDocument.Of(answer.Saga!) with { Warning = answer.Warning };
        await context.Response.WriteAsJsonAsync(saga, context.RequestAborted);
        return null;
    }
}
