using System.Buffers.Text;
using System.Text;
using System.Text.Unicode;
using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Leases;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Leases;

/// <summary>The routes of leases. The id is the right to use a lease, so scopes only hide keys.</summary>
internal sealed class LeasesApi(ILeaseStore store, ApiOptions options)
{
    public const string IdParameter = "id";

    public async ValueTask<Failure?> GrantAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        var timeout = KeyRequest.ReadTimeout(context.Request.Headers);
        var key = IdempotencyKey.Read(context);
        var body = await JsonBody.ReadAsync(context, LeaseJson.Default.LeaseBody, options.MaxRequestBytes);
        var timeToLive = Duration.Read(
            "ttl",
            body.Ttl ?? throw BadInput.Request("The JSON body is wrong at $: it needs a ttl, like {\"ttl\":\"10s\"}."),
            LeaseLimits.MinTimeToLive,
            LeaseLimits.MaxTimeToLive
        );
        var stamp = RequestHash.Stamp(key, "POST /v1/leases", Duration.Format(timeToLive));
        var lease = await store.GrantAsync(timeToLive, stamp, timeout, context.RequestAborted);
        if (lease.Failure is not null)
            return lease.Failure;
        context.Response.StatusCode = StatusCodes.Status201Created;
        context.Response.Headers.Location = $"/v1/leases/{lease.Id}";
        IdempotencyKey.SetReplay(context.Response.Headers, lease.IsRepeated);
        await WriteAsync(context, lease);
        return null;
    }

    public async ValueTask<Failure?> RenewAsync(HttpContext context)
    {
        var (id, timeout) = Read(context);
        var lease = await store.RenewAsync(id, timeout, context.RequestAborted);
        if (lease.Failure is null)
            await WriteAsync(context, lease);
        return lease.Failure;
    }

    public async ValueTask<Failure?> GetAsync(HttpContext context)
    {
        var (id, timeout) = Read(context);
        var lease = await store.FindAsync(id, timeout, context.RequestAborted);
        if (lease.Failure is not null)
            return lease.Failure;
        var caller = Caller.Of(context);
        var details = new LeaseDetails(
            lease.Id,
            Duration.Format(lease.TimeToLive),
            Rfc3339.Format(lease.ExpiresAt),
            [.. lease.Keys.Where(key => caller?.Covers(key.Keyspace, key.Key.Span) ?? true).Select(ViewOf)]
        );
        await context.Response.WriteAsJsonAsync(details, LeaseJson.Default.LeaseDetails, null, context.RequestAborted);
        return null;
    }

    public async ValueTask<Failure?> EndAsync(HttpContext context)
    {
        var (id, timeout) = Read(context);
        var failure = await store.EndAsync(id, timeout, context.RequestAborted);
        if (failure is null)
            context.Response.StatusCode = StatusCodes.Status204NoContent;
        return failure;
    }

    private static (string Id, TimeSpan Timeout) Read(HttpContext context)
    {
        QueryParameters.Read(context);
        IdempotencyKey.Refuse(context.Request.Headers, "you can repeat the request without it.");
        var id = (string?)context.Request.RouteValues[IdParameter] ?? "";
        return (id, KeyRequest.ReadTimeout(context.Request.Headers));
    }

    private static Task WriteAsync(HttpContext context, LeaseResult lease) =>
        context.Response.WriteAsJsonAsync(
            new LeaseView(lease.Id, Duration.Format(lease.TimeToLive)),
            LeaseJson.Default.LeaseView,
            contentType: null,
            context.RequestAborted
        );

    public static LeaseKeyView ViewOf(LeasedKey key) =>
        Utf8.IsValid(key.Key.Span)
            ? new(key.Keyspace, Encoding.UTF8.GetString(key.Key.Span), Key64: null)
            : new(key.Keyspace, Key: null, Base64Url.EncodeToString(key.Key.Span));
}
