using GrainDb.Interfaces.Recovery;

namespace GrainDb.Engine.Records;

/// <summary>The payload of a <see cref="RangeRecordType.GiveUp"/> record. See docs/formats/range-records.md.</summary>
internal static class GiveUpCodec
{
    public static byte[] Encode(IReadOnlyCollection<KeyGap> gaps)
    {
        var to = new PayloadWriter();
        to.Varint((ulong)gaps.Count);
        foreach (var gap in gaps)
        {
            to.Sized(gap.FirstKey);
            to.Timestamp(gap.Before);
            to.Sized(gap.LastKey);
            to.Timestamp(gap.LastVersion);
            to.Timestamp(gap.Oldest);
            to.Timestamp(gap.Newest);
            to.Int64(gap.Bytes);
            to.Sized(gap.Filter);
        }

        return to.ToArray();
    }

    /// <exception cref="InvalidDataException">The payload is malformed.</exception>
    public static KeyGap[] Decode(ReadOnlyMemory<byte> payload)
    {
        var from = new PayloadReader(payload, "give-up record");
        var gaps = new KeyGap[from.Count(leastBytesEach: 1)];
        for (var index = 0; index < gaps.Length; index++)
            gaps[index] = new(
                from.Sized().ToArray(),
                from.Timestamp(),
                from.Sized().ToArray(),
                from.Timestamp(),
                from.Timestamp(),
                from.Timestamp(),
                from.Int64(),
                from.Sized().ToArray()
            );
        from.End();
        return gaps;
    }
}
