using System.Buffers.Binary;
using System.IO.Hashing;

namespace GrainDb.Engine.Wal.Journals;

/// <summary>The header of each write to the journal. See docs/formats/journal.md.</summary>
/// <param name="Lap">The number of its lap.</param>
/// <param name="PreviousBytes">The length of the lap before; zero once that one is void.</param>
/// <param name="EntryBytes">The length of the entries that follow.</param>
internal readonly record struct FrameHeader(ulong Lap, int PreviousBytes, int EntryBytes)
{
    public const int Bytes = 32;

    public static ReadOnlySpan<byte> Marker => "TURN"u8;

    public int FrameBytes => Bytes + EntryBytes;

    /// <summary>Returns null unless a whole and sound frame begins here.</summary>
    public static FrameHeader? Decode(ReadOnlySpan<byte> source, ulong salt)
    {
        if (
            source.Length < Bytes
            || !source.StartsWith(Marker)
            || BinaryPrimitives.ReadUInt32LittleEndian(source[4..]) != Crc(source, salt)
        )
            return null;
        var header = new FrameHeader(
            BinaryPrimitives.ReadUInt64LittleEndian(source[8..]),
            BinaryPrimitives.ReadInt32LittleEndian(source[16..]),
            BinaryPrimitives.ReadInt32LittleEndian(source[20..])
        );
        return
            (uint)header.EntryBytes <= source.Length - Bytes
            && BinaryPrimitives.ReadUInt64LittleEndian(source[24..]) == Hash(source[..header.FrameBytes], salt)
            ? header
            : null;
    }

    /// <summary>Fills the first bytes of a frame whose entries are in place.</summary>
    public void Encode(Span<byte> frame, ulong salt)
    {
        Marker.CopyTo(frame);
        BinaryPrimitives.WriteUInt64LittleEndian(frame[8..], Lap);
        BinaryPrimitives.WriteInt32LittleEndian(frame[16..], PreviousBytes);
        BinaryPrimitives.WriteInt32LittleEndian(frame[20..], EntryBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(frame[24..], Hash(frame, salt));
        BinaryPrimitives.WriteUInt32LittleEndian(frame[4..], Crc(frame, salt));
    }

    /// <summary>
    /// No CRC: records carry their own, so an older record in the same place could leave it unchanged.
    /// </summary>
    private static ulong Hash(ReadOnlySpan<byte> frame, ulong salt) => XxHash3.HashToUInt64(frame[Bytes..], (long)salt);

    private static uint Crc(ReadOnlySpan<byte> frame, ulong salt) =>
        Crc32C.Finish(Crc32C.Append(Crc32C.Append(Crc32C.Start, salt), frame[8..Bytes]));
}
