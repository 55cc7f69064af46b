using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys;

/// <summary>Writes the answer to a GET or HEAD of a key, inside and outside transactions.</summary>
internal static class KeyAnswers
{
    /// <summary>
    /// Writes the value, or status 304; else returns a failure. A transaction's own write has no version yet, so it has
    /// no ETag.
    /// </summary>
    public static async ValueTask<Failure?> WriteAsync(
        HttpContext context,
        ReadResult result,
        ReadPrecondition? precondition,
        Timestamp asOf
    )
    {
        // Check this first, because preconditions only apply if the answer would otherwise be a success (RFC 9110,
        // 13.2.1).
        if (!result.Found)
            return NotFound(asOf);
        if (precondition is not null && precondition.Refuses(result.Version))
            return Mismatch(result);

        var response = context.Response;
        if (!result.Version.IsZero)
        {
            response.Headers.ETag = EntityTags.Format(result.Version);
            response.Headers.CacheControl = Caching.Revalidated;
        }

        if (result.ExpiresAt is { IsZero: false } expiresAt)
            response.Headers[KeyHeaders.ExpiresAt] = Rfc3339.Format(expiresAt);
        if (result.LeaseDigest is { } lease)
            response.Headers[KeyHeaders.LeaseDigest] = lease;
        if (precondition is not null && precondition.IsNotModified(result.Version))
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return null;
        }

        SetSandbox(response.Headers);
        response.ContentType = MediaType.ToServe(result.ContentType);
        response.ContentLength = result.Value.Length;
        if (!HttpMethods.IsHead(context.Request.Method))
            await response.BodyWriter.WriteAsync(result.Value, context.RequestAborted);
        return null;
    }

    public static Failure NotFound(Timestamp asOf) =>
        Failure.NotApplied(
            ErrorCode.KeyNotFound,
            asOf.IsZero ? "The key does not exist." : $"The key does not exist at {asOf}."
        );

    private static Failure Mismatch(ReadResult result) =>
        Failure.NotApplied(
            ErrorCode.VersionMismatch,
            result switch
            {
                { Version.IsZero: true } => "If-Match does not match: the transaction wrote this value itself, "
                    + "so it has no version before the commit.",
                _ => $"If-Match does not match the key's version {result.Version}.",
            }
        ) with
        {
            CurrentVersion = result.Version,
        };

    /// <summary>Keeps browsers from running stored bytes, because they are served from the API's origin.</summary>
    private static void SetSandbox(IHeaderDictionary headers)
    {
        headers.XContentTypeOptions = "nosniff";
        headers.ContentSecurityPolicy = "sandbox; default-src 'none'";
    }
}
