using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Values;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Leases;

/// <summary>The routes by which operators see and end leases. No answer has the id of a lease.</summary>
internal sealed class LeaseDirectoryApi(ILeaseDirectory leases)
{
    private const string DigestText = "The digest that the list, or a read of one of its keys, has shown.";

    public void Map(IEndpointRouteBuilder routes)
    {
        var group = routes
            .MapGroup("/v1/admin")
            .WithTags("Leases")
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 10s by default, at most 60s.")
            .WithErrors(ErrorCode.Unavailable);
        group
            .MapGet("/leases", (Delegate)ListAsync)
            .WithName("listLeases")
            .WithSummary("List leases")
            .WithDescription("The living leases of all regions, with their keys. A page can have fewer than limit.")
            .WithQuery(
                "limit",
                $"Most leases: {LeasePage.DefaultLimit} by default, at most {LeasePage.MaxLimit}.",
                ParameterType.Integer
            )
            .WithQuery("cursor", "The cursor of the previous page.")
            .WithAnswer(StatusCodes.Status200OK, "A page of leases.", typeof(LeaseList));
        group
            .MapGet("/leases/{digest}", GetAsync)
            .WithName("getLeaseByDigest")
            .WithSummary("Get a lease by its digest")
            .WithDescription("The lease with its keys. This does not renew it.")
            .WithPath("digest", DigestText)
            .WithAnswer(StatusCodes.Status200OK, "The lease is alive.", typeof(ListedLeaseView))
            .WithErrors(ErrorCode.LeaseEnded);
        group
            .MapDelete("/leases/{digest}", EndAsync)
            .Needs(Permission.Operator with { KeepsLeases = true })
            .WithName("endLeaseByDigest")
            .WithSummary("End a lease by its digest")
            .WithDescription(
                "Deletes its keys at once. Its holder learns of that only with its next renewal. "
                    + "Succeeds also if the lease has ended before."
            )
            .WithPath("digest", DigestText)
            .WithAnswer(StatusCodes.Status204NoContent, "The lease has ended, and its keys are gone.")
            .WithErrors(ErrorCode.OutcomeUnknown);
    }

    private async Task ListAsync(HttpContext context)
    {
        var query = QueryParameters.Read(context, "limit", "cursor");
        var limit = query.Integer("limit", LeasePage.DefaultLimit, 1, LeasePage.MaxLimit);
        var after = query.Cursor();
        if (after is not null && !LeaseDigest.IsValid(after))
            throw BadInput.Request("cursor must be that of the previous page.");
        var page = await leases.ListAsync(after, limit, TimeoutOf(context), context.RequestAborted);
        var list = new LeaseList(
            [.. page.Leases.Select(ViewOf)],
            page.HasMore ? page.Leases[^1].Digest : null,
            page.Unavailable,
            page.Sweeping
        );
        await context.Response.WriteAsJsonAsync(list, LeaseJson.Default.LeaseList, null, context.RequestAborted);
    }

    private async Task GetAsync(string digest, HttpContext context)
    {
        QueryParameters.Read(context);
        var view = ViewOf(await leases.FindAsync(Check(digest), TimeoutOf(context), context.RequestAborted));
        await context.Response.WriteAsJsonAsync(view, LeaseJson.Default.ListedLeaseView, null, context.RequestAborted);
    }

    private async Task EndAsync(string digest, HttpContext context)
    {
        QueryParameters.Read(context);
        IdempotencyKey.Refuse(context.Request.Headers, "you can retry the request without it.");
        if (await leases.EndAsync(Check(digest), TimeoutOf(context), context.RequestAborted) is { } failure)
            throw new GrainDbException(failure);
        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static TimeSpan TimeoutOf(HttpContext context) => KeyRequest.ReadTimeout(context.Request.Headers);

    /// <summary>The text may be an id by mistake, so the error does not repeat it.</summary>
    private static string Check(string digest) =>
        LeaseDigest.IsValid(digest)
            ? digest
            : throw BadInput.Request(
                $"This is no digest of a lease. A digest has {LeaseId.Digits} hex digits, @ and a keyspace, "
                    + "and the list of leases shows it."
            );

    private static ListedLeaseView ViewOf(ListedLease lease) =>
        new(
            lease.Digest,
            DurationText.Format(lease.TimeToLive),
            Rfc3339.Format(lease.ExpiresAt),
            DurationText.Format(lease.Remaining),
            [.. lease.Keys.Select(LeasesApi.ViewOf)],
            lease.KeysUncertain
        );
}
