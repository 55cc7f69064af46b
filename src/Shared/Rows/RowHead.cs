using System.Buffers.Binary;

namespace GrainDb.Shared.Rows;

/// <summary>The fixed part of a row. The media type, the lease's digest, the key and the value follow it.</summary>
/// <param name="KeyBytes">The length of the key.</param>
/// <param name="ValueBytes">The length of the value.</param>
/// <param name="Version">Zero for a write of the transaction that reads it.</param>
/// <param name="ExpiresAt">Milliseconds since 1970, at most <see cref="LastExpiry"/>; zero for never.</param>
/// <param name="MediaTypeBytes">The length of the media type.</param>
/// <param name="LeaseBytes">The length of the lease's digest; zero for no lease.</param>
internal readonly record struct RowHead(
    uint KeyBytes,
    uint ValueBytes,
    ulong Version,
    ulong ExpiresAt,
    byte MediaTypeBytes,
    byte LeaseBytes
)
{
    public const int Bytes = 26;

    /// <summary>The last millisecond of the year 9999, which is also the latest expiry that JSON gives.</summary>
    public const ulong LastExpiry = 253_402_300_799_999;

    /// <summary>The length of the whole row, with this head.</summary>
    public long RowBytes => (long)Bytes + MediaTypeBytes + LeaseBytes + KeyBytes + ValueBytes;

    public static RowHead Read(ReadOnlySpan<byte> from) =>
        new(
            BinaryPrimitives.ReadUInt32LittleEndian(from),
            BinaryPrimitives.ReadUInt32LittleEndian(from[4..]),
            BinaryPrimitives.ReadUInt64LittleEndian(from[8..]),
            BinaryPrimitives.ReadUInt64LittleEndian(from[16..]),
            from[24],
            from[25]
        );

    public void Write(Span<byte> to)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(to, KeyBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(to[4..], ValueBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(to[8..], Version);
        BinaryPrimitives.WriteUInt64LittleEndian(to[16..], ExpiresAt);
        (to[24], to[25]) = (MediaTypeBytes, LeaseBytes);
    }
}
