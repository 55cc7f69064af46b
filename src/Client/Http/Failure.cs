using System.Net;
using System.Text.Json;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Http;

/// <summary>Why one attempt of a request failed.</summary>
/// <param name="Code">Error code of the server, or one of the constants here.</param>
/// <param name="Outcome">What is certain about the effect of this attempt.</param>
/// <param name="Detail">What was wrong, for a person.</param>
internal sealed record Failure(string Code, Outcome Outcome, string Detail)
{
    public const string NoAnswer = "no_answer";
    public const string UntrustedCertificate = "untrusted_certificate";
    public const string IndexNotReady = "index_not_ready";
    public const string Overloaded = "overloaded";
    public const string KeyNotFound = "key_not_found";
    public const string Forbidden = "forbidden";
    public const string KeyspaceExists = "keyspace_exists";
    public const string VersionMismatch = "version_mismatch";
    public const string OutcomeUnknown = "outcome_unknown";
    public const string TooManySiblings = "too_many_siblings";
    public const string TransactionConflict = "txn_conflict";
    public const string TransactionExpired = "txn_expired";
    public const string UntimelyAttempt = "untimely_attempt";

    /// <summary>The keys that it is about.</summary>
    public IReadOnlyList<QualifiedKey> Keys { get; init; } = [];

    /// <summary>Whether the same request can succeed later.</summary>
    public bool IsTemporary { get; init; }

    /// <summary>Whether the refusal holds for all attempts: it is stored, or has aborted their transaction.</summary>
    public bool IsFinal { get; init; }

    /// <summary>Whether the outcome is unknown to the database too, so that no repetition can find it out.</summary>
    public bool IsUndecidable { get; init; }

    /// <summary>The database's time, if it has refused the attempt as untimely; otherwise null.</summary>
    public DateTimeOffset? DatabaseTime { get; init; }

    /// <summary>How long the server asks to wait; zero when it does not.</summary>
    public TimeSpan RetryAfter { get; init; }

    /// <summary>
    /// Whether another endpoint may succeed now, because this one is dead, hangs, is not ready or has too much to do.
    /// </summary>
    public bool IsOfEndpoint { get; init; }

    /// <summary>The endpoint could not be reached, so it got no request.</summary>
    public static Failure Unreachable(string detail) =>
        new(NoAnswer, Outcome.NotApplied, detail) { IsTemporary = true, IsOfEndpoint = true };

    /// <summary>The client refused the endpoint's certificate, so it sent no request.</summary>
    public static Failure Untrusted(string detail) => Unreachable(detail) with { Code = UntrustedCertificate };

    /// <summary>The connection broke, or the time was over, before the whole answer had come.</summary>
    public static Failure Unanswered(string detail) =>
        new(NoAnswer, Outcome.Unknown, detail) { IsTemporary = true, IsOfEndpoint = true };

    /// <summary>
    /// Reads the problem document of a server. An answer without one comes from something else, such as a proxy.
    /// </summary>
    public static Failure Read(HttpStatusCode status, TimeSpan retryAfter, string? mediaType, ReadOnlySpan<byte> body)
    {
        var isOfEndpoint = status is HttpStatusCode.TooManyRequests or >= HttpStatusCode.BadGateway;
        if (mediaType == "application/problem+json" && TryParse(body) is { Code: { } code } problem)
        {
            return new(code, OutcomeOf(problem.Outcome), problem.Detail ?? code)
            {
                Keys =
                [
                    .. (problem.Keys ?? []).Select(named => new QualifiedKey(named.Keyspace ?? "", named.ReadKey())),
                ],
                IsTemporary = problem.Retryable || code == UntimelyAttempt, // the next attempt has another time
                DatabaseTime = problem.Now,
                IsFinal = problem.Final,
                IsUndecidable = problem.Undecidable,
                RetryAfter = retryAfter,
                // Neither answer says anything against the node that gives it.
                IsOfEndpoint = isOfEndpoint && code != IndexNotReady && !problem.Undecidable,
            };
        }

        var outcome = status < HttpStatusCode.InternalServerError ? Outcome.NotApplied : Outcome.Unknown;
        return new(
            $"http_{(int)status}",
            outcome,
            $"The answer had status {(int)status} and did not come from a GrainDb server."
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
