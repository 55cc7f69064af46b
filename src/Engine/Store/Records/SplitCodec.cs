using System.Buffers;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Records;

/// <summary>
/// Payload of a <see cref="RangeRecordType.Split"/> record (little endian):
/// <code>
/// u8 version (1) | u64 generation | i64 new range | varint length, first key of the new range
/// | voters of the new range (<see cref="ConfigurationCodec"/>)
/// </code>
/// </summary>
internal static class SplitCodec
{
    private const byte Version = 1;

    /// <summary>What a split decides.</summary>
    /// <param name="Generation">The generation that the range has from now on.</param>
    /// <param name="Key">The first routing key of the new range, and the end of the old one.</param>
    /// <param name="Right">The new range.</param>
    public sealed record Head(long Generation, ReadOnlyMemory<byte> Key, RangeId Right, RangeConfiguration Voters);

    /// <summary>Writes the payload.</summary>
    public static void Encode(Head head, ArrayBufferWriter<byte> output)
    {
        var payload = new PayloadWriter(output);
        payload.Byte(Version);
        payload.Int64(head.Generation);
        payload.Int64(head.Right.Value);
        payload.Sized(head.Key.Span);
        payload.Bytes(ConfigurationCodec.Encode(head.Voters));
    }

    /// <summary>Reads the payload. The key is a copy.</summary>
    /// <exception cref="InvalidDataException">The payload is malformed.</exception>
    public static Head Decode(ReadOnlyMemory<byte> payload)
    {
        var input = new PayloadReader(payload, "split");
        input.Version(Version);
        var (generation, right, key) = (input.Int64(), new RangeId(input.Int64()), input.Sized().ToArray());
        return new Head(generation, key, right, ConfigurationCodec.Decode(input.Rest.Span));
    }
}
