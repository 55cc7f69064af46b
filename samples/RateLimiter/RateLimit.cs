using GrainDb.Client;

namespace GrainDb.RateLimiter;

/// <summary>
/// Allows each address a number of calls within a window, which begins at its first call. All servers count together.
/// </summary>
internal sealed class RateLimit(RequestDelegate next, GrainDbClient db, int calls, TimeSpan window)
{
    private readonly Keyspace<long> _counts = db.Keyspace<long>("default");

    public async Task InvokeAsync(HttpContext context)
    {
        // The first increment creates the key with its expiry, and later ones keep that. A refused call counts nothing.
        var key = $"limiter/{context.Connection.RemoteIpAddress}";
        var call = await db.TransactAsync(
            new TransactionRequest().CheckAtMost(_counts, key, calls - 1).Increment(_counts, key, ttl: window),
            context.RequestAborted
        );
        if (call.IsCommitted)
        {
            await next(context);
            return;
        }

        // A read in the transaction would not do: a request that also writes returns no expiries.
        var wait = (await _counts.GetAsync(key, context.RequestAborted))?.ExpiresAt - DateTimeOffset.UtcNow;
        context.Response.StatusCode = StatusCodes.Status429TooManyRequests;
        context.Response.Headers.RetryAfter = $"{Math.Max(1, Math.Ceiling(wait?.TotalSeconds ?? 0))}";
    }
}
