using System.Buffers.Binary;

namespace GrainDb.Engine.Wal;

/// <summary>
/// The content of a file that says how far a log or the journal was durable (little endian):
/// <code>
///  0  8    magic "GRDBEND\n"
///  8  u64  first number
/// 16  u64  second number
/// 24  u32  1 if the owner was closed, else 0
/// 28  u32  crc32c over the owner's salt (u64) and bytes 0 to 27
/// </code>
/// It is overwritten in place. A torn or missing slot, and that of another owner, reads as zeros and so claims nothing.
/// </summary>
internal readonly record struct EndSlot(ulong First, ulong Second, bool IsClosed = false)
{
    public const int Bytes = 32;

    private const int CrcOffset = 28;

    private static ReadOnlySpan<byte> Magic => "GRDBEND\n"u8;

    /// <returns>Null if the file is missing.</returns>
    /// <exception cref="IOException">The directory is away, or the file cannot be read.</exception>
    public static byte[]? ReadBytes(IWalFileSystem files, string path)
    {
        if (files.IsMissing(path))
            return null;
        using var file = files.OpenRead(path);
        var bytes = new byte[Bytes];
        return bytes[..file.Read(0, bytes)];
    }

    public static EndSlot Decode(ReadOnlySpan<byte> source, ulong salt) =>
        source.Length == Bytes
        && source.StartsWith(Magic)
        && BinaryPrimitives.ReadUInt32LittleEndian(source[CrcOffset..]) == Crc(source, salt)
            ? new(
                BinaryPrimitives.ReadUInt64LittleEndian(source[8..]),
                BinaryPrimitives.ReadUInt64LittleEndian(source[16..]),
                BinaryPrimitives.ReadUInt32LittleEndian(source[24..]) == 1
            )
            : default;

    /// <summary>Does not sync, and allocates nothing.</summary>
    public void WriteTo(IWalFile file, ulong salt)
    {
        Span<byte> bytes = stackalloc byte[Bytes];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[8..], First);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[16..], Second);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[24..], IsClosed ? 1U : 0U);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[CrcOffset..], Crc(bytes, salt));
        file.Write(0, bytes);
    }

    private static uint Crc(ReadOnlySpan<byte> slot, ulong salt) =>
        Crc32C.Finish(Crc32C.Append(Crc32C.Append(Crc32C.Start, salt), slot[..CrcOffset]));
}
