using System.Buffers.Binary;
using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Values;
using K4os.Compression.LZ4;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Where a block lies in its file. Its checksum is here, outside the block, so a misdirected write shows.
/// </summary>
/// <param name="Offset">Its first byte.</param>
/// <param name="StoredBytes">Its size in the file. It is compressed if that is less than its length.</param>
/// <param name="Length">Its size in memory.</param>
/// <param name="Crc">Of the stored bytes.</param>
internal readonly record struct BlockHandle(int Offset, int StoredBytes, int Length, uint Crc)
{
    public const int Bytes = 16;

    /// <summary>The byte behind it.</summary>
    public long End => (long)Offset + StoredBytes;

    public bool IsCompressed => StoredBytes != Length;

    public static BlockHandle Decode(ReadOnlySpan<byte> bytes) =>
        new(
            BinaryPrimitives.ReadInt32LittleEndian(bytes),
            BinaryPrimitives.ReadInt32LittleEndian(bytes[4..]),
            BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]),
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[12..])
        );

    public void Encode(PayloadWriter to)
    {
        to.Int32(Offset);
        to.Int32(StoredBytes);
        to.Int32(Length);
        to.UInt32(Crc);
    }

    /// <summary>Reads and checks the block. Blocks.</summary>
    /// <exception cref="WalCorruptionException">It is damaged.</exception>
    public byte[] ReadFrom(IWalFile file)
    {
        var block = GC.AllocateUninitializedArray<byte>(Length);
        var buffer = IsCompressed ? BufferPool.Rent(StoredBytes) : null;
        try
        {
            var stored = (buffer ?? block).AsSpan(0, StoredBytes);
            if (file.Read(Offset, stored) != StoredBytes || Crc32C.Compute(stored) != Crc)
                throw new WalCorruptionException(file.Path, Offset, "block checksum does not match");
            if (IsCompressed && !TryDecode(stored, block))
                throw new WalCorruptionException(file.Path, Offset, "the block cannot be decompressed");
            return block;
        }
        finally
        {
            if (buffer is not null)
                BufferPool.Return(buffer);
        }
    }

    /// <summary>Fills a span of <see cref="Length"/> bytes from the stored bytes, whose checksum was right.</summary>
    public bool TryDecode(ReadOnlySpan<byte> stored, Span<byte> block) =>
        IsCompressed ? LZ4Codec.Decode(stored, block) == Length : stored.TryCopyTo(block);
}
