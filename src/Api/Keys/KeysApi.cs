using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys.Eventual;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys;

/// <summary>
/// Handles PUT, GET and DELETE of one key. Requests for eventual keyspaces go to <see cref="EventualKeysApi"/>.
/// </summary>
internal sealed class KeysApi(
    IKeyValueStore store,
    EventualKeysApi eventual,
    LeasedPuts leased,
    IKeyspaceDirectory directory,
    IClusterView cluster,
    ApiOptions options,
    TimeProvider time
)
{
    public const string AsOfParameter = "asOf";

    public async ValueTask<Failure?> PutAsync(HttpContext context)
    {
        var address = KeyAddress.Read(
            context,
            write: true,
            KeyRequest.Key64Parameter,
            KeyWrites.TimeToLiveParameter,
            LeasedPuts.Parameter,
            UniqueNames.Parameter,
            Consistency.Parameter,
            KeyRequest.ExplainParameter
        );
        var keyspace = await FindAsync(context, address);
        if (keyspace.Family == KeyspaceFamily.Eventual && address.Query.Has(LeasedPuts.Parameter))
            throw BadInput.Unsupported("Only keys of strong keyspaces can belong to a lease.");
        if (keyspace.Family == KeyspaceFamily.Eventual)
        {
            UniqueNames.RefuseEventual(address.Query.Text(UniqueNames.Parameter));
            return await eventual.PutAsync(context, address, keyspace);
        }

        var request = KeyRequest.Of(context, address, write: true);
        var lease = LeasedPuts.Read(request);
        var write = await KeyWrites.ReadPutAsync(context, request, options.MaxValueBytes);
        var result = lease is null
            ? await WriteAsync(context, request, write)
            : await leased.WriteAsync(context, request, write, lease);
        if (result.Failure is not null)
            return result.Failure;

        var response = context.Response;
        response.StatusCode = StatusOfPut(result);
        response.Headers.ETag = EntityTags.Format(result.Version);
        KeyHeaders.SetWritten(response.Headers, result, request.Session);
        if (request.Explain)
            await response.WriteAsJsonAsync(WriteExplanation.Of(request.Level, result), context.RequestAborted);
        else
            response.ContentLength = 0;
        return null;
    }

    public async ValueTask<Failure?> DeleteAsync(HttpContext context)
    {
        var address = KeyAddress.Read(
            context,
            write: true,
            KeyRequest.Key64Parameter,
            Consistency.Parameter,
            KeyRequest.ExplainParameter
        );
        var keyspace = await FindAsync(context, address);
        if (keyspace.Family == KeyspaceFamily.Eventual)
            return await eventual.DeleteAsync(context, address, keyspace);
        var request = KeyRequest.Of(context, address, write: true);
        request.RefuseExplain();
        var write = KeyWrites.ReadDelete(context, request);
        var result = await WriteAsync(context, request, write);
        if (result.Failure is not null)
            return result.Failure;

        context.Response.StatusCode = StatusCodes.Status204NoContent;
        KeyHeaders.SetExisted(context.Response.Headers, result.Existed);
        KeyHeaders.SetWritten(context.Response.Headers, result, request.Session);
        return null;
    }

    /// <summary>Handles GET and HEAD. The caller has checked that the request names a key.</summary>
    public async ValueTask<Failure?> GetAsync(HttpContext context)
    {
        var address = KeyAddress.Read(
            context,
            write: false,
            KeyRequest.Key64Parameter,
            AsOfParameter,
            ExactValues.Parameter,
            Consistency.Parameter,
            KeyRequest.ExplainParameter
        );
        var keyspace = await FindAsync(context, address);
        if (keyspace.Family == KeyspaceFamily.Eventual)
            return await eventual.GetAsync(context, address, keyspace);
        var request = KeyRequest.Of(context, address, write: false);
        var key = request.RequireKey();
        var precondition = EntityTags.ReadPrecondition(context.Request.Headers);
        var asOf = AsOf.Parse(request.Query.Text(AsOfParameter), time);
        if (request.Explain)
            return await ExplainAsync(context, request, key, asOf, precondition);

        var result = await store.ReadAsync(
            request.Keyspace,
            key,
            asOf,
            request.Consistency,
            request.Timeout,
            context.RequestAborted
        );
        if (result.Failure is not null)
            return result.Failure;

        KeyHeaders.SetRead(
            context.Response.Headers,
            result.ReadTimestamp,
            result.Staleness,
            result.ServedBy,
            request.Session
        );
        return await KeyAnswers.WriteAsync(context, result, precondition, asOf);
    }

    private ValueTask<KeyspaceDescriptor> FindAsync(HttpContext context, KeyAddress address) =>
        directory.RequireAsync(address.Keyspace, context);

    private ValueTask<WriteResult> WriteAsync(HttpContext context, KeyRequest request, KeyWrite write)
    {
        var stamp = RequestHash.Stamp(request.IdempotencyKey, request.Keyspace, write);
        var regions =
            request.Level == WriteLevel.Regions
                ? Consistency.RegionsOfWrite(context.Request.Headers, request.Query)
                : 0;
        return store.WriteAsync(
            request.Keyspace,
            write,
            new WriteOptions(request.Level, stamp) { Regions = regions, NotAfter = request.NotAfter },
            request.Timeout,
            context.RequestAborted
        );
    }

    /// <summary>
    /// Runs the same read, but returns an explanation instead of the value. So the answer has no ETag and supports no
    /// conditions, and it succeeds also if the key does not exist.
    /// </summary>
    private async ValueTask<Failure?> ExplainAsync(
        HttpContext context,
        KeyRequest request,
        byte[] key,
        Timestamp asOf,
        ReadPrecondition? precondition
    )
    {
        if (HttpMethods.IsHead(context.Request.Method))
            request.RefuseExplain();
        if (precondition is not null)
            throw BadInput.Request("GET with explain=true does not support If-Match and If-None-Match.");
        using var deadline = Deadline.Start(context, request.Timeout);
        var result = await store.ReadAsync(
            request.Keyspace,
            key,
            asOf,
            request.Consistency,
            request.Timeout,
            context.RequestAborted
        );
        if (result.Failure is not null)
            return result.Failure;

        var (range, unknown) = await AskReplicasAsync(result.ServedBy, deadline.Token, context.RequestAborted);
        KeyHeaders.SetRead(
            context.Response.Headers,
            result.ReadTimestamp,
            result.Staleness,
            result.ServedBy,
            request.Session
        );
        await context.Response.WriteAsJsonAsync(
            ReadExplanation.Of(request.Consistency.Level, result, range, unknown),
            context.RequestAborted
        );
        return null;
    }

    /// <summary>
    /// Reads the status of the replicas. If that fails, the read still succeeds, and the explanation has the reason.
    /// </summary>
    private async Task<(RangeStatus? Range, string? Unknown)> AskReplicasAsync(
        ServedBy? servedBy,
        CancellationToken deadline,
        CancellationToken cancellationToken
    )
    {
        if (servedBy is null)
            return (null, "The response does not name the range.");
        try
        {
            return (await cluster.GetRangeAsync(servedBy.Range, deadline), null);
        }
        catch (GrainDbException exception)
        {
            return (null, exception.Failure.Detail);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return (null, "The replicas did not respond in time.");
        }
    }

    public static int StatusOfPut(WriteResult result) =>
        result.Existed ? StatusCodes.Status200OK : StatusCodes.Status201Created;
}
