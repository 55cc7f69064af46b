using System.ComponentModel;
using GrainDb.Api.Access;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Health;

/// <summary>
/// <c>/health/live</c>, <c>/health/ready</c>, <c>/health/startup</c>, <c>/health/may-stop</c>. If the answer is no, it
/// is a problem document <c>unavailable</c> with the reason.
/// </summary>
internal static class HealthEndpoints
{
    private const string Disk = "disk";
    private const string Memory = "memory";
    private const string Replicas = "replicas";

    public static void MapHealth(this IEndpointRouteBuilder routes)
    {
        var health = routes.MapLiveAndReady();
        health
            .MapGet("/startup", Startup)
            .WithName("GetStartup")
            .WithSummary("Check startup")
            .WithDescription("Succeeds once all nodes of this process have been ready.")
            .ProducesProblem(StatusCodes.Status503ServiceUnavailable);
        health
            .MapGet("/may-stop", MayStopAsync)
            .WithName("GetMayStop")
            .WithSummary("Check whether a node may stop")
            .WithDescription(
                "Succeeds when any one node of the cluster may stop: this process is ready, all nodes are up, and "
                    + "every range has its voters, which work and keep up. Wait for it between two restarts."
            )
            .ProducesProblem(StatusCodes.Status503ServiceUnavailable);
    }

    /// <summary>The two routes that the client calls. So every host of the API has them.</summary>
    internal static RouteGroupBuilder MapLiveAndReady(this IEndpointRouteBuilder routes)
    {
        var health = routes
            .MapGroup("/health")
            .Needs(Permission.Probe)
            .WithTags("Health")
            .WithCacheControl(Caching.NotStored);
        health
            .MapGet("/live", Live)
            .WithName("GetLiveness")
            .WithSummary("Check liveness")
            .WithDescription("Succeeds while the process responds. Checks nothing else.");
        health
            .MapGet("/ready", ReadyAsync)
            .WithName("GetReadiness")
            .WithSummary("Check readiness")
            .WithDescription(
                "Succeeds when all nodes of this process can serve. "
                    + "Fails while the process is stopping, and while a disk or the memory is full, "
                    + "unless exclude=disk or exclude=memory."
            )
            .ProducesProblem(StatusCodes.Status400BadRequest)
            .ProducesProblem(StatusCodes.Status503ServiceUnavailable);
        return health;
    }

    /// <summary>The answer of a probe that succeeds while no node runs; null for all other paths.</summary>
    internal static HealthStatus? FindWithoutNode(PathString path, NodeReadiness readiness) =>
        path == "/health/live" ? Live().Value
        : path == "/health/startup" && readiness.Started ? Startup(readiness).Value
        : null;

    private static Ok<HealthStatus> Live() => TypedResults.Ok(new HealthStatus("live"));

    private static async Task<Ok<HealthStatus>> ReadyAsync(
        NodeReadiness readiness,
        [Description("With `disk` or `memory`, a node is ready too if it only serves reads because either is full.")]
            string? exclude,
        [Description("With `replicas`, a node that has started is not ready before its replicas have caught up once.")]
            string? include,
        CancellationToken cancellationToken
    )
    {
        var readsSuffice = IsGiven(nameof(exclude), exclude, Disk, Memory);
        var needsReplicas = IsGiven(nameof(include), include, Replicas);
        var reason = await readiness.AskAsync(readsSuffice, cancellationToken);
        if (reason is null && needsReplicas)
            reason = await readiness.CheckCaughtUpAsync(cancellationToken);
        return reason is null ? TypedResults.Ok(new HealthStatus("ready")) : throw NotYet(reason);
    }

    private static async Task<Ok<HealthStatus>> MayStopAsync(
        NodeReadiness readiness,
        CancellationToken cancellationToken
    ) =>
        await readiness.CheckNodeMayStopAsync(cancellationToken) is { } reason
            ? throw NotYet(reason)
            : TypedResults.Ok(new HealthStatus("mayStop"));

    private static bool IsGiven(string parameter, string? value, params string[] allowed) =>
        value is null || allowed.Contains(value, StringComparer.Ordinal)
            ? value is not null
            : throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.InvalidRequest,
                    $"The query parameter '{parameter}' must be '{string.Join("', '", allowed)}' or absent."
                )
            );

    private static Ok<HealthStatus> Startup(NodeReadiness readiness) =>
        readiness.Started
            ? TypedResults.Ok(new HealthStatus("started"))
            : throw NotYet("the nodes of this process are starting");

    /// <summary>The API converts the exception to a problem document.</summary>
    private static GrainDbException NotYet(string reason) => new(Failure.NotApplied(ErrorCode.Unavailable, reason));
}

/// <summary>Answer of the health routes.</summary>
/// <param name="Status"><c>live</c>, <c>ready</c>, <c>started</c> or <c>mayStop</c>.</param>
internal sealed record HealthStatus(string Status);
