using GrainDb.Shared;

namespace GrainDb.Client.Core;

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
    public const string KeyspaceNotFound = "keyspace_not_found";
    public const string LeaseEnded = "lease_ended";
    public const string CursorCompacted = "cursor_compacted";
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

    /// <summary>Whether a transaction certainly had no effect and can run again from its beginning.</summary>
    public bool EndsTransaction =>
        Outcome == Outcome.NotApplied
        && (Code is TransactionConflict or TransactionExpired || (IsFinal && IsTemporary));

    /// <summary>The endpoint could not be reached, so it got no request.</summary>
    public static Failure Unreachable(string detail) =>
        new(NoAnswer, Outcome.NotApplied, detail) { IsTemporary = true, IsOfEndpoint = true };

    /// <summary>The client refused the endpoint's certificate, so it sent no request.</summary>
    public static Failure Untrusted(string detail) => Unreachable(detail) with { Code = UntrustedCertificate };

    /// <summary>The connection broke, or the time was over, before the whole answer had come.</summary>
    public static Failure Unanswered(string detail) =>
        new(NoAnswer, Outcome.Unknown, detail) { IsTemporary = true, IsOfEndpoint = true };

    /// <summary>Names the key of the failed call, unless any key would have met this failure.</summary>
    public Failure About(QualifiedKey key) =>
        Keys.Count == 0 && ErrorText.IsAboutKey(Code) ? this with { Keys = [key] } : this;
}
