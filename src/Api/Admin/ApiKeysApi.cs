using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Access;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;

namespace GrainDb.Api.Admin;

internal sealed class ApiKeysApi(IApiKeyStore keys, TimeProvider time)
{
    /// <summary>Every node reads all keys again after each change of the catalog.</summary>
    public const int MaxKeys = 4096;

    private const int MaxBodyBytes = 128 * 1024;

    public async Task<Created<ApiKeyView>> CreateAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        IdempotencyKey.Refuse(
            context.Request.Headers,
            "the database does not store the secret, so it cannot repeat the response."
        );
        var (key, secret) = ApiKeyBinder.Bind(
            await JsonBody.ReadAsync(context, ApiKeyJson.Default.ApiKeyBody, MaxBodyBytes),
            time
        );
        using var deadline = Deadline.Start(context);
        AuditMiddleware.Describe(context, Describe(key));
        if (!await keys.TryAddAsync(key, unless: stored => stored.Count >= MaxKeys, deadline.Token))
            throw BadInput.Request(
                $"The database has {MaxKeys} valid API keys, which is the limit. Revoke those that are not used."
            );
        context.Response.Headers.CacheControl = Caching.NotStored;
        return TypedResults.Created((string?)null, ApiKeyView.Of(key) with { Key = secret });
    }

    public async Task<Ok<ApiKeyList>> ListAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        return TypedResults.Ok(
            new ApiKeyList([
                .. (await keys.RefreshAsync(deadline.Token)).OrderBy(key => key.CreatedAt).Select(ApiKeyView.Of),
            ])
        );
    }

    public async Task<NoContent> RevokeAsync(string id, HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        // The error does not repeat the id, because people confuse it with the secret.
        var key = await keys.RemoveAsync(id, deadline.Token)
            ?? throw BadInput.Of(
                ErrorCode.ApiKeyNotFound,
                "No API key has this id. An id is the 16 hex digits after gdb_."
            );
        AuditMiddleware.Describe(context, Describe(key));
        return TypedResults.NoContent();
    }

    /// <summary>Describes a key for the audit log.</summary>
    public static string Describe(ApiKey key) =>
        $"{Permission.NameOf(key.Role)} {key.Id} ({key.Name})"
        + (key.Scopes is null ? "" : $" in {string.Join(", ", key.Scopes.Select(scope => scope.Keyspace).Distinct())}");

    /// <summary>Records a key that a node has created without a request.</summary>
    public static async Task RecordCreationAsync(IAuditLog audit, string target, ApiKey key) =>
        await audit.EndAsync(
            await audit.BeginAsync("createApiKey", target, by: null, address: null),
            StatusCodes.Status201Created,
            Describe(key)
        );
}
