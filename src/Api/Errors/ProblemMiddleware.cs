using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.Logging;
using Microsoft.Net.Http.Headers;

namespace GrainDb.Api.Errors;

/// <summary>
/// Writes problem documents for exceptions, and for error statuses without a body, like those for an unknown path or a
/// wrong method. It runs before all other middleware that can fail.
/// </summary>
internal sealed class ProblemMiddleware(RequestDelegate next, ILogger<ProblemMiddleware> logger)
{
    public async Task InvokeAsync(HttpContext context)
    {
        try
        {
            await next(context);
        }
        catch (Exception exception)
        {
            await HandleAsync(context, exception);
            return;
        }

        var response = context.Response;
        if (
            response.StatusCode >= StatusCodes.Status400BadRequest
            && !response.HasStarted
            && response.ContentLength is null
            && response.ContentType is null
        )
            await ProblemMapper.WriteAsync(context, DescribeStatus(context, response.StatusCode));
    }

    /// <summary>
    /// Converts an exception to a failure. The outcome is unknown, unless the exception or the method proves that
    /// nothing was applied.
    /// </summary>
    public static Failure Describe(Exception exception, string method)
    {
        var readOnly = HttpMethods.IsGet(method) || HttpMethods.IsHead(method) || HttpMethods.IsOptions(method);
        return exception switch
        {
            GrainDbException known => known.Failure,
            BadHttpRequestException { StatusCode: StatusCodes.Status413PayloadTooLarge } bad => Failure.NotApplied(
                ErrorCode.RequestTooLarge,
                bad.Message
            ),
            BadHttpRequestException { StatusCode: StatusCodes.Status408RequestTimeout } => BodyPauses.Stalled(),
            BadHttpRequestException bad => Failure.NotApplied(
                ErrorCode.InvalidRequest,
                RejectionDocuments.Explain(bad.Message, bad.StatusCode)
            ),
            OperationCanceledException when readOnly => Failure.NotApplied(
                ErrorCode.Unavailable,
                "The read did not finish within its timeout."
            ),
            OperationCanceledException => Failure.Unknown(
                ErrorCode.OutcomeUnknown,
                "The request did not finish within its timeout. It can still take effect."
            ),
            OutOfMemoryException when readOnly => Failure.NotApplied(
                ErrorCode.Unavailable,
                "The node ran out of memory."
            ),
            OutOfMemoryException => Failure.Unknown(
                ErrorCode.OutcomeUnknown,
                "The node ran out of memory. The request can still take effect."
            ),
            _ => new Failure(
                ErrorCode.Internal,
                readOnly ? Outcome.NotApplied : Outcome.Unknown,
                "An unexpected error. " + "The node's log has the details with the traceId."
            ),
        };
    }

    /// <summary>Describes an error for which other middleware set only a status.</summary>
    private static Failure DescribeStatus(HttpContext context, int status)
    {
        var code = ErrorTable.ForStatus(status);
        var path = RawTarget.Parse(context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget).Path;
        var request = $"{context.Request.Method} {QueryParameters.Shorten(path.ToString())}".TrimEnd();
        return code switch
        {
            ErrorCode.RouteNotFound => Failure.NotApplied(
                code,
                $"{request}: no route has this path; /openapi/v1.json lists all routes."
            ),
            ErrorCode.MethodNotAllowed => Failure.NotApplied(
                code,
                $"{request}: the path does not support this method; allowed: {Allow(context.Response.Headers)}."
            ),
            ErrorCode.Internal => Failure.Unknown(code, $"{request} ended with status {status}."),
            _ => Failure.NotApplied(
                code,
                $"{request} was refused with status {status} ({ReasonPhrases.GetReasonPhrase(status)})."
            ),
        };
    }

    /// <summary>
    /// Returns the allowed methods. Adds HEAD, which every GET route supports (<see cref="HeadMiddleware"/>) but
    /// routing does not know.
    /// </summary>
    private static string Allow(IHeaderDictionary headers)
    {
        var methods = headers.GetCommaSeparatedValues(HeaderNames.Allow);
        if (methods.Contains(HttpMethods.Get) && !methods.Contains(HttpMethods.Head))
            headers.Allow = string.Join(", ", methods.Append(HttpMethods.Head));
        return headers.Allow.ToString();
    }

    private async Task HandleAsync(HttpContext context, Exception exception)
    {
        if (context.RequestAborted.IsCancellationRequested)
        {
            // The client has disconnected, so there is no answer. Its write can still commit.
            ErrorLog.RequestAborted(logger, context.Request.Method);
            if (!context.Response.HasStarted)
                context.Response.StatusCode = StatusCodes.Status499ClientClosedRequest;
            return;
        }

        var failure = Describe(exception, context.Request.Method);
        if (failure.Code == ErrorCode.Internal && exception is not GrainDbException)
            ErrorLog.Unhandled(
                logger,
                exception,
                context.Request.Method,
                context.GetEndpoint()?.DisplayName ?? "no route",
                ProblemMapper.TraceIdOf(context)
            );

        if (context.Response.HasStarted)
        {
            // Abort, so that the client does not take a part of the answer for all of it.
            context.Abort();
            return;
        }

        var allow = context.Response.Headers.Allow;
        context.Response.Clear();
        context.Response.Headers.Allow = allow;
        await ProblemMapper.WriteAsync(context, failure);
    }
}
