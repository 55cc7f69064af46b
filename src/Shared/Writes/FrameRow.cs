using System.Buffers.Binary;

namespace GrainDb.Shared.Writes;

/// <summary>
/// One put or deletion of a <see cref="WriteFrame"/>.
/// <code>
/// u8  flags         1 deletion, 2 has a time to live
/// u8  media type    its index in the frame's list
/// u16 key length
/// u32 value length
///     key, value
/// u64 time to live  in milliseconds; only with flag 2
/// </code>
/// </summary>
internal readonly ref struct FrameRow
{
    /// <summary>The bytes before the key.</summary>
    public const int HeadBytes = 8;

    private const byte Deletes = 1;
    private const byte Expires = 2;

    public required ReadOnlySpan<byte> Key { get; init; }

    public ReadOnlySpan<byte> Value { get; init; }

    public bool IsDeletion { get; init; }

    /// <summary>An index into the media types of the frame.</summary>
    public byte MediaType { get; init; }

    /// <summary>The time to live in milliseconds; null for none.</summary>
    public ulong? TimeToLive { get; init; }

    public int Length => HeadBytes + Key.Length + Value.Length + (TimeToLive is null ? 0 : sizeof(ulong));

    /// <summary>Returns what is wrong with the first row, as the end of a sentence; null if it is whole.</summary>
    public static string? Check(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeadBytes)
            return $"has only {bytes.Length} of the {HeadBytes} bytes of its head";
        if (bytes[0] is not (0 or Deletes or Expires))
            return $"has the flags {bytes[0]}; they must be 0, {Deletes} (a deletion) or {Expires} (a time to live)";
        var length =
            (long)HeadBytes
            + BinaryPrimitives.ReadUInt16LittleEndian(bytes[2..])
            + BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..])
            + (bytes[0] == Expires ? sizeof(ulong) : 0);
        return length > bytes.Length ? $"announces {length} bytes, and only {bytes.Length} are left" : null;
    }

    /// <summary>Reads only the key of a row that has passed <see cref="Check"/>.</summary>
    public static ReadOnlySpan<byte> ReadKey(ReadOnlySpan<byte> bytes) =>
        bytes.Slice(HeadBytes, BinaryPrimitives.ReadUInt16LittleEndian(bytes[2..]));

    /// <summary>Reads a row that has passed <see cref="Check"/>.</summary>
    public static FrameRow Read(ReadOnlySpan<byte> bytes)
    {
        var key = ReadKey(bytes);
        var value = bytes.Slice(HeadBytes + key.Length, BinaryPrimitives.ReadInt32LittleEndian(bytes[4..]));
        var end = HeadBytes + key.Length + value.Length;
        return new()
        {
            Key = key,
            Value = value,
            IsDeletion = bytes[0] == Deletes,
            MediaType = bytes[1],
            TimeToLive = bytes[0] == Expires ? BinaryPrimitives.ReadUInt64LittleEndian(bytes[end..]) : null,
        };
    }

    /// <summary>Writes the <see cref="Length"/> bytes of the row.</summary>
    public void Write(Span<byte> bytes)
    {
        bytes[0] = (byte)((IsDeletion ? Deletes : 0) | (TimeToLive is null ? 0 : Expires));
        bytes[1] = MediaType;
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[2..], checked((ushort)Key.Length));
        BinaryPrimitives.WriteInt32LittleEndian(bytes[4..], Value.Length);
        Key.CopyTo(bytes[HeadBytes..]);
        Value.CopyTo(bytes[(HeadBytes + Key.Length)..]);
        if (TimeToLive is { } milliseconds)
            BinaryPrimitives.WriteUInt64LittleEndian(bytes[(HeadBytes + Key.Length + Value.Length)..], milliseconds);
    }
}
