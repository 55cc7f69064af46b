using System.Diagnostics;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.Extensions.Logging;

namespace GrainDb.Api.Errors;

/// <summary>
/// Writes problem documents for requests that Kestrel refuses before any middleware runs, for example because of too
/// long headers, an invalid request line or NUL in a path. Kestrel answers with only a status and closes the
/// connection. Before that it sends a diagnostic event. Then <see cref="RejectionTransport"/> drops Kestrel's answer
/// and sends the document instead. This works only for HTTP/1. Over HTTP/2 Kestrel resets the stream of a malformed
/// request, and <see cref="LongHeads"/> refuses one that is too long.
/// </summary>
internal sealed class RejectionDocuments(ILogger logger) : IObserver<KeyValuePair<string, object?>>
{
    private const string BadRequestEvent = "Microsoft.AspNetCore.Server.Kestrel.BadRequest";

    public static void Apply(KestrelServerOptions kestrel) => kestrel.ConfigureEndpointDefaults(Apply);

    /// <summary>
    /// An endpoint with TLS calls this again after <c>UseHttps</c>, so that the documents are encrypted too.
    /// </summary>
    public static void Apply(ListenOptions listen) => listen.Use(next => connection => RunAsync(next, connection));

    public static void Subscribe(DiagnosticListener listener, ILogger logger) =>
        listener.Subscribe(new RejectionDocuments(logger), static name => name == BadRequestEvent);

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (
            value.Key != BadRequestEvent
            || value.Value is not IFeatureCollection features
            || features.Get<IBadRequestExceptionFeature>()?.Error is not { } error
            || features.Get<RejectionTransport>() is not { } transport
        )
            return;
        ErrorLog.Refused(logger, error.Message);
        var started = features.Get<IHttpResponseFeature>() is not { HasStarted: false };
        var encrypted = features.Get<ITlsHandshakeFeature>() is not null && !transport.InsideTls;
        if (started || encrypted || features.Get<IHttp2StreamIdFeature>() is not null)
            return;
        var head = features.Get<IHttpRequestFeature>()?.Method is { } method && HttpMethods.IsHead(method);
        var traceId = features.Get<IHttpRequestIdentifierFeature>()?.TraceIdentifier ?? "";
        var status = StatusOf(error);

        // Headers that came too slowly are not wrong, and a retry can succeed.
        var code = status == StatusCodes.Status408RequestTimeout ? ErrorCode.Unavailable : ErrorCode.InvalidRequest;
        var failure = Failure.NotApplied(code, Explain(error.Message, status));
        transport.Substitute(RejectionAnswer.Serialize(failure, status, traceId, withBody: !head));
    }

    public void OnCompleted()
    {
        // The host has stopped.
    }

    public void OnError(Exception error)
    {
        // A diagnostic source reports no errors.
    }

    /// <summary>Explains why Kestrel refused a request, with the exceeded limit.</summary>
    internal static string Explain(string reason, int status)
    {
        // Kestrel adds the received text only in its log.
        var message = reason.Replace(": ''", ".", StringComparison.Ordinal);
        return message
            + status switch
            {
                StatusCodes.Status431RequestHeaderFieldsTooLarge =>
                    $" The limit is {RequestLimits.MaxHeaderBytes} bytes of headers in total, "
                        + $"and {RequestLimits.MaxHeaders} headers.",
                StatusCodes.Status414UriTooLong =>
                    $" The limit of the request line is {RequestLimits.MaxRequestLineBytes} bytes.",
                StatusCodes.Status505HttpVersionNotsupported => " Use HTTP/1.1 or HTTP/1.0.",
                _ when message.Contains("request target", StringComparison.OrdinalIgnoreCase) =>
                    " A path cannot contain NUL (%00). " + "Send a key of arbitrary bytes in key64.",
                _ when message.StartsWith("Invalid request line", StringComparison.Ordinal) =>
                    " It must be METHOD TARGET HTTP/1.1.",
                _ when message.StartsWith("Bad chunk", StringComparison.Ordinal) =>
                    " A chunk has its length in hex digits, a line end, that many bytes, " + "and a line end.",
                _ => "",
            };
    }

    private static int StatusOf(Exception error) =>
        (error as Microsoft.AspNetCore.Http.BadHttpRequestException)?.StatusCode ?? StatusCodes.Status400BadRequest;

    private static async Task RunAsync(ConnectionDelegate next, ConnectionContext connection)
    {
        var inner = connection.Transport;
        var transport = new RejectionTransport(
            inner,
            insideTls: connection.Features.Get<ITlsHandshakeFeature>() is not null
        );
        connection.Features.Set(transport);
        connection.Transport = transport;
        try
        {
            await next(connection);
        }
        finally
        {
            connection.Transport = inner;
        }
    }
}
