using System.Security.Cryptography;

namespace GrainDb.Engine.Backups;

/// <summary>
/// The layout of a backup. A check covers every byte. Little-endian.
/// <code>
/// 8            "GRAINBK2"; the last byte is the format's version
/// blocks       u32 length, u32 CRC-32C of the versions, versions (<see cref="Records.VersionBlock"/>)
/// n            manifest, JSON
/// u32, 32, 8   its length, its SHA-256, "GRAINEND"
/// </code>
/// </summary>
internal static class BackupFormat
{
    public const int BlockHeaderBytes = 8;
    public const int TrailerBytes = sizeof(uint) + SHA256.HashSizeInBytes + 8;

    /// <summary>The largest block or manifest. It bounds what a damaged length makes a reader allocate.</summary>
    public const int MaxBlockBytes = 128 << 20;

    public static ReadOnlySpan<byte> Header => "GRAINBK2"u8;

    public static ReadOnlySpan<byte> End => "GRAINEND"u8;

    /// <summary>Releases up to 0.7.0 wrote it for most full backups. The layout is the same.</summary>
    private static ReadOnlySpan<byte> HeaderOfVersion1 => "GRAINBK1"u8;

    public static bool IsHeader(ReadOnlySpan<byte> bytes) =>
        bytes.SequenceEqual(Header) || bytes.SequenceEqual(HeaderOfVersion1);
}
