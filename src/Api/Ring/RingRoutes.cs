using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ring;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Ring;

internal static class RingRoutes
{
    public static void MapRing(this IEndpointRouteBuilder routes, RingApi api)
    {
        var group = routes
            .MapGroup("/v1")
            .WithTags("Ring")
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 10s by default, at most 60s.")
            .WithErrors(ErrorCode.Unavailable);
        group
            .MapGet("/ring", (Delegate)api.GetRingAsync)
            .WithName("getRing")
            .WithSummary("Get the ring")
            .WithDescription("The weighted ring of every region.")
            .WithAnswer(StatusCodes.Status200OK, "The rings.", typeof(RingView));
        group
            .MapGet("/ring/locate", (Delegate)api.LocateAsync)
            .WithName("locateKey")
            .WithSummary("Locate a key")
            .WithDescription("The key's range, its replicas, and the leader.")
            .WithQuery("keyspace", "Name of the keyspace.", required: true)
            .WithQuery("key", "The key; or key64.")
            .WithQuery(KeyRequest.Key64Parameter, "The key as base64url.")
            .WithQuery("replicas", "Number of ring nodes to return, 1 to 7; 3 by default.", ParameterType.Integer)
            .WithAnswer(StatusCodes.Status200OK, "The key's location.", typeof(KeyLocationView))
            .WithErrors(ErrorCode.KeyspaceNotFound, ErrorCode.InvalidKey, ErrorCode.KeyTooLarge);
        group
            .MapGet("/ring/distribution", (Delegate)api.GetDistributionAsync)
            .WithName("getDistribution")
            .WithSummary("Get the ring's distribution")
            .WithDescription("How a sample of keys is distributed over the nodes.")
            .WithQuery("keys", "Size of the sample, 1 to 1000000; 10000 by default.", ParameterType.Integer)
            .WithQuery("replicas", "Distinct nodes per key, 1 to 7; 3 by default.", ParameterType.Integer)
            .WithAnswer(StatusCodes.Status200OK, "The distribution, by node.", typeof(RingDistributionView));
        group
            .MapPost("/ring/plan", (Delegate)api.PlanAsync)
            .WithName("planRing")
            .WithSummary("Plan a change of the ring")
            .WithDescription("Computes what a change of the ring would move. Changes nothing.")
            .WithJsonBody(typeof(RingPlanBody), required: true)
            .WithAnswer(StatusCodes.Status200OK, "The plan.", typeof(RingPlanView))
            .WithErrors(ErrorCode.NodeNotFound, ErrorCode.RequestTooLarge, ErrorCode.UnsupportedMediaType);
        group
            .MapGet("/nodes", (Delegate)api.GetNodesAsync)
            .WithName("listNodes")
            .WithSummary("List nodes")
            .WithAnswer(StatusCodes.Status200OK, "The nodes.", typeof(NodeList));
        group
            .MapGet("/nodes/{name}", api.GetNodeAsync)
            .WithName("getNode")
            .WithSummary("Get a node")
            .WithPath("name", "Its stable name.")
            .WithAnswer(StatusCodes.Status200OK, "The node.", typeof(NodeView))
            .WithErrors(ErrorCode.NodeNotFound);
    }
}
