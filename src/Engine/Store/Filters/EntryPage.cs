using System.Buffers.Binary;

namespace GrainDb.Engine.Filters;

/// <summary>
/// The form in which differences of an index travel: entries one after the other, each behind two little-endian bytes.
/// These have its length, and as their highest bit whether it is deleted.
/// </summary>
internal static class EntryPage
{
    public const int HeadBytes = sizeof(ushort);

    private const int IsDeleted = 1 << 15;

    /// <summary>The entry whose head is at an offset.</summary>
    public static ReadOnlySpan<byte> EntryAt(byte[] page, int at) =>
        new(page, at + HeadBytes, BinaryPrimitives.ReadUInt16LittleEndian(new(page, at, HeadBytes)) & ~IsDeleted);

    public static bool IsPutAt(byte[] page, int at) => page[at + 1] < IsDeleted >> 8;

    public static void WriteHead(Span<byte> into, int length, bool isPut) =>
        BinaryPrimitives.WriteUInt16LittleEndian(into, (ushort)(isPut ? length : length | IsDeleted));
}
