using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Telemetry;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Leases;

internal static class LeaseRoutes
{
    private const string Lease = "/v1/leases/{id}";
    private const string IdText = "The id that the grant returned.";

    private static readonly ErrorCode[] Reads = [ErrorCode.Overloaded, ErrorCode.Unavailable];
    private static readonly ErrorCode[] Writes = [.. Reads, ErrorCode.OutcomeUnknown];

    public static void MapLeases(this IEndpointRouteBuilder routes, Operations operations, LeasesApi leases)
    {
        routes
            .Map("POST", "/v1/leases", operations.Endpoint("lease_grant", leases.GrantAsync))
            .WithName("grantLease")
            .WithSummary("Grant a lease")
            .WithDescription("A lease lives while you renew it. Keys that you put with it are deleted when it ends.")
            .WithJsonBody(typeof(LeaseBody), required: true)
            .WithIdempotency()
            .WithAnswer(StatusCodes.Status201Created, "The lease is alive.", typeof(LeaseView))
            .WithResponseHeader("Location", "The lease.")
            .WithErrors([
                .. Writes,
                ErrorCode.RequestTooLarge,
                ErrorCode.UnsupportedMediaType,
                ErrorCode.MemoryFull,
                ErrorCode.KeyspaceNotFound,
                ErrorCode.UnsupportedForFamily,
                ErrorCode.KeyTooLarge,
            ]);
        routes
            .Map("POST", $"{Lease}/renew", operations.EndpointWithOwnRoom("lease_renew", leases.RenewAsync))
            .Needs(Permission.LeaseHolder)
            .WithName("renewLease")
            .WithSummary("Renew a lease")
            .WithDescription("Renew at a third of the ttl. After any error but lease_ended, retry the request.")
            .WithPath(LeasesApi.IdParameter, IdText)
            .WithQuery(LeasesApi.KeyspaceParameter, "With a key and a version: returns whether this lock is held.")
            .WithQuery(LeasesApi.KeyParameter, "The key of the lock, as a string.")
            .WithQuery(KeyRequest.Key64Parameter, "The key of the lock, as base64url.")
            .WithQuery(LeasesApi.VersionParameter, "The version that the put of the lock returned.")
            .WithAnswer(
                StatusCodes.Status200OK,
                "The lease lives at least for its ttl, counted from when you sent this request.",
                typeof(LeaseView)
            )
            .WithErrors([.. Writes, ErrorCode.LeaseEnded, ErrorCode.KeyTooLarge]);
        routes
            .Map("GET", Lease, operations.Endpoint("lease_get", leases.GetAsync))
            .WithName("getLease")
            .WithSummary("Get a lease")
            .WithDescription("The lease with its keys. This does not renew it.")
            .WithPath(LeasesApi.IdParameter, IdText)
            .WithAnswer(StatusCodes.Status200OK, "The lease is alive.", typeof(LeaseDetails))
            .WithErrors([.. Reads, ErrorCode.LeaseEnded]);
        routes
            .Map("DELETE", Lease, operations.EndpointWithOwnRoom("lease_end", leases.EndAsync))
            .Needs(Permission.LeaseHolder)
            .WithName("endLease")
            .WithSummary("End a lease")
            .WithDescription("Deletes its keys, one by one. Succeeds also if the lease has ended before.")
            .WithPath(LeasesApi.IdParameter, IdText)
            .WithAnswer(StatusCodes.Status204NoContent, "The lease has ended, and its keys are gone.")
            .WithErrors(Writes);
    }

    private static IEndpointConventionBuilder Map(
        this IEndpointRouteBuilder routes,
        string method,
        string path,
        RequestDelegate handle
    ) =>
        routes
            .MapMethods(path, [method], handle)
            .WithMetadata(handle.Method)
            .WithTags("Leases")
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 10s by default, at most 60s.");
}
