using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>
/// The bytes of one record, on disk and on the wire (little endian):
/// <code>
///  0  u32  length   bytes of the record without its padding: 34 + payload; never 0
///  4  u32  crc32c   over the length and all bytes from 8 to the length
///  8  u8   type
///  9  u8   flags
/// 10  u64  epoch
/// 18  u64  lsn
/// 26  u64  timestamp
/// 34  ...  payload
///     ...  padding: zeros up to the next multiple of 8
/// </code>
/// The CRC covers the length, and padding must be zero, so the codec detects every flipped bit.
/// </summary>
internal static class WalRecordCodec
{
    /// <summary>Bytes before the payload.</summary>
    public const int HeaderBytes = 34;

    /// <summary>Records begin at multiples of this.</summary>
    public const int Alignment = 8;

    /// <summary>The largest payload: enough for the largest transaction (16 MiB) and its framing.</summary>
    public const int MaxPayloadBytes = 32 << 20;

    private const int CrcOffset = 4;
    private const int TypeOffset = 8;
    private const int FlagsOffset = 9;
    private const int EpochOffset = 10;
    private const int LsnOffset = 18;
    private const int TimestampOffset = 26;

    /// <summary>The encoded size of a record with a payload of this size, including padding.</summary>
    public static int EncodedBytes(int payloadLength) => Align(HeaderBytes + payloadLength);

    /// <summary>
    /// Writes the header and the CRC around a payload that is already at <see cref="HeaderBytes"/> of
    /// <paramref name="record"/>.
    /// </summary>
    /// <param name="record">The record's <see cref="EncodedBytes"/> bytes.</param>
    /// <param name="payloadLength">Bytes of the payload.</param>
    /// <param name="type">See <see cref="WalRecord"/>.</param>
    /// <param name="flags">See <see cref="WalRecord"/>.</param>
    /// <param name="epoch">See <see cref="WalRecord"/>.</param>
    /// <param name="lsn">See <see cref="WalRecord"/>.</param>
    /// <param name="timestamp">See <see cref="WalRecord"/>.</param>
    public static void Seal(
        Span<byte> record,
        int payloadLength,
        byte type,
        byte flags,
        Epoch epoch,
        Lsn lsn,
        Timestamp timestamp
    )
    {
        var length = HeaderBytes + payloadLength;
        BinaryPrimitives.WriteUInt32LittleEndian(record, (uint)length);
        record[TypeOffset] = type;
        record[FlagsOffset] = flags;
        BinaryPrimitives.WriteUInt64LittleEndian(record[EpochOffset..], epoch.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(record[LsnOffset..], lsn.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(record[TimestampOffset..], timestamp.Value);
        record[length..].Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(record[CrcOffset..], Crc(record[..length]));
    }

    /// <summary>
    /// Reads the record at the start of <paramref name="source"/>. The payload is a slice of it, not a copy.
    /// </summary>
    /// <param name="source">Bytes that begin with the record. More bytes may follow.</param>
    /// <param name="encodedBytes">The record's size, including padding.</param>
    /// <param name="problem">Why the bytes are not a valid record; empty if they are.</param>
    /// <returns>Whether the bytes begin with a complete and undamaged record.</returns>
    public static bool TryDecode(
        ReadOnlyMemory<byte> source,
        out WalRecord record,
        out int encodedBytes,
        out string problem
    )
    {
        record = default;
        if (!TryVerify(source.Span, out encodedBytes, out problem))
            return false;
        record = DecodeChecked(source, out _);
        return true;
    }

    /// <summary>Reads a record that has already been verified.</summary>
    [MethodImpl(Compiled.AtOnce)]
    internal static WalRecord DecodeChecked(ReadOnlyMemory<byte> source, out int encodedBytes)
    {
        var span = source.Span;
        var length = (int)BinaryPrimitives.ReadUInt32LittleEndian(span);
        encodedBytes = Align(length);
        return new(
            span[TypeOffset],
            span[FlagsOffset],
            EpochOf(span),
            LsnOf(span),
            TimestampOf(span),
            source[HeaderBytes..length]
        );
    }

    /// <summary>
    /// Returns the size that the record at the start of <paramref name="source"/> claims; false if it is invalid.
    /// </summary>
    internal static bool TryReadSize(ReadOnlySpan<byte> source, out int encodedBytes)
    {
        encodedBytes = 0;
        if (source.Length < sizeof(uint))
            return false;
        var length = BinaryPrimitives.ReadUInt32LittleEndian(source);
        if (length is < HeaderBytes or > HeaderBytes + MaxPayloadBytes)
            return false;
        encodedBytes = Align((int)length);
        return true;
    }

    /// <summary>Verifies a record without decoding it.</summary>
    [MethodImpl(Compiled.AtOnce)]
    internal static bool TryVerify(ReadOnlySpan<byte> source, out int encodedBytes, out string problem)
    {
        if (!TryReadSize(source, out encodedBytes))
        {
            problem = "invalid record length";
            return false;
        }

        if (encodedBytes > source.Length)
        {
            problem = "the record is longer than the remaining bytes";
            return false;
        }

        var length = (int)BinaryPrimitives.ReadUInt32LittleEndian(source);
        var sound =
            BinaryPrimitives.ReadUInt32LittleEndian(source[CrcOffset..]) == Crc(source[..length])
            && !source[length..encodedBytes].ContainsAnyExcept((byte)0);
        problem = sound ? "" : "record checksum does not match";
        return sound;
    }

    internal static byte TypeOf(ReadOnlySpan<byte> record) => record[TypeOffset];

    internal static Epoch EpochOf(ReadOnlySpan<byte> record) =>
        new(BinaryPrimitives.ReadUInt64LittleEndian(record[EpochOffset..]));

    internal static Lsn LsnOf(ReadOnlySpan<byte> record) =>
        new(BinaryPrimitives.ReadUInt64LittleEndian(record[LsnOffset..]));

    internal static Timestamp TimestampOf(ReadOnlySpan<byte> record) =>
        new(BinaryPrimitives.ReadUInt64LittleEndian(record[TimestampOffset..]));

    private static uint Crc(ReadOnlySpan<byte> record)
    {
        var running = Crc32C.Append(Crc32C.Start, BinaryPrimitives.ReadUInt32LittleEndian(record));
        return Crc32C.Finish(Crc32C.Append(running, record[TypeOffset..]));
    }

    private static int Align(int length) => (length + Alignment - 1) & -Alignment;

    /// <summary>The records one by one; they were checked.</summary>
    internal static IEnumerable<WalRecord> Enumerate(ReadOnlyMemory<byte> records)
    {
        for (var rest = records; !rest.IsEmpty; )
        {
            var record = DecodeChecked(rest, out var size);
            rest = rest[size..];
            yield return record;
        }
    }
}
