using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Sagas;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Sagas;

/// <summary>The routes of the actions that the HTTP services of sagas have.</summary>
internal sealed class SagaServicesApi(IServiceActions actions)
{
    private const int MaxBodyBytes = 4 * 1024;

    public void Map(IEndpointRouteBuilder routes)
    {
        var service = routes
            .MapGroup("/v1/saga-services/{service}")
            .WithTags("Sagas")
            .WithPath("service", "Name of an HTTP service in the nodes' setting SagaServices.")
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 10s by default, at most 60s.")
            .WithErrors(ErrorCode.Unavailable);
        service
            .MapGet("", GetAsync)
            .WithName("getSagaService")
            .WithSummary("List the actions of a service")
            .WithDescription("Those that are registered, and those that the nodes' settings list.")
            .WithAnswer(StatusCodes.Status200OK, "The service, with its actions by name.", typeof(SagaServiceDocument));
        service
            .MapPut("/actions/{action}", RegisterAsync)
            .Needs(Repetition.Declarer)
            .WithPath("action", "Name of the action: 1 to 64 of A-Z a-z 0-9 . _ -.")
            .WithName("registerSagaAction")
            .WithSummary("Register an action of a service")
            .WithDescription(
                "Definitions can then name it, without a restart of a node. A later request can change its "
                    + "compensation. Every API key that can read the action can repeat it."
            )
            .WithJsonBody(typeof(SagaServiceActionBody), required: true)
            .WithAnswer(StatusCodes.Status204NoContent, "The action is registered.")
            .WithErrors(ErrorCode.RequestTooLarge, ErrorCode.UnsupportedMediaType, ErrorCode.OutcomeUnknown);
    }

    private async Task GetAsync(string service, HttpContext context)
    {
        QueryParameters.Read(context);
        var documents = (await ListAsync(service, context)).Select(action => new SagaServiceActionDocument(
            action.Name,
            action.Compensation,
            action.IsTransactional
        ));
        await context.Response.WriteAsJsonAsync(
            new(service, [.. documents]),
            SagaServiceJson.Default.SagaServiceDocument,
            null,
            context.RequestAborted
        );
    }

    private async Task RegisterAsync(string service, string action, HttpContext context)
    {
        if (Repetition.RepeaterOf(context) is { } caller)
        {
            await Repetition.RequireAsync("action of a service", () => FindSameAsync(caller, service, action, context));
        }
        else
        {
            var wanted = await ReadAsync(action, context);
            var timeout = KeyRequest.ReadTimeout(context.Request.Headers);
            await actions.RegisterAsync(service, wanted, timeout, context.RequestAborted);
        }

        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private async Task<ServiceAction?> FindSameAsync(Caller caller, string service, string action, HttpContext context)
    {
        if (!Permission.Reader.Admits(caller.Key))
            return null;
        var wanted = await ReadAsync(action, context);
        return (await ListAsync(service, context)).Contains(wanted) ? wanted : null;
    }

    private Task<IReadOnlyList<ServiceAction>> ListAsync(string service, HttpContext context) =>
        actions.ListAsync(service, KeyRequest.ReadTimeout(context.Request.Headers), context.RequestAborted);

    private static async Task<ServiceAction> ReadAsync(string action, HttpContext context)
    {
        QueryParameters.Read(context);
        IdempotencyKey.Refuse(context.Request.Headers, "you can retry the request without it.");
        var body = await JsonBody.ReadAsync(context, SagaServiceJson.Default.SagaServiceActionBody, MaxBodyBytes);
        return new(action, body.Compensation, body.Transactional ?? false);
    }
}
