namespace GrainDb.Client.Http;

/// <summary>
/// Refuses the requests that no node reads to their end. A node answers those and closes the connection, but
/// <see cref="HttpClient"/> reads no answer while it still sends. It would report a broken connection, so the outcome
/// would be unknown, and the request would be repeated in vain.
/// </summary>
internal static class RequestSizes
{
    private const int MaxBodyBytes = 32 << 20;
    private const int MaxRequestLineBytes = 64 << 10;

    /// <summary>Returns the refusal with the code that a node gives; null if the request can be sent.</summary>
    public static Failure? Check(Call call)
    {
        if (call.Path.Length > MaxRequestLineBytes)
            return Refusal("invalid_request", "The path", call.Path.Length, MaxRequestLineBytes);
        if (call.Body is not { Length: > MaxBodyBytes and var length })
            return null;
        return IsValue(call)
            ? Refusal("value_too_large", "The value", length, MaxBodyBytes)
            : Refusal("request_too_large", "The body", length, MaxBodyBytes);
    }

    /// <summary>Whether the body is the value of a key. All other bodies are JSON documents of the API.</summary>
    private static bool IsValue(Call call) =>
        call.Path.StartsWith("/v1/kv/", StringComparison.Ordinal)
        || (call.Method == HttpMethod.Put && call.Path.StartsWith("/v1/txn/", StringComparison.Ordinal));

    private static Failure Refusal(string code, string what, int length, int limit) =>
        new(code, Outcome.NotApplied, $"{what} has {length} bytes; no node reads more than {limit}.");
}
