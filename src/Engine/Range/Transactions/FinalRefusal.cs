using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// Runs a request with an idempotency key. If its condition or a check does not hold while an earlier attempt is
/// unanswered, that attempt could still find it true. So the refusal is stored under the key before it is answered.
/// <para>
/// Invariant: a range stores one stamp under a key, of the effect or of the refusal. A refusal is marked as final only
/// if its stamp is the one. To the range, and to nodes that know nothing of this, it is the stamp of another request:
/// they refuse every later attempt. This class then fetches the stored refusal as that attempt's answer.
/// </para>
/// <para>
/// If the stamp may have gone with a deleted keyspace, no refusal says anything about the earlier attempt, and the
/// answer is that the outcome is unknown.
/// </para>
/// </summary>
/// <param name="ranges">Stores refusals.</param>
/// <param name="stamp">Of the request.</param>
/// <param name="written">The keys that it writes. The range of the smallest one stores its stamp.</param>
/// <param name="budget">Of the request.</param>
internal sealed class FinalRefusal(
    IRefusalRanges ranges,
    IdempotencyStamp stamp,
    IEnumerable<(string Keyspace, ReadOnlyMemory<byte> Key)> written,
    TimeBudget budget
)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);

    private static Failure WithoutDetails =>
        Failure.NotApplied(
            ErrorCode.IdempotencyMismatch,
            "the idempotency key has been used for a refusal of this request, and there was no space to store why"
        ) with
        {
            IsFinal = true,
        };

    /// <summary>The keyspace that stores the stamp, with the keys that the request writes there.</summary>
    private IGrouping<string, ReadOnlyMemory<byte>> Keys =>
        field ??= written
            .GroupBy(write => write.Keyspace, write => write.Key, StringComparer.Ordinal)
            .MinBy(keys => keys.Key, StringComparer.Ordinal)!;

    /// <summary>Returns the keys of a transaction among which its stamp is stored.</summary>
    public static IEnumerable<(string Keyspace, ReadOnlyMemory<byte> Key)> KeysOf(TransactRequest request) =>
        request
            .Writes.Take(request.StampsFirstWrite ? 1 : int.MaxValue)
            .Select(write => (write.Keyspace, write.Write.Key));

    /// <param name="attempt">Runs the write once.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    public ValueTask<WriteResult> WriteAsync(
        Func<ValueTask<WriteResult>> attempt,
        CancellationToken cancellationToken
    ) =>
        RunAsync(
            attempt,
            static result =>
                result.Failure is { Code: ErrorCode.VersionMismatch, Outcome: Outcome.NotApplied } refused
                    ? RefusalCodec.EncodeMismatch(refused.CurrentVersion)
                    : null,
            static result => result with { Failure = result.Failure! with { IsFinal = true } },
            static stored =>
                RefusalCodec.DecodeMismatch(stored.Answer) is { } current
                    ? WriteResult.Failed(Mismatch(current))
                    : null,
            cancellationToken
        );

    /// <param name="attempt">Runs the transaction once. It has writes.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    public ValueTask<TransactResult> TransactAsync(
        Func<ValueTask<TransactResult>> attempt,
        CancellationToken cancellationToken
    ) =>
        RunAsync(
            attempt,
            static result => result is { Failure: null, Committed: false } ? RefusalCodec.EncodeChecks(result) : null,
            static result => result with { IsFinal = true },
            static stored => RefusalCodec.DecodeChecks(stored.Answer),
            cancellationToken
        );

    private static Failure Mismatch(Timestamp found) =>
        Failure.NotApplied(
            ErrorCode.VersionMismatch,
            $"another attempt of the request found {(found.IsZero ? "no such key" : $"version {found}")}"
        ) with
        {
            CurrentVersion = found,
        };

    /// <param name="attempt">Runs the request once.</param>
    /// <param name="encode">Returns the bytes of a refusal; null for other results.</param>
    /// <param name="asFinal">Marks a refusal.</param>
    /// <param name="decode">Returns a stored refusal; null if its details are missing.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    private async ValueTask<T> RunAsync<T>(
        Func<ValueTask<T>> attempt,
        Func<T, byte[]?> encode,
        Func<T, T> asFinal,
        Func<WriteResult, T?> decode,
        CancellationToken cancellationToken
    )
        where T : class, IFailable<T>
    {
        while (true)
        {
            var result = await attempt();
            var isKeyTaken = result.Failure is { Code: ErrorCode.IdempotencyMismatch };
            var refusal = stamp.FollowsUnanswered ? encode(result) : null;
            var isRefused = refusal is not null || result.Failure is { Outcome: Outcome.NotApplied };
            if (stamp.FollowsUnanswered && isRefused && !isKeyTaken && ranges.FindLostKeys(Keys.Key) is { } lost)
            {
                // After a refusal that passes, a repetition may still find the stamp in the new keyspace.
                return T.Failed(result.Failure is { Retryable: true } ? lost with { IsUndecidable = false } : lost);
            }

            if (refusal is null && !isKeyTaken)
                return result;

            var stored = await StoreAsync(refusal ?? [], cancellationToken);
            switch (stored.Failure)
            {
                case null when stored.IsRepeated:
                    return decode(stored) is { } earlier ? asFinal(earlier) : T.Failed(WithoutDetails);
                case null:
                    return isKeyTaken ? result : asFinal(result);
                case { Code: ErrorCode.IdempotencyAnswerDropped }:
                    return T.Failed(WithoutDetails);
                case { Code: ErrorCode.IdempotencyMismatch } when !isKeyTaken:
                    // The earlier attempt has come in between. The next one gets its answer, or waits for it.
                    if (!await budget.TryPauseAsync(Pause, cancellationToken))
                        return result;
                    break;
                case { Outcome: Outcome.NotApplied, Retryable: false }:
                    // Another request has the key.
                    return result;
                case { } failure:
                    return T.Failed(
                        Failure.NotApplied(
                            ErrorCode.Unavailable,
                            $"this attempt is refused, but that could not be made final for others: {failure.Detail}"
                        )
                    );
            }
        }
    }

    private ValueTask<WriteResult> StoreAsync(byte[] answer, CancellationToken cancellationToken)
    {
        // A refusal changes no data, so it may be stored at any time.
        var refusal = stamp with
        {
            RequestHash = RefusalCodec.HashOf(stamp.RequestHash),
            Answer = answer,
            NotAfter = Timestamp.Zero,
        };
        return ranges.StoreAsync(refusal, Keys.Key, [.. Keys], budget, cancellationToken);
    }
}
