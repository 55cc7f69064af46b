using GrainDb.Engine.Records;

namespace GrainDb.Engine.State;

/// <summary>
/// Where a range ends since it was last split. It is a part of the replicated state, so a node with an old view of the
/// ranges does not answer for keys that have left. In a checkpoint it is a block behind those of transactions:
/// <code>
/// u8 130 | u64 generation | the key
/// </code>
/// </summary>
/// <param name="Generation">
/// The generation of the range's descriptor that names this end. Requests with a lower one are refused.
/// </param>
/// <param name="End">The first routing key that does not belong to the range any more.</param>
internal sealed record RangeBound(long Generation, ReadOnlyMemory<byte> End)
{
    private const byte BlockVersion = 130;

    internal static bool IsBlock(ReadOnlySpan<byte> block) => !block.IsEmpty && block[0] == BlockVersion;

    internal static RangeBound Decode(ReadOnlySpan<byte> block)
    {
        var input = new PayloadReader(block.ToArray(), "end of a range");
        input.Version(BlockVersion);
        return new RangeBound(input.Int64(), input.Rest);
    }

    internal byte[] Encode()
    {
        var output = new PayloadWriter();
        output.Byte(BlockVersion);
        output.Int64(Generation);
        output.Bytes(End.Span);
        return output.ToArray();
    }
}
