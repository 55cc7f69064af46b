using System.Buffers.Text;
using System.Text;
using System.Text.Unicode;
using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Values;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Leases;

/// <summary>The routes of leases. The id is the right to use a lease, so scopes only hide keys.</summary>
internal sealed class LeasesApi(ILeaseStore store, ApiOptions options)
{
    public const string IdParameter = "id";
    public const string KeyspaceParameter = "keyspace";
    public const string KeyParameter = "key";
    public const string VersionParameter = "version";

    public async ValueTask<Failure?> GrantAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        var timeout = KeyRequest.ReadTimeout(context.Request.Headers);
        var key = IdempotencyKey.Read(context);
        var body = await JsonBody.ReadAsync(context, LeaseJson.Default.LeaseBody, options.MaxRequestBytes);
        var timeToLive = DurationText.Read(
            "ttl",
            body.Ttl ?? throw BadInput.Request("The JSON body is wrong at $: it needs a ttl, like {\"ttl\":\"10s\"}."),
            LeaseLimits.MinTimeToLive,
            LeaseLimits.MaxTimeToLive
        );
        var home = body is { Keyspace: null, Key: null, Key64: null }
            ? null
            : ReadKey(context, "The JSON body", body.Keyspace, body.Key, body.Key64);
        var subject = DurationText.Format(timeToLive) + (home is null ? "" : $" {home.Keyspace}");
        var stamp = RequestHash.Stamp(key, "POST /v1/leases", subject, home is null ? default : home.Key.Span);
        var lease = home is null
            ? await store.GrantAsync(timeToLive, stamp, timeout, context.RequestAborted)
            : await store.GrantForAsync(home, timeToLive, stamp, timeout, context.RequestAborted);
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
        string[] known = [KeyspaceParameter, KeyParameter, KeyRequest.Key64Parameter, VersionParameter];
        var query = QueryParameters.Read(context, known);
        var (id, timeout) = ReadId(context);
        var lease = Array.Exists(known, query.Has)
            ? await RenewLockAsync(context, query, id, timeout)
            : await store.RenewAsync(id, timeout, context.RequestAborted);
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
            DurationText.Format(lease.TimeToLive),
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

    private Task<LeaseResult> RenewLockAsync(HttpContext context, QueryParameters query, string id, TimeSpan timeout)
    {
        var key = ReadKey(
            context,
            "The query",
            query.Text(KeyspaceParameter),
            query.Text(KeyParameter),
            query.Text(KeyRequest.Key64Parameter)
        );
        var text = query.Required(VersionParameter);
        return EntityTags.TryParseVersion(text, quoted: false, out var version)
            ? store.RenewLockAsync(id, key, version, timeout, context.RequestAborted)
            : throw BadInput.Request(
                $"version is '{QueryParameters.Shorten(text)}'; it must be 16 hex digits, as in results and ETag."
            );
    }

    /// <summary>Reads the key of a lock, which the caller must be allowed to write.</summary>
    private static LeasedKey ReadKey(HttpContext context, string where, string? keyspace, string? key, string? key64)
    {
        if (JsonOperands.AddressProblem(keyspace, key, key64) is { } problem)
            throw BadInput.Request($"{where} {problem}.");
        var address = JsonOperands.Address(keyspace!, key, key64, write: true);
        Caller.Of(context)?.Require(address.Keyspace, address.Key, write: true);
        return new(address.Keyspace, address.Key);
    }

    private static (string Id, TimeSpan Timeout) Read(HttpContext context)
    {
        QueryParameters.Read(context);
        return ReadId(context);
    }

    private static (string Id, TimeSpan Timeout) ReadId(HttpContext context)
    {
        IdempotencyKey.Refuse(context.Request.Headers, "you can retry the request without it.");
        var id = (string?)context.Request.RouteValues[IdParameter] ?? "";
        return (id, KeyRequest.ReadTimeout(context.Request.Headers));
    }

    private static Task WriteAsync(HttpContext context, LeaseResult lease) =>
        context.Response.WriteAsJsonAsync(
            new LeaseView(lease.Id, DurationText.Format(lease.TimeToLive)) { Held = lease.IsHeld },
            LeaseJson.Default.LeaseView,
            contentType: null,
            context.RequestAborted
        );

    public static LeaseKeyView ViewOf(LeasedKey key) =>
        Utf8.IsValid(key.Key.Span)
            ? new(key.Keyspace, Encoding.UTF8.GetString(key.Key.Span), Key64: null)
            : new(key.Keyspace, Key: null, Base64Url.EncodeToString(key.Key.Span));
}
