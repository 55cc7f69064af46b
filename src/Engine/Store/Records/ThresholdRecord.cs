using System.Buffers.Binary;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Records;

/// <summary>The payload of <see cref="RangeRecordType.GcThreshold"/>.</summary>
/// <param name="Erases">Whether the replicas remove all garbage from their files.</param>
internal readonly record struct ThresholdRecord(Timestamp Threshold, bool Erases)
{
    private const byte ErasesFlag = 1;

    public static ThresholdRecord Decode(ReadOnlySpan<byte> payload) =>
        new(new(BinaryPrimitives.ReadUInt64LittleEndian(payload)), payload[sizeof(ulong)..] is [ErasesFlag, ..]);

    public byte[] Encode()
    {
        var to = new PayloadWriter();
        to.Timestamp(Threshold);
        if (Erases)
            to.Byte(ErasesFlag);
        return to.ToArray();
    }
}
