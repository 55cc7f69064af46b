using System.Diagnostics.CodeAnalysis;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace GrainDb.Api.Errors;

/// <summary>
/// Checks the limits of the request line and of the headers in Kestrel's place, on a server that offers HTTP/2. There
/// Kestrel counts the request's target as a header, so a long target would be too long. It also refuses without a
/// problem document, and may end the connection with all its other requests.
/// </summary>
internal static class LongHeads
{
    /// <summary>Fits into the least buffer for a connection's input, as Kestrel requires.</summary>
    private const int KestrelBytes = 120 << 10;

    /// <summary>The two spaces, the protocol and the line's end, as HTTP/1.1 has them.</summary>
    private const int RestOfLine = 12;

    /// <summary>The colon, the space and the line's end.</summary>
    private const int RestOfHeader = 4;

    /// <summary>Lets Kestrel pass on all that is within the limits, and what is somewhat beyond them.</summary>
    public static void Admit(KestrelServerLimits limits)
    {
        limits.MaxRequestLineSize = KestrelBytes;
        limits.MaxRequestHeadersTotalSize = KestrelBytes;
        limits.MaxRequestHeaderCount = 4 * RequestLimits.MaxHeaders;
        limits.Http2.MaxRequestHeaderFieldSize = 2 * KestrelBytes; // Kestrel ends the connection beyond this
    }

    /// <summary>Begins to write the refusal, unless the request is within the limits.</summary>
    public static bool TryRefuse(HttpContext context, [NotNullWhen(true)] out Task? refused)
    {
        var request = context.Features.GetRequiredFeature<IHttpRequestFeature>();
        if (request.Method.Length + request.RawTarget.Length + RestOfLine > RequestLimits.MaxRequestLineBytes)
        {
            refused = RefuseAsync(context, "Request line too long.", StatusCodes.Status414UriTooLong);
            return true;
        }

        var count = 0;
        var length = 0;
        foreach (var (name, values) in request.Headers)
        {
            count += values.Count;
            foreach (var value in values)
                length += name.Length + (value?.Length ?? 0) + RestOfHeader;
        }

        refused =
            count > RequestLimits.MaxHeaders || length > RequestLimits.MaxHeaderBytes
                ? RefuseAsync(context, "Request headers too long.", StatusCodes.Status431RequestHeaderFieldsTooLarge)
                : null;
        return refused is not null;
    }

    private static Task RefuseAsync(HttpContext context, string message, int status) =>
        ProblemMapper.WriteAsync(
            context,
            Failure.NotApplied(ErrorCode.InvalidRequest, RejectionDocuments.Explain(message, status)),
            status
        );
}
