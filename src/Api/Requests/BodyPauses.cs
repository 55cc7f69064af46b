using System.IO.Pipelines;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace GrainDb.Api.Requests;

/// <summary>
/// Ends a request of HTTP/2 whose body has stopped arriving. Kestrel measures the rate of bodies only for the whole
/// connection. So a stalled body would end all other requests of a quiet connection, and on a busy one it would keep
/// its place among the running operations for good.
/// </summary>
internal static class BodyPauses
{
    /// <summary>Twice Kestrel's grace for HTTP/1, because a body also waits for the others on its connection.</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The failure of a stalled body, over either version of HTTP. The request is not wrong: the network or this node
    /// itself may have stood still, so a retry can succeed.
    /// </summary>
    public static Failure Stalled() =>
        Failure.NotApplied(ErrorCode.Unavailable, "The body of the request has arrived too slowly.");

    /// <exception cref="GrainDbException">No byte has arrived in time.</exception>
    public static ValueTask<ReadResult> ReadAsync(HttpContext context)
    {
        var reader = context.Request.BodyReader;
        if (!HttpProtocol.IsHttp2(context.Request.Protocol))
            return reader.ReadAsync(context.RequestAborted);
        context.Features.Get<IHttpMinRequestBodyDataRateFeature>()?.MinDataRate = null;
        return reader.TryRead(out var arrived) ? new(arrived) : WaitAsync(reader, context.RequestAborted);
    }

    private static async ValueTask<ReadResult> WaitAsync(PipeReader reader, CancellationToken aborted)
    {
        using var pause = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        pause.CancelAfter(Longest);
        try
        {
            return await reader.ReadAsync(pause.Token);
        }
        catch (OperationCanceledException) when (pause.IsCancellationRequested && !aborted.IsCancellationRequested)
        {
            throw new GrainDbException(Stalled());
        }
    }
}
