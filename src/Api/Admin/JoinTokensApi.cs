using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Access;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;

namespace GrainDb.Api.Admin;

/// <param name="tokens">Null unless the cluster has its own membership.</param>
/// <param name="time">Turns a time of expiry into a lifetime.</param>
internal sealed class JoinTokensApi(IJoinTokens? tokens, TimeProvider time)
{
    private const int IdLength = 12;
    private const int MaxBodyBytes = 4 * 1024;

    private IJoinTokens Tokens =>
        tokens
        ?? throw BadInput.Of(
            ErrorCode.UnsupportedForFamily,
            "This cluster has no join tokens, because its nodes use --membership or are embedded in "
                + "one process or in your own silos. Only a cluster that began with graindb init, "
                + "or changed over with graindb migrate-membership, has them."
        );

    public async Task<Created<JoinTokenView>> CreateAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        IdempotencyKey.Refuse(
            context.Request.Headers,
            "the database does not store the secret, so it cannot repeat the response."
        );
        var body = await JsonBody.ReadAsync(context, JoinTokenJson.Default.JoinTokenBody, MaxBodyBytes);
        var name = CredentialMembers.ReadName(body.Name);
        var lifetime = body.Expires is { } text
            ? CredentialMembers.ReadLifetime(text, time.GetUtcNow(), JoinTokenLimits.MaxLifetime)
            : JoinTokenLimits.DefaultLifetime;
        using var deadline = Deadline.Start(context);
        // A token may be stored although the call fails. The audit log then still has its name.
        AuditMiddleware.Describe(context, $"({name})");
        var (info, token) = await Tokens.CreateAsync(name, lifetime, deadline.Token);
        AuditMiddleware.Describe(context, $"{info.Id} ({name}) until {Rfc3339.Format(info.ExpiresAt)}");
        context.Response.Headers.CacheControl = Caching.NotStored;
        return TypedResults.Created((string?)null, JoinTokenView.Of(info) with { Token = token });
    }

    public async Task<Ok<JoinTokenList>> ListAsync(HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        return TypedResults.Ok(
            new JoinTokenList([
                .. (await Tokens.ListAsync(deadline.Token)).OrderBy(token => token.CreatedAt).Select(JoinTokenView.Of),
            ])
        );
    }

    public async Task<NoContent> RevokeAsync(string id, HttpContext context)
    {
        QueryParameters.Read(context);
        var store = Tokens;
        using var deadline = Deadline.Start(context);
        // People confuse the id with the secret. So only an id goes on to the cluster, and the error does not repeat
        // it.
        return id.Length == IdLength && id.All(char.IsAsciiHexDigit) && await store.RevokeAsync(id, deadline.Token)
            ? TypedResults.NoContent()
            : throw BadInput.Of(
                ErrorCode.JoinTokenNotFound,
                $"No join token has this id. An id has {IdLength} hex digits, and the list of tokens shows it."
            );
    }
}
