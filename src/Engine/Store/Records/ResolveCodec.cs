using System.Buffers;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Records;

/// <summary>
/// Payload of a <see cref="RangeRecordType.Resolve"/> record. The record's timestamp is above the commit timestamps of
/// those of its transactions that this range has prepared.
/// <code>
/// u16 decisions, each: 16 transaction (big-endian) | u64 commit timestamp, little-endian, or a code:
///                      0: aborted
///                      1: aborted before this range had prepared it
///                      2: settled: every other participant has applied the commit that this range decided
///                      3, with transaction 0: closed: this range prepares and commits nothing more
///                      4, with transaction 0: forget the idempotency records whose guarantee is over
/// </code>
/// </summary>
internal static class ResolveCodec
{
    public const int MaxDecisions = 4096;

    /// <summary>Drops the spare records of idempotency keys.</summary>
    public static readonly Resolution DropSpare = new(TransactionId.None, new Timestamp(4));

    public static void Encode(ReadOnlySpan<Resolution> resolutions, ArrayBufferWriter<byte> buffer)
    {
        var output = new PayloadWriter(buffer);
        output.UInt16(resolutions.Length);
        foreach (var resolution in resolutions)
        {
            output.Transaction(resolution.Transaction);
            output.Timestamp(resolution.CommitTimestamp);
        }
    }

    /// <exception cref="InvalidDataException">The payload is invalid.</exception>
    public static Resolution[] Decode(ReadOnlyMemory<byte> payload)
    {
        var input = new PayloadReader(payload, "resolve record");
        var resolutions = new Resolution[input.UInt16()];
        for (var i = 0; i < resolutions.Length; i++)
            resolutions[i] = new(input.Transaction(), input.Timestamp());
        input.End();
        return resolutions;
    }
}
