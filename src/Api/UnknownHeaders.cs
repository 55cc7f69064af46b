using System.Collections.Frozen;
using GrainDb.Api.Errors;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Api.Sagas;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace GrainDb.Api;

/// <summary>
/// Logs a header <c>GrainDb-…</c> that no route reads. It may be mistyped. The request goes on, because the header may
/// also be that of a newer client.
/// </summary>
internal sealed class UnknownHeaders(RequestDelegate next, TimeProvider time, ILogger<UnknownHeaders> logger)
{
    public static readonly TimeSpan Pause = TimeSpan.FromMinutes(1);

    private static readonly FrozenSet<string> Known = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase,
        Consistency.Header,
        ExactValues.Header,
        IdempotencyKey.LifetimeHeader,
        IdempotencyKey.UnansweredHeader,
        KeyHeaders.ExpiresAt,
        KeyRequest.ContextHeader,
        KeyRequest.SessionHeader,
        KeyRequest.TimeoutHeader,
        NotAfterHeader.Name,
        SagaRequest.ActorHeader
    );

    private readonly Lock _gate = new();
    private long? _loggedAt;

    public static bool IsUnknown(string name) =>
        name.StartsWith("GrainDb", StringComparison.OrdinalIgnoreCase) && !Known.Contains(name);

    public Task InvokeAsync(HttpContext context)
    {
        foreach (var (name, _) in context.Request.Headers)
        {
            if (IsUnknown(name) && MayLog())
                ErrorLog.UnknownHeader(logger, QueryParameters.Shorten(name));
        }

        return next(context);
    }

    private bool MayLog()
    {
        lock (_gate)
        {
            if (_loggedAt is { } last && time.GetElapsedTime(last) < Pause)
                return false;
            _loggedAt = time.GetTimestamp();
            return true;
        }
    }
}
