using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Topology;

/// <summary>The routes that change which nodes hold the ranges.</summary>
internal static class TopologyRoutes
{
    private const string Begun = "The operation that moves the ranges; GET its Location for progress.";

    public static void MapTopology(this IEndpointRouteBuilder routes, TopologyApi api)
    {
        var group = routes
            .MapGroup("/v1")
            .WithTags("Topology")
            .WithHeader(KeyRequest.TimeoutHeader, "Budget, 10s by default, 60s at most.")
            .WithErrors(ErrorCode.Unavailable, ErrorCode.OutcomeUnknown);
        group
            .MapPatch("/nodes/{name}", api.PatchNodeAsync)
            .WithName("patchNode")
            .WithSummary("Change a node's weight")
            .WithPath("name", "Its stable name.")
            .WithJsonBody(typeof(NodeBody), required: true)
            .WithResponseHeader("Location", "The operation.")
            .WithAnswer(StatusCodes.Status202Accepted, Begun, typeof(OperationView))
            .WithErrors(ErrorCode.NodeNotFound, ErrorCode.RequestTooLarge, ErrorCode.UnsupportedMediaType);
        group
            .MapPost("/nodes/{name}/drain", api.DrainAsync)
            .WithName("drainNode")
            .WithSummary("Drain a node")
            .WithDescription("Its ranges move to other nodes. It stays up and takes no new ones.")
            .WithPath("name", "Its stable name.")
            .WithResponseHeader("Location", "The operation.")
            .WithAnswer(StatusCodes.Status202Accepted, Begun, typeof(OperationView))
            .WithErrors(ErrorCode.NodeNotFound, ErrorCode.WouldLoseReplicas);
        group
            .MapPost("/nodes/{name}/activate", api.ActivateAsync)
            .WithName("activateNode")
            .WithSummary("Activate a node")
            .WithDescription("A node that was drained takes its share again.")
            .WithPath("name", "Its stable name.")
            .WithResponseHeader("Location", "The operation.")
            .WithAnswer(StatusCodes.Status202Accepted, Begun, typeof(OperationView))
            .WithErrors(ErrorCode.NodeNotFound);
        group
            .MapPost("/nodes/{name}/decommission", api.DecommissionAsync)
            .RefusingJson()
            .WithName("decommissionNode")
            .WithSummary("Remove a node for good")
            .WithDescription(
                "It is drained. When the operation is done, its process can be stopped for good, and its name is free."
            )
            .WithPath("name", "Its stable name.")
            .WithResponseHeader("Location", "The operation.")
            .WithAnswer(StatusCodes.Status202Accepted, Begun, typeof(OperationView))
            .WithErrors(ErrorCode.NodeNotFound, ErrorCode.WouldLoseReplicas);
        group
            .MapPost("/ring/plan/{id}/commit", api.CommitPlanAsync)
            .RefusingJson()
            .WithName("commitPlan")
            .WithSummary("Carry out a plan")
            .WithDescription("Exactly as it was made, or not at all.")
            .WithPath("id", "The plan's id.")
            .WithResponseHeader("Location", "The operation.")
            .WithAnswer(StatusCodes.Status202Accepted, Begun, typeof(OperationView))
            .WithErrors(ErrorCode.PlanNotFound, ErrorCode.PlanOutdated, ErrorCode.WouldLoseReplicas);
        group
            .MapGet("/operations", (Delegate)api.ListAsync)
            .WithName("listOperations")
            .WithSummary("List operations")
            .WithDescription("Those that run and the last that ended, the newest first.")
            .WithAnswer(StatusCodes.Status200OK, "The operations.", typeof(OperationList));
        group
            .MapGet("/operations/{id}", api.GetAsync)
            .WithName("getOperation")
            .WithSummary("Get an operation")
            .WithPath("id", "Its id.")
            .WithAnswer(
                StatusCodes.Status200OK,
                "The operation, with the progress of every range.",
                typeof(OperationView)
            )
            .WithErrors(ErrorCode.OperationNotFound);
        group
            .MapDelete("/operations/{id}", api.CancelAsync)
            .WithName("cancelOperation")
            .WithSummary("Cancel an operation")
            .WithDescription(
                "Ranges that have moved stay where they are. A node that was being drained takes ranges again."
            )
            .WithPath("id", "Its id.")
            .WithAnswer(StatusCodes.Status200OK, "The operation as it is now.", typeof(OperationView))
            .WithErrors(ErrorCode.OperationNotFound);
        group
            .MapGet("/admin/balancer", (Delegate)api.GetBalancerAsync)
            .WithName("getBalancer")
            .WithSummary("Get the balancer's switch")
            .WithAnswer(StatusCodes.Status200OK, "Whether it is on.", typeof(BalancerView));
        group
            .MapPatch("/admin/balancer", (Delegate)api.PatchBalancerAsync)
            .WithName("patchBalancer")
            .WithSummary("Turn the balancer on or off")
            .WithDescription("Drains and repairs go on while it is off.")
            .WithJsonBody(typeof(BalancerBody), required: true)
            .WithAnswer(StatusCodes.Status200OK, "Whether it is on.", typeof(BalancerView))
            .WithErrors(ErrorCode.RequestTooLarge, ErrorCode.UnsupportedMediaType);
    }
}
