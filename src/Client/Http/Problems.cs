using System.Net;
using System.Text.Json;
using GrainDb.Client.Core;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Http;

/// <summary>Makes failures of the answers with an error status.</summary>
internal static class Problems
{
    /// <summary>
    /// Reads the problem document of a server. An answer without one comes from something else, such as a proxy.
    /// </summary>
    public static Failure Read(HttpStatusCode status, TimeSpan retryAfter, string? mediaType, ReadOnlySpan<byte> body)
    {
        var isOfEndpoint =
            status is HttpStatusCode.RequestTimeout or HttpStatusCode.TooManyRequests or >= HttpStatusCode.BadGateway;
        if (mediaType == "application/problem+json" && TryParse(body) is { Code: { } code } problem)
        {
            return new(code, OutcomeOf(problem.Outcome), problem.Detail ?? code)
            {
                Keys =
                [
                    .. (problem.Keys ?? []).Select(named => new QualifiedKey(named.Keyspace ?? "", named.ReadKey())),
                ],
                IsTemporary = problem.Retryable || code == Failure.UntimelyAttempt, // the next attempt has another time
                DatabaseTime = problem.Now,
                IsFinal = problem.Final,
                IsUndecidable = problem.Undecidable,
                RetryAfter = retryAfter,
                // Neither answer says anything against the node that gives it.
                IsOfEndpoint = isOfEndpoint && code != Failure.IndexNotReady && !problem.Undecidable,
            };
        }

        // Envoy's stream_idle_timeout is documented to give 408 also for a request that it has passed on.
        var mayBePassedOn = status is HttpStatusCode.RequestTimeout or >= HttpStatusCode.InternalServerError;
        return new(
            $"http_{(int)status}",
            mayBePassedOn ? Outcome.Unknown : Outcome.NotApplied,
            $"The response had status {(int)status} and did not come from a GrainDb server."
        )
        {
            IsTemporary = isOfEndpoint,
            RetryAfter = retryAfter,
            IsOfEndpoint = isOfEndpoint,
        };
    }

    private static ProblemDocument? TryParse(ReadOnlySpan<byte> body)
    {
        try
        {
            return JsonSerializer.Deserialize(body, WireJson.Default.ProblemDocument);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static Outcome OutcomeOf(string? name) =>
        name switch
        {
            "notApplied" => Outcome.NotApplied,
            "applied" => Outcome.Applied,
            _ => Outcome.Unknown,
        };
}
