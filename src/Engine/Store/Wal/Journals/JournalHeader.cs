using System.Buffers.Binary;

namespace GrainDb.Engine.Wal.Journals;

/// <summary>The first bytes of a journal that is in use. See docs/formats/journal.md.</summary>
/// <param name="LapBytes">The size of each half.</param>
/// <param name="Salt">Secret, and new for each use, so that no value and no older frame passes for a frame.</param>
internal readonly record struct JournalHeader(int LapBytes, ulong Salt)
{
    /// <summary>A whole sector, which no write of a frame touches.</summary>
    public const int Bytes = 512;

    /// <summary>The state is one byte, which cannot tear. No flipped bit turns one state into the other.</summary>
    public const int StateOffset = 9;

    public const byte Empty = (byte)'E';
    public const byte InUse = (byte)'z';

    private const int CrcOffset = 24;

    /// <summary>
    /// The magic and the version. A later version comes with a later manifest, which this program refuses.
    /// </summary>
    private static ReadOnlySpan<byte> Start => "GRDBJNL\n\u0001"u8;

    public long FileBytes => Bytes + (2L * LapBytes);

    public static bool IsEmpty(ReadOnlySpan<byte> source) =>
        source.Length >= Bytes && source.StartsWith(Start) && source[StateOffset] == Empty;

    public static JournalHeader Decode(ReadOnlySpan<byte> source, out bool isSound)
    {
        isSound =
            source.StartsWith(Start)
            && source[StateOffset] == InUse
            && BinaryPrimitives.ReadUInt32LittleEndian(source[CrcOffset..]) == Crc(source);
        return new(
            BinaryPrimitives.ReadInt32LittleEndian(source[12..]),
            BinaryPrimitives.ReadUInt64LittleEndian(source[16..])
        );
    }

    public int OffsetOf(ulong lap) => Bytes + ((int)(lap % 2) * LapBytes);

    /// <summary>With the state <see cref="Empty"/>, under which the other fields do not count yet.</summary>
    public byte[] Encode()
    {
        var bytes = new byte[Bytes];
        Start.CopyTo(bytes);
        bytes[StateOffset] = Empty;
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), LapBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(16), Salt);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(CrcOffset), Crc(bytes));
        return bytes;
    }

    private static uint Crc(ReadOnlySpan<byte> header) => Crc32C.Compute(header[12..CrcOffset]);
}
