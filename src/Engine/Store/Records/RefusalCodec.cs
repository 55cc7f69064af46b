using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Records;

/// <summary>
/// A refusal as the stamp of a commit without writes. The stamp has the request's hash with all bits inverted. Its
/// answer is empty if the details do not fit, and else:
/// <code>
/// of a condition      u64 the key's version; 0 if it did not exist
/// of failed checks    u64 the snapshot | u16 count, each: u16 index of the check | the reads, as a TransactAnswer
/// </code>
/// The hash covers the route, so the reader knows which of the two it is.
/// </summary>
internal static class RefusalCodec
{
    public static UInt128 HashOf(UInt128 request) => ~request;

    public static byte[] EncodeMismatch(Timestamp current)
    {
        var output = new PayloadWriter();
        output.Timestamp(current);
        return output.ToArray();
    }

    /// <returns>Null if the answer is empty.</returns>
    public static Timestamp? DecodeMismatch(ReadOnlyMemory<byte> answer) =>
        answer.IsEmpty ? null : new PayloadReader(answer, "refusal").Timestamp();

    public static byte[] EncodeChecks(TransactResult refused)
    {
        if (!TransactAnswer.TryEncode(refused, withDetails: true, out var reads))
            return [];
        var output = new PayloadWriter();
        output.Timestamp(refused.CommitTimestamp);
        output.UInt16(refused.FailedChecks.Count);
        foreach (var index in refused.FailedChecks)
            output.UInt16(index);
        output.Bytes(reads);
        return output.Length > TransactionLimits.MaxIdempotencyAnswerBytes ? [] : output.ToArray();
    }

    /// <returns>Null if the answer is empty.</returns>
    public static TransactResult? DecodeChecks(ReadOnlyMemory<byte> answer)
    {
        if (answer.IsEmpty)
            return null;
        var input = new PayloadReader(answer, "refusal");
        var snapshot = input.Timestamp();
        var failed = new int[input.UInt16()];
        for (var i = 0; i < failed.Length; i++)
            failed[i] = input.UInt16();
        return TransactAnswer.Decode(input.Rest) is { } reads
            ? reads with
            {
                CommitTimestamp = snapshot,
                FailedChecks = failed,
            }
            : null;
    }
}
