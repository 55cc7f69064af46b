using GrainDb.Client.Core;

namespace GrainDb.Client.Http;

/// <summary>
/// Knows the requests that a node may not read to their end. It answers those and closes the connection, but
/// <see cref="HttpClient"/> reads no answer while it still sends. It would report a broken connection, so the outcome
/// would be unknown, and the request would be repeated in vain.
/// </summary>
internal static class RequestSizes
{
    private const int DefaultMaxBodyBytes = 32 << 20;
    private const int MaxRequestLineBytes = 64 << 10;

    /// <summary>Returns the refusal of a path that no node reads; null if the request can be sent.</summary>
    public static Failure? Check(Call call) =>
        call.Path.Length > MaxRequestLineBytes
            ? new(
                "invalid_request",
                Outcome.NotApplied,
                $"The path has {call.Path.Length} bytes; no node reads more than {MaxRequestLineBytes}."
            )
            : null;

    /// <summary>
    /// Whether a body waits for the node's consent, by <c>Expect: 100-continue</c>. A host can raise its limit, so only
    /// the node knows it. If it refuses the length, the body is not sent, and the refusal arrives.
    /// </summary>
    public static bool NeedsConsent(int bodyBytes) => bodyBytes > DefaultMaxBodyBytes;
}
