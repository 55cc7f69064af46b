using System.Buffers.Binary;
using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;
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
        var stored = GC.AllocateUninitializedArray<byte>(StoredBytes);
        if (file.Read(Offset, stored) != StoredBytes || Crc32C.Compute(stored) != Crc)
            throw new WalCorruptionException(file.Path, Offset, "block checksum does not match");
        if (StoredBytes == Length)
            return stored;
        var block = GC.AllocateUninitializedArray<byte>(Length);
        return LZ4Codec.Decode(stored, block) == Length
            ? block
            : throw new WalCorruptionException(file.Path, Offset, "the block cannot be decompressed");
    }
}
