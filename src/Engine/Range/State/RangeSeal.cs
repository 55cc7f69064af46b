using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.State;

/// <summary>
/// The end of an empty range, whose interval goes to the range after it. It is a part of the replicated state, so no
/// later leader and no follower serves the keys again. In a checkpoint it is the last block:
/// <code>
/// u8 131 | u64 timestamp | u64 GC threshold
/// </code>
/// </summary>
/// <param name="At">The timestamp of the record: above everything that was written or read in the range.</param>
/// <param name="Threshold">The range's GC threshold. It has had no key since then.</param>
internal sealed record RangeSeal(Timestamp At, Timestamp Threshold)
{
    private const byte BlockVersion = 131;

    public static byte[] PayloadOf(Timestamp threshold)
    {
        var output = new PayloadWriter();
        output.Timestamp(threshold);
        return output.ToArray();
    }

    /// <exception cref="InvalidDataException">The payload is malformed.</exception>
    public static RangeSeal OfRecord(Timestamp at, ReadOnlyMemory<byte> payload) =>
        Read(at, new PayloadReader(payload, "seal"));

    public static bool IsBlock(ReadOnlySpan<byte> block) => block is [BlockVersion, ..];

    /// <exception cref="InvalidDataException">The block is malformed.</exception>
    public static RangeSeal OfBlock(ReadOnlySpan<byte> block)
    {
        var input = new PayloadReader(block.ToArray(), "seal of a range");
        input.Version(BlockVersion);
        return Read(input.Timestamp(), input);
    }

    public byte[] ToBlock()
    {
        var output = new PayloadWriter();
        output.Byte(BlockVersion);
        output.Timestamp(At);
        output.Timestamp(Threshold);
        return output.ToArray();
    }

    private static RangeSeal Read(Timestamp at, PayloadReader input)
    {
        var seal = new RangeSeal(at, input.Timestamp());
        input.End();
        return seal;
    }
}
