using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Admin;

internal static class AdminRoutes
{
    public static void MapAdmin(this IEndpointRouteBuilder routes, AdminApi api)
    {
        var group = routes.MapGroup("/v1/admin").WithTags("Administration");
        group
            .MapPost("/gc", (Delegate)api.CollectGarbageAsync)
            .RefusingJson()
            .WithName("collectGarbage")
            .Needs(Permission.Operator)
            .WithSummary("Collect old versions now")
            .WithDescription(
                "Removes versions that are older than their keyspace's retention now, "
                    + "instead of at the next scheduled time, and erases them from the files. "
                    + "It takes the strong ranges that are in memory, and waits for their leaders. "
                    + "The response lists the ranges that may still have such versions."
            )
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 60s by default, and at most.")
            .WithAnswer(
                StatusCodes.Status202Accepted,
                "The versions are removed, except in the pending ranges.",
                typeof(GarbageCollected)
            )
            .WithErrors(ErrorCode.Unavailable, ErrorCode.OutcomeUnknown);
        group
            .MapPost("/checkpoint", (Delegate)api.CheckpointAsync)
            .WithName("checkpointCluster")
            .Needs(Permission.Operator)
            .WithSummary("Write all checkpoints")
            .WithDescription("Writes a checkpoint of every range that is in memory.")
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 60s by default, and at most.")
            .WithAnswer(
                StatusCodes.Status202Accepted,
                "The numbers of written checkpoints and idle ranges, and the failures.",
                typeof(ClusterCheckpointed)
            )
            .WithErrors(ErrorCode.Unavailable, ErrorCode.OutcomeUnknown);
        group
            .MapPost("/replicas/check", (Delegate)api.CheckReplicasAsync)
            .RefusingJson()
            .WithName("checkReplicas")
            .Needs(Permission.Operator)
            .WithSummary("Look for damaged replicas")
            .WithDescription(
                "Opens the replicas of a few ranges on all their nodes, because an idle replica hides its damage. "
                    + "Repeat the request with the response's next as from, until there is none."
            )
            .WithQuery("from", "The lowest id of those ranges; 0 by default.", ParameterType.Integer)
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 60s by default, and at most.")
            .WithAnswer(StatusCodes.Status200OK, "The replicas that are not known to be sound.", typeof(ReplicaCheck))
            .WithErrors(ErrorCode.Unavailable, ErrorCode.OutcomeUnknown);
        group
            .MapPost("/allow-writes", (Delegate)api.AllowWritesAsync)
            .RefusingJson()
            .WithName("allowWrites")
            .Needs(Permission.Operator)
            .WithSummary("End the wait of a new database")
            .WithDescription(
                "After graindb init --nodes, writes are refused until those nodes have the copies of all ranges. "
                    + "This ends that wait for good. It does nothing if the database does not wait."
            )
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 60s by default, and at most.")
            .WithAnswer(StatusCodes.Status204NoContent, "All nodes take writes within about a second.")
            .WithErrors(ErrorCode.Unavailable, ErrorCode.OutcomeUnknown);
        group
            .MapGet("/config", (Delegate)api.GetConfiguration)
            .WithName("getConfiguration")
            .Needs(Permission.Operator)
            .WithSummary("Get the settings")
            .WithDescription("The current settings of this node. Secrets are redacted.")
            .WithAnswer(StatusCodes.Status200OK, "The settings.", typeof(EffectiveSettings));
    }
}
