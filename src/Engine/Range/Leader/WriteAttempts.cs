using GrainDb.Engine.State;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// The sender's side of one write: whether a result is its outcome, or the write must be sent again. After an attempt
/// without an answer, a refusal proves nothing, because that attempt may still arrive. Only what the range has logged
/// holds for all attempts.
/// <para>The sender must ignore the answer of an attempt once it has sent the next one.</para>
/// </summary>
/// <param name="Id">The write's id; none if it is never repeated under one.</param>
/// <param name="HasKey">
/// Whether the write has an idempotency key. The range knows it by that too, but only if it took effect.
/// </param>
internal readonly record struct WriteAttempts(WriteId Id, bool HasKey)
{
    /// <summary>
    /// The failure of the first attempt with an unknown outcome; null if there was none. It is the answer if the time
    /// runs out.
    /// </summary>
    public Failure? Unanswered { get; private init; }

    /// <summary>Whether the next attempt is a repetition (<see cref="RangeWrite.IsRepetition"/>).</summary>
    public bool IsRepetition => Unanswered is not null && !Id.IsNone;

    /// <summary>Judges the result of an attempt.</summary>
    /// <param name="result">The result; an unknown outcome if no answer came.</param>
    /// <param name="next">The state for the next attempt.</param>
    /// <returns>The answer for the caller; null if the write must be sent again.</returns>
    public WriteResult? Settle(WriteResult result, out WriteAttempts next)
    {
        next = this;
        if (result.Failure is not { Outcome: not Outcome.Applied } failure)
            return result;
        if (failure.Outcome == Outcome.Unknown)
        {
            next = this with { Unanswered = Unanswered ?? failure };

            // A leader that names a pause has the write's record, and cannot commit it for lack of room.
            var mayFindOut = failure is { Code: ErrorCode.OutcomeUnknown, RetryAfter: null } && (HasKey || !Id.IsNone);
            return mayFindOut ? null : result;
        }

        if (result.IsIdUnusable && (Unanswered is null || HasKey))
        {
            next = this with { Id = WriteId.None };
            return null;
        }

        if (
            Unanswered is null
            || (IsRepetition && failure.Code == ErrorCode.VersionMismatch)
            || WriteIdFaults.TrustRefusal
        )
            return result;
        return failure is { Retryable: true, Code: not ErrorCode.RegionUnreachable }
            ? null
            : WriteResult.Failed(Unanswered);
    }
}
