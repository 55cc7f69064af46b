using GrainDb.Client.Core;
using GrainDb.Shared;

namespace GrainDb.Client;

/// <summary>
/// A request failed for good: the database refused it, or the client retried it in vain until its timeout.
/// <see cref="Outcome"/> says whether it took effect.
/// </summary>
public sealed class GrainDbException : Exception
{
    /// <summary>Makes a failure, for example for a fake in a test.</summary>
    /// <param name="code">The error code, such as <c>unavailable</c>.</param>
    /// <param name="outcome">Whether the request took effect.</param>
    /// <param name="detail">What was wrong, for a person.</param>
    public GrainDbException(string code, Outcome outcome, string detail)
        : this(
            new Failure(
                code ?? throw new ArgumentNullException(nameof(code)),
                outcome,
                detail ?? throw new ArgumentNullException(nameof(detail))
            )
        ) { }

    internal GrainDbException(Failure failure, Exception? inner = null)
        : base(ErrorText.Message(failure.Detail, failure.Code, failure.Outcome, [.. failure.Keys]), inner) =>
        Failure = failure;

    /// <summary>
    /// The error code, such as <c>keyspace_not_found</c>. <c>/problems/{code}</c> on a server explains it. The code is
    /// <c>no_answer</c> if no endpoint responded, and <c>untrusted_certificate</c> if the client refused a server's
    /// certificate.
    /// </summary>
    public string Code => Failure.Code;

    /// <summary>Whether the request took effect.</summary>
    public Outcome Outcome => Failure.Outcome;

    /// <summary>What was wrong, for a person.</summary>
    public string Detail => Failure.Detail;

    /// <summary>
    /// After <c>PutManyAsync</c>: how many rows from the first are certainly stored. If any are, the outcome is
    /// not <c>NotApplied</c>. Zero after other methods.
    /// </summary>
    public long Stored { get; internal set; }

    /// <summary>
    /// The keys that the error is about, at most 100; none if it is about something else. The message names the first
    /// three.
    /// </summary>
    public IReadOnlyList<QualifiedKey> Keys => Failure.Keys;

    internal Failure Failure { get; }

    /// <summary>
    /// The outcome of one request is not that of a call that makes several. Returns the exception that such a call
    /// throws instead of this one; null if this one is true of the whole call.
    /// </summary>
    /// <param name="hasBegun">Whether another request of the call may have taken effect.</param>
    internal GrainDbException? ForWholeCall(bool hasBegun) =>
        Outcome == Outcome.Applied || (Outcome == Outcome.NotApplied && hasBegun)
            ? new(Failure with { Outcome = Outcome.Unknown }, this) { Stored = Stored }
            : null;
}
